"""Refuse a host whose own setup would break the cluster, and name what is in the way."""

from pyinfra import logger

from pgha.facts.environment import Environment, HostEnvironment
from pgha.facts.together import Request
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import cidrs
from pgha.model.systems.sshd import days_left, refusing_rule
from pgha.operations.pgbackrest import repositories
from pgha.operations.ssh_trust.logins import OVER_TLS

# What systemd hides from the services or makes read-only for them (templates/system/hardening.j2),
# and what the system clears.
UNUSABLE = ("/home", "/root", "/run", "/usr", "/etc", "/boot", "/efi", "/dev", "/tmp", "/var/tmp")  # noqa: S108

LONG = 10_000  # days: /etc/shadow has 99999 for an age without a limit


def request(node: Node) -> Request:
    """Return the fact to read for `refuse`."""
    peers = _ssh_peers(node)
    return HostEnvironment, {
        "paths": [*_directories(node).values()],
        "address": node.host.address,
        "port": node.ssh_port,
        "targets": [*_targets(node)],
        "peer": peers[0] if peers else "",
        "home": node.platform.postgres_home,
    }


def refuse(node: Node, environment: Environment) -> None:
    """Raise ClusterError if the cluster cannot work on this host as it is set up."""
    if not environment["can_mount"]:
        raise ClusterError(
            f"{node.name} is a container without nesting, so systemd cannot start the services",
            "Allow it on the container's host (`pct set <id> --features nesting=1` on Proxmox,"
            " `security.nesting=true` in Incus or LXD), and restart the container.",
        )
    for target, source in environment["sources"].items():
        if source != node.host.address:
            raise ClusterError(
                f"{node.name} connects to {_targets(node)[target]} from {source}, not from its"
                f" address {node.host.address}, and would be rejected",
                "Correct its address in the inventory, or set the source of its routes"
                f" (`ip route get {target}` there shows it).",
            )
    for setting, path in zip(_directories(node), environment["paths"], strict=True):
        _refuse_unusable(node.name, setting, path)
    if _ssh_peers(node):
        _refuse_blocked_login(node, environment)


def _refuse_unusable(name: str, setting: str, path: str) -> None:
    for directory in UNUSABLE:
        if f"{path}/".startswith(f"{directory}/"):
            raise ClusterError(
                f"{setting} on {name} is in {directory} ({path}), where services cannot keep data",
                "Use another directory, such as one in /srv. If only this disk has enough space,"
                " mount a directory of it there (`mount --bind`, and a line in /etc/fstab).",
            )


def _refuse_blocked_login(node: Node, environment: Environment) -> None:
    """Refuse a host that pgBackRest could not use over SSH."""
    home, groups = node.platform.postgres_home, environment["groups"]
    for peer in _ssh_peers(node):
        if rule := refusing_rule(environment["sshd"], groups, home, peer):
            option = rule.partition(" ")[0]
            raise ClusterError(
                f"sshd on {node.name} does not let postgres log in from {peer}, which backups need:"
                f" {rule}",
                f"Change that rule (`grep -ri {option} /etc/ssh` there finds it). {OVER_TLS}",
            )
    days = days_left(environment["ageing"])
    hint = "Run `chage -d $(date +%F) -M -1 -E -1 postgres` there."
    if days is not None and days < 0:
        raise ClusterError(
            f"the account postgres on {node.name} has expired, so sshd refuses the logins that"
            " backups need",
            f"{hint} {OVER_TLS}",
        )
    if days is not None and days < LONG:
        logger.warning(
            f"{node.name}: the account postgres expires in {days} days, and then backups stop."
            f" {hint}"
        )
    if file := environment["banner"]:
        raise ClusterError(
            f"{file} on {node.name} prints text when postgres logs in, which breaks backups",
            'Print it in interactive shells only: put `[ -n "$PS1" ] || return` before it.'
            f" {OVER_TLS}",
        )


def _ssh_peers(node: Node) -> list[str]:
    """Return the addresses of the hosts that log in here as postgres."""
    if node.cluster.pgbackrest.transport != "ssh" or not node.uses_pgbackrest:
        return []
    return [peer.address for peer in node.cluster.backup_peers(node.host)]


def _targets(node: Node) -> dict[str, str]:
    """Return the names of the hosts that this one connects to, by address."""
    cluster, source = node.cluster, cidrs([node.host])[0]
    return {
        host.address: host.name
        for host in cluster.hosts
        if host != node.host
        and any(source in rule.sources for rule in cluster.firewall_rules(host))
    }


def _directories(node: Node) -> dict[str, str]:
    """Return the directories that services on this host write to, by setting."""
    cluster, directories = node.cluster, dict[str, str]()
    if node.is_etcd:
        directories["etcd_data_dir"] = cluster.etcd.data_dir
    if node.is_postgres:
        directories |= cluster.postgresql.directories
    if node.takes_backups:
        for path in repositories.local_directories(cluster):
            is_main = path == cluster.pgbackrest.repository_path
            directories["pgbackrest_repository_path" if is_main else f"the repository {path}"] = (
                path
            )
        directories["pgbackrest_restore_test_path"] = cluster.pgbackrest.restore_test_path
        directories["pgbackrest_metrics_path"] = cluster.pgbackrest.metrics_path
    return directories
