"""One Prometheus for several clusters."""

import json
import re
import subprocess
from dataclasses import replace

import pytest
import yaml

from pgha.model.dashboards import DASHBOARDS
from pgha.model.errors import ClusterError
from pgha.operations.monitoring import export
from tests.support.alerts import ALERTS, PROMTOOL, run
from tests.support.clusters import SECRETS, cluster_with

LIMITS = {"shop": 100, "wiki": 1000}


@pytest.fixture
def folder(tmp_path):
    for name, limit in LIMITS.items():
        cluster = cluster_with(
            cluster_name=name, haproxy_max_connections=limit, monitoring_networks=["10.2.0.0/24"]
        )
        export.add_to_shared(tmp_path, cluster, SECRETS)
    return tmp_path


def test_prometheus_loads_all_jobs_and_each_alert_once(folder):
    subprocess.run([PROMTOOL, "check", "config", folder / "prometheus.yml"], check=True)
    jobs = yaml.safe_load((folder / "prometheus.yml").read_text())["scrape_configs"]
    assert {job["job_name"] for job in jobs} >= {"shop-patroni", "wiki-patroni"}
    groups = yaml.safe_load((folder / "alerts.yml").read_text())["groups"]
    assert [r["alert"] for group in groups for r in group["rules"]] == [r["alert"] for r in ALERTS]
    assert (folder / ".gitignore").read_text().split() == ["*.key"]


def test_jobs_and_alerts_keep_their_intervals_in_a_file_with_other_defaults(folder):
    jobs = yaml.safe_load((folder / "prometheus.yml").read_text())["scrape_configs"]
    assert {job.get("scrape_interval") for job in jobs} == {"5s", "15s"}
    groups = yaml.safe_load((folder / "alerts.yml").read_text())["groups"]
    assert {group.get("interval") for group in groups} == {"15s"}


@pytest.mark.parametrize("name", DASHBOARDS)
def test_grafana_does_not_color_numbers_by_its_own_limits(folder, name):
    panels = json.loads((folder / f"grafana/{name}.json").read_text())["panels"]
    assert {p["options"].get("colorMode") for p in panels if p["type"] == "stat"} == {"none"}


def test_each_cluster_has_its_own_limits_and_other_software_has_no_alerts(folder):
    series = {'up{job="node", host="web"}': (0.0, 0.0)}
    for name in LIMITS:
        series[f'up{{job="node", cluster="{name}"}}'] = (1, 1)
        series[f'patroni_primary{{cluster="{name}"}}'] = (1, 1)
        series[f'haproxy_frontend_current_sessions{{cluster="{name}", proxy="rw"}}'] = (90, 90)
    rules = (folder / "alerts.yml").read_text()
    assert run(folder, series, {"1d": ["HaproxyAlmostFull"]}, rules=rules) == ""


def test_another_cluster_with_the_same_name_is_refused(folder):
    shop = cluster_with(cluster_name="shop")
    export.add_to_shared(folder, shop, SECRETS)
    hosts = tuple(replace(each, address=f"10.77.0.{n}") for n, each in enumerate(shop.hosts))
    with pytest.raises(ClusterError, match="another cluster with the name shop"):
        export.add_to_shared(folder, replace(shop, hosts=hosts), SECRETS)


def test_the_configuration_of_another_prometheus_is_not_overwritten(tmp_path):
    (tmp_path / "prometheus.yml").write_text("mine")
    with pytest.raises(ClusterError, match="has another prometheus"):
        export.add_to_shared(tmp_path, cluster_with(), SECRETS)


def test_no_alert_and_no_panel_of_all_clusters_drops_the_label_of_the_cluster():
    queries = [rule["expr"] for rule in ALERTS] + [p.query for p in DASHBOARDS["clusters"][1]]
    dropping = r"\b(sum|min|max|avg|count|topk|scalar|vector) ?\(|\b(by|on) ?\((?!cluster\b)"
    assert [query for query in queries if re.search(dropping, query)] == []


@pytest.mark.parametrize("name", ["overview", "capacity"])
def test_each_metric_of_a_panel_is_limited_to_the_chosen_cluster(name):
    # Limited metrics, texts, lists of labels, functions, durations and operators.
    known = r'\w+\{cluster="\$cluster".*?}|".*?"|(\w+ by|on) \(.*?\)|\w+\(|\[\w+]|\b(and|or|bool)\b'
    for panel in DASHBOARDS[name][1]:
        assert re.findall("[a-zA-Z_]+", re.sub(known, "", panel.query)) == []


def test_the_certificate_passes_the_strict_verification_of_patroni(folder):
    verify = ["openssl", "verify", "-x509_strict", "-no_check_time", "-CAfile", "ca.crt"]
    subprocess.run([*verify, "client.crt"], cwd=folder / "clusters/shop", check=True)


def test_a_plain_export_leaves_a_shared_folder_alone_and_names_its_full_path(folder, monkeypatch):
    monkeypatch.chdir(folder.parent)
    with pytest.raises(ClusterError, match=re.escape(str(folder))):
        export._write_own(folder.relative_to(folder.parent), cluster_with(), SECRETS)
    assert "wiki-patroni" in (folder / "prometheus.yml").read_text()
