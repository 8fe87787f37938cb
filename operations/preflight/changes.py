"""Compare what the hosts have applied with what this run would apply."""

from dataclasses import replace

from pyinfra import inventory, state

from pgha.facts.host import HostHardware
from pgha.facts.record import HostRecord
from pgha.facts.together import Request
from pgha.model.cluster import Node
from pgha.model.deploy import record
from pgha.model.deploy.record import MOVE_HINT, Record
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, store
from pgha.model.settings import EFFECTS
from pgha.model.systems.sizing import Hardware, settled, smallest
from pgha.model.tasks import RENEWAL
from pgha.model.text import listed, some
from pgha.model.tls import DIRECTORY
from pgha.operations import run
from pgha.operations.pgbackrest.hosts import SERVER_UNIT
from pgha.operations.preflight import bucket, membership
from pgha.operations.ssh_trust import SSH_CONFIG
from pgha.operations.util import files, inventories
from pgha.operations.util.errors import readable
from pgha.operations.util.reading import read, read_if_up

TRANSPORT_PHASES = ("firewall", "ssh_trust", "certificates", "pgbackrest")


def request(node: Node) -> Request:
    """Return the fact to read for `refuse`."""
    return HostRecord, {
        "patroni_config": node.platform.patroni_config,
        "etcd_environment": node.platform.etcd_environment,
    }


def refuse(node: Node, secrets: Secrets, own: Record) -> None:
    """Raise ClusterError for a change that would break the running cluster."""
    require_cluster(node, node.name, own)
    if node.is_postgres or node.is_etcd:
        _refuse_new_name(node, own)
        _refuse_several_moves(node, own)
    if run.first_of(node.cluster.hosts) and run.task() is not RENEWAL:
        membership.refuse_missing(node)
    # A new host has no record, but has to fit the others.
    known = own if own.settings else record_of_another_host(node)
    if not known.settings and run.task().writes_settings and not run.is_in_project():
        raise ClusterError(
            f"cannot set up a cluster in {state.cwd}: it has no config.py for pgha",
            "Run this in the project's folder. If that is this one, run `pgha new .` first.",
        )
    _require_settings(node, known)
    record.check(known, record.declared(node.cluster, node.host, secrets))


def require_cluster(node: Node, name: str, applied: Record | None = None) -> None:
    """Refuse the host `name` if it belongs to another cluster (ClusterError)."""
    applied = applied or _read(node, name)
    if applied:
        _require_settings(node, applied)
        record.require_cluster(applied, name, node.cluster.general.name)


def _require_settings(node: Node, applied: Record) -> None:
    """Refuse to take a cluster back to the defaults because this run has not found its settings."""
    members = (inventory.get_host(each.name) for each in node.cluster.hosts)
    given = {name for each in members for name in inventories.data_of(each)}
    wanted = record.settings(node.cluster)
    if applied.version != record.version():  # these defaults may have been others
        del wanted["postgresql_parameters"], wanted["cluster_durability"]
    changed = [name for name, value in applied.settings.items() if value != wanted.get(name, value)]
    lost = [name for name in changed if name not in given]
    # A change of roles needs only the cluster's name to be right, and must work during an outage.
    if not lost or not (run.task().writes_settings or "cluster_name" in lost):
        return
    folders = run.settings_folders()
    has_files = any(each.is_file() or any(each.glob("*.py")) for each in folders)
    if not folders:
        cause = "pyinfra reads group_data/ only for an inventory that is a file"
    elif not has_files or given.isdisjoint({*EFFECTS, *store.SETTINGS}):
        cause = f"there are no settings in {listed([*map(str, folders)])}"
    elif not run.is_in_project():
        cause = f"{state.cwd} has no config.py for pgha"
    else:
        return
    raise ClusterError(
        f"the cluster was deployed with other values of {some(lost)}, but {cause}",
        "Run this in the project's folder, and with an inventory file. To return to a default,"
        " set that value.",
    )


def _refuse_new_name(node: Node, own: Record) -> None:
    cluster, platform = node.cluster, node.platform
    others = {member.name for member in cluster.hosts} - {node.name}
    original = _read(node, own.name) if own.name in others else None
    # If two hosts had exchanged their names, only one of them would have this name.
    if original and original.name == own.name:
        raise ClusterError(
            f"{node.name} is a copy of {own.name}, with its data and keys",
            "Run `systemctl disable --now patroni etcd; rm -rf"
            f" {cluster.postgresql.data_dir} {cluster.etcd.data_dir} {platform.patroni_config}"
            f" {platform.etcd_environment} {DIRECTORY}` on {node.name}, and only there.",
        )
    if own.name not in ("", node.name):
        raise ClusterError(
            f"{node.name} ({node.host.address}) is {own.name} in the running cluster",
            f"Call it {own.name} in the inventory again. To rename it, {MOVE_HINT}.",
        )


