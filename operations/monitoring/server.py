"""Prometheus and Alertmanager, on the host of the group monitoring.

Both have no login of their own, so they listen on 127.0.0.1 only. Use them through SSH. Networks in
monitoring_page_networks can also reach Prometheus, which serves the live page, directly.
"""

from pathlib import Path

import yaml

from pgha.model import alert_rules, dashboards
from pgha.model.cluster import Cluster, Node
from pgha.model.dashboards import DASHBOARDS
from pgha.model.diagnosis import readiness_queries
from pgha.model.errors import ClusterError
from pgha.model.inventory import slot_name
from pgha.model.metrics import ALERTMANAGER_PORT, PROMETHEUS_PORT
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import Commands, operation, run
from pgha.operations.monitoring.exporters import drop_in
from pgha.operations.pgbackrest import restore_test
from pgha.operations.util import files, services
from pgha.operations.util.files import File

CONFIG, RULES = "/etc/prometheus/prometheus.yml", "/etc/prometheus/pgha-alerts.yml"
PAGES = "/etc/prometheus/pgha-pages"  # Prometheus serves them below /consoles/
GRAFANA = "/etc/grafana"
ALERTMANAGER_CONFIG = "/etc/prometheus/alertmanager.yml"
USER = "prometheus"
WITHOUT_RECEIVER = "route: {receiver: none}\nreceivers: [{name: none}]\n"


@operation("Configure Prometheus")
def configure_prometheus(node: Node) -> Commands:
    """Let Prometheus read the metrics of all hosts, and evaluate the alerts."""
    identity = ServiceIdentity(USER, node.name)
    config = files.render(
        "monitoring/prometheus.yml.j2",
        cluster=node.cluster,
        jobs=targets(node.cluster),
        ca_file=CA_FILE,
        certificate=identity.certificate,
        key=identity.key,
        rules=RULES,
        alertmanager=f"127.0.0.1:{ALERTMANAGER_PORT}",
    )
    rules = alerts(node.cluster)
    address = "0.0.0.0" if node.cluster.monitoring.page_networks else "127.0.0.1"  # noqa: S104
    arguments = (
        f"--config.file={CONFIG} --storage.tsdb.path=/var/lib/prometheus/pgha"
        f" --storage.tsdb.retention.time={node.cluster.monitoring.retention_days}d"
        f" --web.listen-address={address}:{PROMETHEUS_PORT} --web.console.templates={PAGES}"
    )
    yield from _configure(
        "prometheus",
        arguments,
        [
            File(RULES, rules, check="promtool check rules {}"),
            File(CONFIG, config, check="promtool check config {}"),
            File(f"{PAGES}/cluster.html", live_page(node.cluster)),
            File(f"{PAGES}/alerts.html", alerts_page(node.cluster)),
        ],
    )


@operation("Configure Alertmanager")
def configure_alertmanager(node: Node) -> Commands:
    """Let Alertmanager send the alerts, as the file that the settings name describes."""
    name = node.cluster.monitoring.alertmanager_file
    path = run.inventory_directory() / name
    if name and not path.is_file():
        raise ClusterError(f"{path} does not exist", "Correct monitoring_alertmanager_file.")
    content = Path(path).read_text() if name else WITHOUT_RECEIVER
    arguments = (
        f"--config.file={ALERTMANAGER_CONFIG} --storage.path=/var/lib/prometheus/alertmanager"
        f" --web.listen-address=127.0.0.1:{ALERTMANAGER_PORT} --cluster.listen-address="
    )
    # It may contain the password of a mail server.
    config = File(ALERTMANAGER_CONFIG, content, USER, USER, "600", check="amtool check-config {}")
    yield from _configure(node.platform.alertmanager, arguments, [config])


@operation("Provide Grafana's dashboards")
def provide_dashboards(node: Node) -> Commands:
    """Write the dashboards and the data source to where Grafana, if it is installed, reads them."""
    datasource = files.render(
        "monitoring/grafana-datasource.yml.j2",
        cluster=node.cluster,
        prometheus_port=PROMETHEUS_PORT,
    )
    provider = files.render("monitoring/grafana-dashboards.yml.j2", path=f"{GRAFANA}/pgha")
    has_pgbouncer = node.cluster.has_pgbouncer_exporter
    desired = [
        File(f"{GRAFANA}/provisioning/datasources/pgha.yml", datasource),
        File(f"{GRAFANA}/provisioning/dashboards/pgha.yml", provider),
        *(
            File(f"{GRAFANA}/pgha/{name}.json", dashboards.render(name, has_pgbouncer))
            for name in DASHBOARDS
        ),
    ]
    yield from files.update(desired, "Grafana's dashboards are up to date")


def alerts(cluster: Cluster) -> str:
    return alert_rules.text(linked_groups(cluster))


def linked_groups(cluster: Cluster) -> alert_rules.Groups:
    """Return the rules for Prometheus, with links to the monitoring host's page of alerts."""
    groups = alert_groups(cluster)
    for server in cluster.group("monitoring"):
        # Without page_networks, users reach Prometheus through an SSH tunnel.
        address = server.address if cluster.monitoring.page_networks else "127.0.0.1"
        page = f"http://{address}:{PROMETHEUS_PORT}/consoles/alerts.html"
        for rule in (rule for group in groups for rule in group["rules"]):
            rule["annotations"]["runbook_url"] = f"{page}#{rule['alert']}"
    return groups


def live_page(cluster: Cluster) -> str:
    can_fail_over = len(cluster.promotable_members) > 1
    return files.render_brackets(
        "monitoring/cluster.html.j2",
        name=cluster.general.name,
        durability=cluster.general.durability,
        members=[host.name for host in cluster.postgres_members],
        proxies=[host.name for host in cluster.haproxy_hosts],
        failover=readiness_queries.of(cluster)._asdict() if can_fail_over else None,
    )


def alerts_page(cluster: Cluster) -> str:
    """Return a page that explains each alert. It needs no access to the internet."""
    rules = [rule for group in alert_groups(cluster) for rule in group["rules"]]
    return files.render_brackets("monitoring/alerts.html.j2", rules=rules)


def alert_groups(cluster: Cluster) -> alert_rules.Groups:
    checks = [job for job, schedule in restore_test.schedules(cluster).items() if schedule]
    text = files.render_brackets(
        "monitoring/alerts.yml.j2", cluster=cluster, checks=checks, slot_name=slot_name,
        failover=readiness_queries.of(cluster),
    )  # fmt: skip
    loader = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader
    return list(yaml.load(text, loader)["groups"])  # noqa: S506  # both are safe


def targets(cluster: Cluster) -> dict[str, dict[str, str]]:
    """Return the address and port of each host's metrics, by job and host."""
    jobs: dict[str, dict[str, str]] = {}
    for member in cluster.hosts:
        ports = cluster.exporters(member)
        if member.is_postgres:
            ports["patroni"] = cluster.patroni.rest_port
        for job, port in ports.items():
            jobs.setdefault(job, {})[member.name] = f"{member.address}:{port}"
    return jobs


def _configure(name: str, arguments: str, configs: list[File]) -> Commands:
    """Write the configuration of a service and its command line; reload or restart it."""
    content = files.render(
        "monitoring/server.conf.j2", program=f"/usr/bin/{name}", arguments=arguments
    )
    desired = [*configs, File(drop_in(name), content)]
    yield from services.apply(f"{name}.service", desired, [drop_in(name)], is_simple=True)
