"""Refuse an unsafe adoption or undo before it changes any host, and print what it will change."""

from pgha.facts.foreign import Foreign
from pgha.facts.old_host import HostBeforeAdoption
from pgha.facts.patroni import PatroniStatus
from pgha.model import safety
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy import record
from pgha.model.errors import ClusterError
from pgha.model.procedures.adopt import OldHost, refusals
from pgha.model.procedures.adopt.difference import difference
from pgha.model.secrets import Secrets
from pgha.model.systems import versions
from pgha.model.tasks import command
from pgha.model.text import bullets
from pgha.model.tls import CA_FILE
from pgha.operations import packages, preflight, run
from pgha.operations.pgbackrest import protection
from pgha.operations.postgresql import unlogged
from pgha.operations.preflight import (
    announcement,
    bucket,
    changes,
    data,
    environment,
    other_software,
    secrets_id,
)
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures.adopt import trial
from pgha.operations.procedures.adopt.steps import Adoption, replaced_files
from pgha.operations.secrets import secrets_are_new, secrets_to_deploy
from pgha.operations.util import files
from pgha.operations.util.errors import readable, report_errors
from pgha.operations.util.reading import read, read_together
from pgha.operations.util.run_state import once, per_run

_checked = per_run(set[str])
"""The hosts that have passed `check`."""


@report_errors()
def check() -> tuple[Node, Secrets, Adoption]:
    """Return this host, the secrets, and its part in a new or interrupted adoption."""
    node = preflight.enter()
    hosts = _read_hosts(node.cluster)
    primary, old = _begun_on(hosts), hosts[node.name]
    if primary and "undoing" in hosts[primary]["flags"]:
        raise ClusterError("an undo is unfinished", f"Run {command('adopt --undo')} again first.")
    requests = [changes.request(node), environment.request(node), other_software.request(node)]
    applied, setup, others = readable(read_together(requests), "the state")
    node = changes.add_hardware(node, readable(applied, "the record"))
    # Without its file, the record describes any Patroni or etcd, also that of another tool.
    own = files.read([], also=[CA_FILE, record.FILE])["paths"]
    if record.FILE in own:
        changes.require_cluster(node, node.name, applied)
    if own and (secrets_are_new() or not (primary or old["flags"])):
        raise ClusterError(
            f"{node.name} belongs to a cluster that pgha has deployed",
            f"Use {command('deploy')}, in the folder with its secrets file.",
        )
    secrets_id.refuse(node)
    if primary:
        is_complete = not any("not-adopted" in each["flags"] for each in hosts.values())
        adoption = Adoption(_recorded_role(node, old), old, True, is_complete)
    else:
        primary = refusals.primary_of(node.cluster, node.platform, hosts)
        adoption = Adoption(_role(node, old, primary), old, has_begun=False)
        environment.refuse(node, readable(setup, "the setup"))
        _refuse_other_software(node, old, readable(others, "the other software"))
        announcement.prepare(node)
        if node.takes_backups:
            bucket.refuse(node, secrets_to_deploy()[0], applied)
        if run.first_of(node.cluster.backup_hosts):
            protection.refuse_new(node, secrets_to_deploy()[0], record.Record())
        if run.is_preview():
            trial.preview(node)
    _checked().add(node.name)
    if _checked() >= hosts.keys():
        _announce(node, hosts, primary, adoption.has_begun)
    return node, secrets_to_deploy()[0], adoption


@once
def _read_hosts(cluster: Cluster) -> dict[str, OldHost]:
    hosts = {}
    for host in cluster.hosts:
        old = read(HostBeforeAdoption, on=host.name, repository=cluster.pgbackrest.repository_path)
        if old is None:
            raise ClusterError(
                f"could not read {host.name}", "Connect with ssh as this user.", hosts=[host.name]
            )
        hosts[host.name] = old
    return hosts


def _begun_on(hosts: dict[str, OldHost]) -> str:
    """Return the old primary if an adoption has begun, and was not undone on all hosts; or ""."""
    is_undone = all(
        "undone" in old["flags"] or "saved" not in old["flags"] for old in hosts.values()
    )
    for name, old in hosts.items():
        if "begun" in old["flags"] and not (is_undone and "undone" in old["flags"]):
            return name
    return ""