def _refuse_several_moves(node: Node, own: Record) -> None:
    """Refuse new addresses of several members at once, which would not find each other."""
    if own.address in ("", node.host.address):
        return
    for member in {*node.cluster.etcd_members, *node.cluster.postgres_members} - {node.host}:
        other = _read(node, member.name)
        if other and other.address not in ("", member.address):
            raise ClusterError(
                f"{' and '.join(sorted([node.name, member.name]))} have new addresses",
                f"Deploy after each new address. If all have changed, {MOVE_HINT}.",
            )


def refuse_partial_repositories(node: Node, own: Record) -> None:
    """Refuse new repositories while hosts outside this run use the old ones.

    The repository host and the database hosts must know the same ones, or archiving fails.
    """
    wanted = _repositories(Record(settings=record.settings(node.cluster)))
    if not node.uses_pgbackrest or _repositories(own) in (None, wanted):
        return
    active = run.active_hosts()
    for member in (*node.cluster.postgres_members, *node.cluster.backup_hosts):
        other = _read(node, member.name) if member.name not in active else None
        if other and _repositories(other) not in (None, wanted):
            is_same_bucket = bucket.url_in(other) in (wanted or ())
            setting = "pgbackrest_repositories" if is_same_bucket else "pgbackrest_bucket"
            raise ClusterError(
                f"{setting} has changed, but this run leaves out {member.name},"
                " where archiving would fail",
                "Deploy to all hosts.",
            )


def refuse_partial_transport(node: Node) -> None:
    """Refuse to change the transport on some hosts only: archiving would fail on the others."""
    cluster = node.cluster
    active = run.active_hosts()
    members = dict.fromkeys((*cluster.postgres_members, *cluster.backup_hosts))
    missing = [member.name for member in members if member.name not in active]
    missing += [f"the phase {phase}" for phase in TRANSPORT_PHASES if not run.includes_phase(phase)]
    if not missing:
        return
    # Each transport has a file that the other one does not need.
    present = files.read([], also=[SSH_CONFIG, SERVER_UNIT])["paths"]
    transport = cluster.pgbackrest.transport
    new, old = (SERVER_UNIT, SSH_CONFIG) if transport == "tls" else (SSH_CONFIG, SERVER_UNIT)
    if old in present and new not in present:
        raise ClusterError(
            f"cannot change pgbackrest_transport to {transport} on {node.name}: this run leaves out"
            f" {', '.join(missing)}",
            "Deploy to all hosts with all phases, or restore the previous setting.",
        )


def _repositories(applied: Record) -> list[str] | None:
    """Return the bucket and the names of the other repositories; None if nothing was recorded."""
    others = applied.settings.get("pgbackrest_repositories")
    return None if others is None else [bucket.url_in(applied), *(each["name"] for each in others)]


def applied_setting(node: Node, name: str) -> object:
    """Return the value that a host has applied, or None. Changes also look outside their run."""
    others = [each.name for each in node.cluster.hosts] if run.task().locks else []
    records = (_read(node, each) for each in (*run.active_hosts(), *others))
    return next((each.settings[name] for each in records if each and name in each.settings), None)


def record_of_another_host(node: Node) -> Record:
    """Return the first record of the others, or an empty one."""
    for member in node.cluster.hosts:
        other = _read(node, member.name) if member.name != node.name else None
        if other and other.settings:
            return other
    return Record()


def add_hardware(node: Node, own: Record) -> Node:
    """Return this host with the hardware of the smallest promotable member.

    In a run without all of them, the hardware stays as it was applied.
    """
    applied = own.hardware or record_of_another_host(node).hardware
    hardware = Hardware(**applied) if applied else None
    active, members = run.active_hosts(), node.cluster.promotable_members
    path = node.cluster.postgresql.wal_dir or node.cluster.postgresql.data_dir
    measured = [read(HostHardware, on=m.name, path=path) for m in members if m.name in active]
    if node.host.is_dedicated:
        node = replace(node, hardware=readable(read(HostHardware, path=path), "the hardware"))
    known = [found for found in measured if found]
    if known and (len(known) == len(members) or hardware is None):
        # Each of these members can become the primary, so the parameters must fit the smallest.
        hardware = settled(smallest(known), hardware)
    return replace(node, cluster=replace(node.cluster, hardware=hardware))


def _read(node: Node, name: str) -> Record | None:
    """Return what the host `name` has applied, or None if it is unreachable."""
    _, arguments = request(node)
    return read_if_up(HostRecord, name, **arguments)
