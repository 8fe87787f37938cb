"""Refuse a database host whose data could be lost, or whose disk is too small."""

from pyinfra.api.exceptions import ConnectError

from pgha.facts.etcd import EtcdValue
from pgha.facts.host import DataDirectory, DataDirectoryState
from pgha.facts.pgbackrest import PgbackrestInfo
from pgha.facts.together import Request
from pgha.model.cluster import ETCDCTL, Cluster, Node
from pgha.model.deploy.record import VERSION_HINT, Record
from pgha.model.errors import ClusterError
from pgha.model.tasks import ETCD_REPAIR, option
from pgha.operations import run
from pgha.operations.patroni import parameters, tablespaces
from pgha.operations.pgbackrest import place
from pgha.operations.secrets import SECRETS_LOST, secrets_are_new
from pgha.operations.util.reading import read, read_if_up


def request(node: Node) -> Request:
    """Return the fact to read for `refuse`."""
    path, config = node.cluster.postgresql.data_dir, node.platform.patroni_config
    return DataDirectory, {"path": path, "patroni_config": config}


def refuse(node: Node, data: DataDirectoryState, applied: Record) -> None:
    """Raise ClusterError if the data of this host could be lost, or has no room."""
    name, cluster = node.name, node.cluster
    path = cluster.postgresql.data_dir
    if data["managed"]:
        _refuse_other_version(node, data)
        _refuse_missing_disk(node, data)
        if run.includes_phase("patroni"):
            parameters.refuse_invalid(node, data["dynamic"], applied)
    elif data["data"] in ("cluster", "other"):
        content = (
            f"a PostgreSQL {data['version']} cluster" if data["version"] else "a set of other files"
        )
        raise ClusterError(
            f"{path} on {name} holds {content} that Patroni does not manage",
            "Nothing was changed. Move it away, or adopt it. See"
            ' "A data directory holds unknown data" in docs/troubleshooting.md.',
        )
    if data["data"] in ("absent", "empty"):
        _require_space(node, data["free_mib"])
        tablespaces.require_directories(node)
        is_first = run.first_of(cluster.postgres_members)
        if is_first and run.includes_phase("patroni"):
            _refuse_empty_cluster(node)


def _refuse_other_version(node: Node, data: DataDirectoryState) -> None:
    """Refuse a member with another major version, or one whose secrets file is missing here."""
    name, cluster = node.name, node.cluster
    if secrets_are_new():
        raise ClusterError(
            f"{name} belongs to a running cluster, but there is no secrets file",
            f"Copy the secrets file from your backup to this machine. {SECRETS_LOST}",
        )
    is_other = data["version"] not in ("", str(cluster.postgresql.version))
    if is_other and run.task() is not ETCD_REPAIR:
        raise ClusterError(
            f"{cluster.postgresql.data_dir} on {name} holds PostgreSQL {data['version']}, but"
            f" postgresql_version is {cluster.postgresql.version}",
            VERSION_HINT.format(data["version"]),
        )


def _refuse_missing_disk(node: Node, data: DataDirectoryState) -> None:
    """Refuse a member whose data directory has disappeared, unless `--data new_data=` names it.

    A deploy creates the directory before it writes Patroni's configuration. So if the configuration
    names a directory that is missing, its disk is probably not mounted. A new replica would then
    fill the disk of the operating system.
    """
    if data["data"] == "absent" and node.name not in (run.options().new_data or "").split(","):
        raise ClusterError(
            f"{node.cluster.postgresql.data_dir} on {node.name} is missing, but this member had"
            " its data there",
            f"Mount its disk. If the data is lost, add {option('new_data', node.name)} to"
            " re-create it from a backup or from the primary.",
        )


def _require_space(node: Node, free_mib: int) -> None:
    """Refuse a disk without room for a new replica, which is as large as the newest backup."""
    cluster = node.cluster
    # Without an answer, the replica will be a copy of the primary.
    info = read_if_up(PgbackrestInfo, place.name(cluster), stanza=cluster.stanza)
    backup_mib = info["backups"][-1]["size"] >> 20 if info and info["backups"] else 0
    if free_mib < max(backup_mib, cluster.postgresql.min_free_mib):
        raise ClusterError(
            f"{cluster.postgresql.data_dir} on {node.name} has only {free_mib} MiB free",
            f"Use a larger disk. The newest backup needs {backup_mib} MiB, and"
            f" postgresql_min_free_mib is {cluster.postgresql.min_free_mib}.",
        )


def _refuse_empty_cluster(node: Node) -> None:
    """Refuse to create an empty cluster if the repository has backups of a lost one."""
    cluster = node.cluster
    repository = place.name(cluster)
    try:
        for member in cluster.postgres_members:
            if member.name != node.name:
                fact, arguments = request(node)
                data = read(fact, on=member.name, **arguments)
                if data is None or data["data"] == "cluster":
                    return
        _refuse_former_state(cluster)
    except ConnectError:
        return  # an unreachable member may have data; Patroni then waits for it
    # A standby site starts without data, and copies the other site.
    if run.options().bootstrap or cluster.general.standby_of:
        return
    try:
        backups = read(PgbackrestInfo, on=repository, stanza=cluster.stanza)
    except ConnectError:
        raise ClusterError(
            f"could not connect to {repository}, which may have backups of {cluster.stanza}",
            f"Start that host. If you know that it has none, add {option('bootstrap', 'empty')}.",
        ) from None
    if not backups:
        return
    if backups["unreadable"]:
        raise ClusterError(
            f"no database host has data, and {repository} could not read its backups of"
            f" {cluster.stanza}: {backups['unreadable']}",
            f"Fix that first. If you know that there are none, add {option('bootstrap', 'empty')}.",
        )
    if backups["backups"]:
        newest = backups["backups"][-1]["label"]
        raise ClusterError(
            f"no database host has data, but {repository} has backups of {cluster.stanza} (the"
            f" newest is {newest})",
            f"To restore them, first create an empty cluster with {option('bootstrap', 'empty')},"
            ' which keeps the backups. See "Restore onto empty hosts" in docs/restore.md.'
            " For a new cluster, choose another cluster_name.",
        )


def _refuse_former_state(cluster: Cluster) -> None:
    """Refuse to start Patroni if etcd has the state of a cluster whose data is on no host.

    Patroni would wait forever for a member with that data.
    """
    key = cluster.key_prefix
    for member in cluster.etcd_members:
        try:
            former = read(
                EtcdValue, member.name, endpoints=cluster.etcd_endpoints, key=f"{key}initialize"
            )
        except ConnectError:
            continue
        if former:
            raise ClusterError(
                "no database host has data, but etcd has the state of the former cluster",
                "If a disk is not mounted, mount it. If the data is lost, run"
                f" `sudo {ETCDCTL} del --prefix {key}` on {member.name}.",
            )
        return
