"""Remind the user of a project's own steps, if a run without them changes what they deliver.

These steps get the values of operations/clients.py. Only a deploy of the project runs them.
"""

from pathlib import Path

from pgha.facts.tls import TrustedServers
from pgha.model import tasks
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy.record import settings
from pgha.model.inventory import project_folder
from pgha.operations import record, run
from pgha.operations.secrets import load_secrets, secrets_to_deploy
from pgha.operations.tls import company
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run

REMINDER = (
    "If your deploy.py uses connection_url() or ca_certificate(), run `pgha deploy` to give your\n"
    "hosts the new values."
)
CLIENT_SETTINGS = (
    "cluster_standby",
    "cluster_standby_of",
    "haproxy_rw_port",
    "haproxy_virtual_ip",
    "pgbouncer_port",
    "postgresql_databases",
    "tls_certificate_file",
    "tls_client_names",
)

_reminders = per_run(list[str])


def compare(node: Node) -> None:
    """Find out whether this deploy changes a URL or a CA. Call it before any host changes."""
    cluster = node.cluster
    if not _are_left_out():
        return
    has_new_url = _has_new_settings(cluster) or _has_new_proxy(cluster)
    if has_new_url or _has_new_secrets() or _has_new_root():
        _reminders().append(REMINDER)


def remind(cluster: Cluster, has_lost_proxy: bool = False) -> None:
    """End this run with the reminder, if it is due.

    + has_lost_proxy: this run has removed an HAProxy host
    """
    if _reminders() or (has_lost_proxy and _lists_proxies(cluster) and _are_left_out()):
        run.report(f"\n{REMINDER}")


def _are_left_out() -> bool:
    has_script = project_folder.configures_pgha() and Path("deploy.py").is_file()
    return has_script and not tasks.own_script


def _has_new_secrets() -> bool:
    old, new, options = load_secrets(), secrets_to_deploy()[-1], run.options()
    # After an interrupted run, and with secrets_command alone, the secrets have changed already.
    is_behind = any(0 < each.secrets < old.generation for each in record.applied.values())
    return old.roles != new.roles or bool(options.ca) or options.rotate == "all" or is_behind


def _has_new_settings(cluster: Cluster) -> bool:
    wanted = settings(cluster)
    known = [each.settings for each in record.applied.values() if each.version]
    return any(old.get(name) != wanted[name] for old in known for name in CLIENT_SETTINGS)


def _has_new_root() -> bool:
    return any(root not in (read(TrustedServers) or "") for root in company.roots())


def _lists_proxies(cluster: Cluster) -> bool:
    """Return whether a URL has the HAProxy hosts, and not a virtual IP or a name."""
    return cluster.advertised_addresses == cluster.client_addresses


def _has_new_proxy(cluster: Cluster) -> bool:
    proxies = (each for each in cluster.haproxy_hosts if each.name in record.applied)
    is_new = any(record.applied[each.name].address != each.address for each in proxies)
    return is_new and _lists_proxies(cluster)