def _role(node: Node, old: OldHost, primary: str) -> str:
    if not node.is_postgres:
        return "none"
    return "primary" if node.name == primary else "replica" if old["servers"] else "new"


def _recorded_role(node: Node, old: OldHost) -> str:
    """Return the role in the host's script. A host that was added since then has none."""
    roles = [flag.removeprefix("role.") for flag in old["flags"] if flag.startswith("role.")]
    return roles[0] if roles else "new" if node.is_postgres else "none"


def _refuse_other_software(node: Node, old: OldHost, others: Foreign) -> None:
    """Refuse what a deploy refuses, except for what the adoption replaces."""
    replaced = [path for paths in replaced_files(node, old) for path in paths]
    listeners = {
        port: unit for port, unit in others["listeners"].items() if not unit or unit != old["unit"]
    }
    remaining = [path for path in others["files"] if path not in replaced]
    other_software.refuse(
        node, {**others, "listeners": listeners, "files": remaining, "overrides": []}
    )
    versions.refuse_old(node.name, node.platform, packages.versions(node, node.name))
    if node.is_postgres and not old["servers"]:
        fact, arguments = data.request(node)
        if readable(read(fact, **arguments), "the data directory")["data"] in ("cluster", "other"):
            raise ClusterError(
                f"{node.cluster.postgresql.data_dir} on {node.name} has files, but no PostgreSQL"
                " runs there",
                "Start it if it is a member. Otherwise move them away: the host becomes a replica.",
            )


def _announce(node: Node, hosts: dict[str, OldHost], primary: str, has_begun: bool) -> None:
    cluster, name = node.cluster, node.cluster.general.name
    if has_begun:
        run.echo(f"This continues the adoption of {primary} by cluster {name}.")
        return
    server = refusals.server_of(primary, hosts[primary])
    lines = [
        f"Cluster {name} adopts PostgreSQL {server['version']} on {primary}, with one restart."
    ]
    for heading, items in difference(cluster, hosts, primary, server).items():
        lines += bullets(heading, items)
    for change, items in announcement.host_changes(cluster).items():
        lines += bullets(f"It {change}", items)
    lines += unlogged.warnings(node, primary)
    if run.is_preview():
        run.report(
            "\n".join([*lines, "", f"Nothing was changed. To adopt it, run {command('adopt')}."])
        )
    else:
        require_confirmation(name, [*lines, ""])


@report_errors()
def check_undo() -> tuple[Node, Adoption]:
    """Return this host and its part, if the old primary has all commits."""
    node = preflight.enter()
    hosts = _read_hosts(node.cluster)
    primary = _begun_on(hosts)
    if not primary:
        raise ClusterError("there is no adoption to undo", "Nothing was changed.")
    _confirm_undo(node, primary, hosts[primary])
    old = hosts[node.name]
    return node, Adoption(_recorded_role(node, old), old, has_begun=True)


@once
def _confirm_undo(node: Node, primary: str, old: OldHost) -> None:
    cluster = node.cluster
    if "replicated" in old["flags"] and "undoing" not in old["flags"]:
        members = read(PatroniStatus, on=primary, urls=cluster.rest_urls)
        leader = safety.leader(members or [])
        if leader is None or leader.name != primary:
            raise ClusterError(
                f"cannot undo the adoption: {primary} was the primary before it, and is not now",
                f"Run `{command('switchover', candidate=primary)}` first.",
            )
    lines = [
        f"This stops cluster {cluster.general.name}, and starts the old services with their old"
        " configuration.",
        f"  - PostgreSQL on {primary} restarts, and keeps all data, also what was written since.",
        "  - Clients must connect as they did before the adoption.",
        "  - Replicas that the cluster has created are deleted. Its backups stay.",
    ]
    if "taken" in old["flags"] and "was-active.patroni" in old["flags"]:
        lines += unlogged.warnings(node, primary)
    require_confirmation(cluster.general.name, lines)
