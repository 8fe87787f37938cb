"""Refuse to touch what this project has not created: other services, their files and accounts."""

import shlex

from pgha.facts.foreign import PIP_PATRONI, Foreign, ForeignSoftware
from pgha.facts.together import Request
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.metrics import ALERTMANAGER_PORT, PROMETHEUS_PORT, PURPOSES
from pgha.operations.haproxy import CONFIG as HAPROXY_CONFIG
from pgha.operations.keepalived import CONFIG as KEEPALIVED_CONFIG
from pgha.operations.monitoring.server import CONFIG as PROMETHEUS_CONFIG
from pgha.operations.pgbackrest.hosts import CONFIG as PGBACKREST_CONFIG
from pgha.operations.pgbackrest.hosts import CONFIG_DIRECTORY as PGBACKREST_DIRECTORY
from pgha.operations.pgbouncer import CONFIG as PGBOUNCER_CONFIG
from pgha.operations.preflight.environment import UNUSABLE
from pgha.operations.util.screen import tell

# The units that listen on the ports of Cluster.firewall_rules, by purpose.
UNITS = {
    "etcd clients": "etcd.service",
    "etcd peers": "etcd.service",
    "Patroni REST": "patroni.service",
    "PostgreSQL": "patroni.service",
    "pgBackRest": "pgbackrest-server.service",
    "backups for the other site": "pgha-site-backups.service",
    "writes": "haproxy.service",
    "reads": "haproxy.service",
    "reports": "haproxy.service",
    "delayed": "haproxy.service",
    "health checks": "haproxy.service",
    "HAProxy statistics": "haproxy.service",
    "pooled writes": "pgbouncer.service",
    "the live page": "prometheus.service",
}
ELSEWHERE = "Nothing was changed. Use another host"


def request(node: Node) -> Request:
    """Return the fact to read for `refuse`."""
    return ForeignSoftware, {
        "ports": [*_ports(node)],
        "files": _config_files(node),
        "overrides": _overrides(node),
    }


def refuse(node: Node, foreign: Foreign, is_deployed: bool = False) -> None:
    """Raise ClusterError if a deploy would get in the way of other software on this host."""
    units = UNITS | {
        purpose: f"{node.platform.exporter(name)}.service" for name, purpose in PURPOSES.items()
    }
    # These export their metrics themselves.
    units |= {PURPOSES[name]: f"{name}.service" for name in ("haproxy", "etcd")}
    units["alerts"] = f"{node.platform.alertmanager}.service"
    for port, purpose in _ports(node).items():
        expected_unit = units[purpose]
        unit = foreign["listeners"].get(port, expected_unit)
        if unit != expected_unit:
            user = unit or "a program that is no systemd service"
            raise ClusterError(
                f"{user} on {node.name} already listens on port {port}, which is for {purpose}",
                f"{ELSEWHERE}, stop and disable that service, or move it to another port.",
            )
    if foreign["files"]:
        path = foreign["files"][0]
        raise ClusterError(
            f"{path} on {node.name} was not written by this project, and a deploy would replace it",
            f"{ELSEWHERE}. If that file is not needed, remove it.",
        )
    _refuse_overrides(node, foreign["overrides"], is_deployed)
    home, _, shell = foreign["postgres"].partition(":")
    if node.uses_pgbackrest and home:
        _require_usable_home(node, home.rstrip("/"))
    is_over_ssh = node.has_backup_peers and node.cluster.pgbackrest.transport == "ssh"
    if is_over_ssh and shell.endswith(("/nologin", "/false")):
        raise ClusterError(
            f"the user postgres on {node.name} has the shell {shell}, so no SSH login is possible",
            f"{ELSEWHERE}, or run `usermod --shell /bin/bash postgres` there.",
        )


def _require_usable_home(node: Node, home: str) -> None:
    """Patroni writes a file there, which has to survive when the data is re-created."""
    unusable = (*UNUSABLE, node.cluster.postgresql.data_dir)
    is_inside = any(f"{home}/".startswith(f"{directory}/") for directory in unusable)
    if is_inside or home != node.platform.postgres_home or shlex.quote(home) != home:
        usual = node.platform.default_home
        raise ClusterError(
            f"the home directory of the user postgres on {node.name} is {home or '/'}, which the"
            " services cannot use",
            f"{ELSEWHERE}, or change it to {usual} with `sudo vipw` there, and copy .ssh to it."
            " Unlike usermod, that works while PostgreSQL runs.",
        )


def _refuse_overrides(node: Node, paths: list[str], is_deployed: bool) -> None:
    """A running cluster may have them on purpose, and must still get urgent changes."""
    for path in paths:
        if path.startswith(PGBACKREST_DIRECTORY):
            problem = f"{path} on {node.name} overrides the cluster's {PGBACKREST_CONFIG}"
            hint = "Move it away, unless other backups need it."
        else:
            problem = f"{path} on {node.name} would run instead of the packaged Patroni"
            hint = "Uninstall it with pip."
        if not is_deployed:
            raise ClusterError(problem, f"Nothing was changed. {hint}")
        tell(f"Warning: {problem}. {hint}")


def _overrides(node: Node) -> list[str]:
    """Return the patterns of what a program would use instead of the cluster's own files."""
    configs = [f"{PGBACKREST_DIRECTORY}/{name}" for name in ("pgbackrest.conf", "conf.d/*.conf")]
    return [*(configs if node.uses_pgbackrest else ()), *(PIP_PATRONI if node.is_postgres else ())]


def _ports(node: Node) -> dict[int, str]:
    """Return the ports that this project uses on a host, with their purpose."""
    purposes = {rule.port: rule.purpose for rule in node.cluster.firewall_rules(node.host)}
    if node.is_haproxy:
        purposes[node.cluster.haproxy.stats_port] = "HAProxy statistics"
    if node.host.is_monitoring:
        purposes |= {PROMETHEUS_PORT: "the live page", ALERTMANAGER_PORT: "alerts"}
    return purposes


def _config_files(node: Node) -> list[str]:
    """Return the configuration files of packages that this project writes on a host.

    Patroni's is not among them: an administrator writes one to adopt a data directory.
    """
    paths = [PGBACKREST_CONFIG] if node.uses_pgbackrest else []
    if node.is_etcd:
        paths.append(node.platform.etcd_environment)
    if node.is_haproxy:
        paths += [HAPROXY_CONFIG, PGBOUNCER_CONFIG]
        paths += [KEEPALIVED_CONFIG] if node.cluster.haproxy.virtual_ip else []
    if node.host.is_monitoring:
        paths.append(PROMETHEUS_CONFIG)
    return paths
