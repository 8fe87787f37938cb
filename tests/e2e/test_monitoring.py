"""Prometheus on the repository host reads the metrics of all services."""

import json
import re
import shutil
import ssl
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any

import pytest
import yaml

from pgha.model.dashboards import DASHBOARDS
from pgha.model.metrics import PORTS, PROMETHEUS_PORT
from pgha.operations.monitoring import server
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed
from tests.e2e.support.prometheus import HOST, PROMETHEUS, query
from tests.e2e.support.upgrading import pgha
from tests.support.clusters import cluster_with
from tests.testbed.hosts import gateway

pytestmark = [pytest.mark.alerts, pytest.mark.long]

# Four exporters of hosts and services on each database host, and three on each HAProxy host.
TARGETS = 4 * len(bed.NODES) + 3 * 2 + 1
# Without a fault, these metrics have no value, so Prometheus does not store their names.
OF_FAULTS = {
    "pgha_failover_need", "pgha_finding", "pgha_gate_blocked", "pgha_gate_failing",
    "pgha_member_hangs", "pgha_member_slow",
}  # fmt: skip


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


def test_every_service_exports_its_metrics(cluster: None) -> None:
    bed.wait_until("all metrics", lambda: len(query("up == 1")) == TARGETS, deadlines.SERVICE_BACK)
    assert query("up == 0") == []
    assert bed.deploy().changes == []


def test_every_metric_of_the_alerts_exists(cluster: None) -> None:
    bed.on(HOST, "systemctl start pgha-check@archive")  # writes the time of the last backup
    rules = server.alerts(cluster_with())
    prefixes = "up|node|patroni|pg|pgbouncer|haproxy|etcd|pgha"
    needed = set(re.findall(rf"\b(?:up|(?:{prefixes})_\w+)\b(?=[\s{{\[)/])", rules))
    needed = {name for name in needed if not name.startswith("pgha_site_")}  # this has one site
    needed.remove("pgha_check_damaged")  # only a damaged backup has it: see test_restore_test.py
    # Only a bucket has it: see bucket/test_protection.py.
    needed.remove("pgha_check_backup_due_timestamp_seconds")
    assert len(needed) > 25

    def missing() -> set[str]:
        stored = bed.on(HOST, f"promtool query labels {PROMETHEUS} __name__").splitlines()
        exported = bed.on("node1", "cat /var/lib/pgha/metrics/*.prom", check=False)
        declared = {name for name in OF_FAULTS if f"# TYPE {name} " in exported}
        return needed - {*stored, *declared}

    bed.wait_until("the metrics of all alerts", lambda: not missing(), deadlines.SERVICE_BACK)


def test_every_panel_of_the_dashboards_has_data(cluster: None) -> None:
    queries = {
        panel.query.replace("$cluster", "pgha")
        for _, panels in DASHBOARDS.values()
        for panel in panels
    }

    def empty() -> list[str]:
        return [expression for expression in queries if not query(expression)]

    # A rate needs some minutes of data.
    bed.wait_until("data for all panels", lambda: not empty(), deadlines.REJOIN)


def test_the_status_and_prometheus_have_the_sizes(cluster: None) -> None:
    def data() -> dict[str, Any]:
        run = bed.pyinfra("day2/status.py", "-y", "--data", "verify_format=json")
        return json.loads(run.stdout)["data"] or {}

    bed.wait_until("the first measurement", data, deadlines.SERVICE_BACK)
    assert data()["databases"]["app"] > 2**20
    assert re.search(r"^Data: [\d.]+ MB", pgha("status"), re.M)
    sizes = 'pgha_database_size_bytes{datname="app"} > 2^20'
    bed.wait_until("all sizes", lambda: len(query(sizes)) == len(bed.NODES), deadlines.SERVICE_BACK)
    assert query("pgha_disk_used_bytes > 0 and pgha_disk_free_bytes > 0")


def test_the_live_page_is_open_to_its_networks_only(cluster: None) -> None:
    url = f"http://{bed.HOSTS[HOST].address}:{PROMETHEUS_PORT}/consoles/cluster.html"
    with urllib.request.urlopen(url, timeout=deadlines.COMMAND) as answer:
        page = answer.read().decode()
    assert all(name in page for name in bed.NODES)
    reach = f"timeout 5 bash -c '</dev/tcp/{bed.HOSTS[HOST].address}/{PROMETHEUS_PORT}'; echo $?"
    assert bed.on("outsider", reach).splitlines()[-1] != "0"


def test_the_link_of_an_alert_leads_to_its_entry(cluster: None) -> None:
    rules = yaml.safe_load(bed.on(HOST, "cat /etc/prometheus/pgha-alerts.yml"))
    link = rules["groups"][0]["rules"][0]["annotations"]["runbook_url"]
    url = f"http://{link.removeprefix('http://')}"
    with urllib.request.urlopen(url, timeout=deadlines.COMMAND) as answer:
        assert f'id="{link.partition("#")[2]}"' in answer.read().decode()


@pytest.mark.parametrize("receiver", ["email", "slack", "pagerduty"])
def test_alertmanager_accepts_the_documented_files(deployed: None, receiver: str) -> None:
    example = printed("monitoring", "inhibit_rules") + printed("monitoring", f"{receiver}_configs")
    assert "SUCCESS" in bed.on(HOST, "amtool check-config", stdin=example)


def test_metrics_need_a_certificate_and_a_network(cluster: None) -> None:
    address = bed.HOSTS["node1"].address
    url = f"https://{address}:{PORTS['node']}/metrics"
    refused = bed.on("node1", f"{bed.CURL} {url} 2>&1", check=False)
    assert "certificate required" in refused
    assert bed.on("outsider", f"timeout 5 bash -c '</dev/tcp/{address}/9100' 2>&1; echo $?") != "0"


def test_another_prometheus_can_read_the_metrics(cluster: None) -> None:
    networks = ("--data", f'monitoring_networks=["{gateway(bed.NAME)}"]')
    bed.deploy(*networks)
    folder = bed.ROOT / "prometheus"
    try:
        run = bed.pyinfra("day2/export_monitoring.py", "-y", *networks)
        assert run.code == 0, run.stderr[-4000:]
        promtool = Path(sys.executable).with_name("promtool")
        subprocess.run([promtool, "check", "config", folder / "prometheus.yml"], check=True)
        context = ssl.create_default_context(cafile=folder / "ca.crt")
        context.load_cert_chain(folder / "client.crt", folder / "client.key")
        for port in (PORTS["node"], PORTS["postgres"]):
            url = f"https://{bed.HOSTS['node1'].address}:{port}/metrics"
            with urllib.request.urlopen(url, context=context, timeout=30) as answer:
                assert answer.status == 200
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def test_the_exporters_stop_with_the_monitoring(
    cluster: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PGHA_MONITORING", "0")
    bed.deploy()
    assert (
        bed.on("node1", "systemctl is-active prometheus-node-exporter", check=False) == "inactive"
    )
