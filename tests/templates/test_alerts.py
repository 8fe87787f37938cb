"""The alerts, evaluated by Prometheus' own promtool."""

import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from pgha.model import dashboards
from pgha.operations.monitoring import server
from tests.support.alerts import ALERTS, PROMTOOL, RULES, run
from tests.support.clusters import cluster_with

pytestmark = pytest.mark.slow

DISK = 'host="node1", fstype="ext4", mountpoint="/data"'

# By alert: series that reach their limit after ten days, with the first value and the last one.
SLOW: dict[str, dict[str, tuple[float, float]]] = {
    "DiskFillsUp": {
        f"node_filesystem_avail_bytes{{{DISK}}}": (1e9, 0),
        f"node_filesystem_size_bytes{{{DISK}}}": (1e9, 1e9),
    },
    "ConnectionsAlmostUsed": {
        'pg_stat_activity_count{host="node1"}': (0, 200),
        'pg_settings_max_connections{host="node1"}': (200, 200),
    },
    "TransactionIdsRunOut": {
        'pg_database_wraparound_age_datfrozenxid_seconds{host="node1"}': (0, 2.1e9)
    },
    "SlotRetainsWal": {
        'pg_replication_slots_pg_wal_lsn_diff{host="node1", slot_name="node3"}': (0, 4e9),
        'pg_settings_max_slot_wal_keep_size_bytes{host="node1"}': (4e9, 4e9),
    },
    "SlotLost": {'pg_replication_slot_wal_status{host="node1", wal_status="lost"}': (1, 1)},
    "ArchivingFails": {
        'pg_stat_archiver_failed_count{host="node1"}': (0, 1e5),
        'pg_stat_archiver_archived_count{host="node1"}': (7, 7),
    },
    "CertificateExpires": {
        'pgha_certificate_expires_timestamp_seconds{host="node1"}': (864000, 864000)
    },
    "EtcdAlmostFull": {
        'etcd_mvcc_db_total_size_in_bytes{host="node1"}': (0, 2e9),
        'etcd_server_quota_backend_bytes{host="node1"}': (2e9, 2e9),
    },
}
# The same for a healthy cluster, whose values rise and fall without reaching a limit.
QUIET = {
    'up{job="node", host="node1"}': (1, 1),
    'up{job="patroni", host="node1"}': (1, 1),
    'patroni_primary{cluster="pgha", host="node1"}': (1, 1),
    'patroni_primary{cluster="pgha", host="node2"}': (0, 0),
    'patroni_quorum_standby{host="node1"}': (0, 0),
    'patroni_quorum_standby{host="node2"}': (1, 1),
    'patroni_sync_standby{host="node1"}': (0, 0),
    'patroni_sync_standby{host="node2"}': (0, 0),
    f"node_filesystem_avail_bytes{{{DISK}}}": (9e8, 8e8),
    f"node_filesystem_size_bytes{{{DISK}}}": (1e9, 1e9),
    'pg_stat_archiver_failed_count{host="node1"}': (3, 3),
    'pg_stat_archiver_archived_count{host="node1"}': (7, 1e4),
}


@pytest.mark.parametrize("alert", SLOW)
def test_an_alert_fires_a_day_before_a_slow_outage(alert: str, tmp_path: Path) -> None:
    others = ["CertificateExpiresSoon"] if alert == "CertificateExpires" else []
    minutes = 15 if alert == "ArchivingFails" else 60  # it compares values of half an hour
    assert run(tmp_path, QUIET | SLOW[alert], {"9d": sorted([alert, *others])}, minutes) == ""


@pytest.mark.parametrize(
    ("alert", "series", "time"),
    [
        ("GateFails", 'pgha_gate_failing{cluster="pgha", host="node1", reason="a"}', "1m"),
        ("MemberIsSlow", 'pgha_member_slow{cluster="pgha", host="node1", cause="a"}', "5m"),
    ],
)
def test_what_the_gate_reports_raises_an_alert(alert, series, time, tmp_path) -> None:
    healthy = {'patroni_primary{cluster="pgha", host="node1"}': (1, 1)}
    assert run(tmp_path, {**healthy, series: (1, 1)}, {"0m": [], time: [alert]}, minutes=1) == ""


@pytest.mark.parametrize(("standby", "alerts"), [(1, ["DurabilitySuspended"]), (0, [])])
def test_a_suspension_raises_an_alert_once_a_deploy_can_end_it(standby, alerts, tmp_path) -> None:
    series = {
        'patroni_primary{cluster="pgha", host="node1"}': (1, 1),
        'patroni_quorum_standby{cluster="pgha", host="node2"}': (standby, standby),
        'pgha_durability_suspended{cluster="pgha", host="node1"}': (1, 1),
    }
    assert run(tmp_path, series, {"9m": [], "10m": alerts}, minutes=1) == ""


@pytest.mark.parametrize(
    ("mountpoint", "of", "early", "late"),
    [
        ("/var/lib/etcd/pgha", "space", ["DiskFillsUp"], ["DiskAlmostFull", "DiskFillsUp"]),
        ("/var/lib/etcd/pgha", "inodes", [], ["DiskAlmostFull"]),
        ("/data", "space", [], []),  # the exporter's own values count
    ],
)
def test_a_disk_that_the_exporter_does_not_measure(mountpoint, of, early, late, tmp_path) -> None:
    disk = {f'pgha_disk_free_ratio{{host="node1", mountpoint="{mountpoint}", of="{of}"}}': (1, 0)}
    assert run(tmp_path, {**QUIET, **disk}, {"5d": [], "9d": early, "9d20h": late}) == ""


@pytest.mark.parametrize("seconds", [15, 61])  # Prometheus's default is about a minute
@pytest.mark.parametrize(
    ("gate", "hangs", "alerts"),
    [
        ("0+60x99", "_", []),
        ("0+60x99", "1x99", ["MemberHangs"]),
        ("0+60x4 240x99", "1x99", ["GateDown"]),
        ("0+60x4 stale", "_", ["GateDown"]),
    ],
)
def test_the_alerts_of_the_gate_work_at_any_interval(seconds, gate, hangs, alerts, tmp_path):
    (tmp_path / "rules.yml").write_text(RULES)
    host = 'cluster="pgha", host="node1", instance="a"'
    series = {
        f'up{{{host}, job="node"}}': "1x99",
        f'up{{{host}, job="patroni"}}': "1x99",
        f"patroni_primary{{{host}}}": "1x99",
        f"pgha_gate_timestamp_seconds{{{host}}}": gate,
        f'pgha_member_hangs{{{host}, member="node1"}}': hangs,
    }
    check = {
        "expr": 'group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[5m]))',
        "eval_time": "14m",
        "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts],
    }
    test = {
        "interval": f"{seconds}s",
        "input_series": [{"series": name, "values": series[name]} for name in series],
        "promql_expr_test": [check],
    }
    document = {"rule_files": ["rules.yml"], "evaluation_interval": "1m", "tests": [test]}
    (tmp_path / "test.yml").write_text(yaml.safe_dump(document))
    assert subprocess.run([PROMTOOL, "test", "rules", tmp_path / "test.yml"]).returncode == 0


def test_no_alert_fires_for_a_healthy_cluster(tmp_path: Path) -> None:
    assert run(tmp_path, QUIET, {"1d": [], "5d": [], "9d": []}) == ""


def test_an_alert_fires_before_one_port_of_haproxy_is_full(tmp_path: Path) -> None:
    sessions = {'haproxy_frontend_current_sessions{proxy="ro"}': (3600.0, 3600.0)}
    assert run(tmp_path, QUIET | sessions, {"1d": ["HaproxyAlmostFull"]}) == ""


FOLLOWING = {
    'patroni_primary{cluster="pgha", host="node1"}': (0, 0),
    'patroni_standby_leader{cluster="pgha", host="node1"}': (1, 1),
    'patroni_quorum_standby{cluster="pgha", host="node1"}': (0, 0),
    'patroni_sync_standby{cluster="pgha", host="node1"}': (0, 0),
    'haproxy_backend_active_servers{host="haproxy", proxy="primary_now"}': (0, 0),
    'haproxy_backend_active_servers{host="haproxy", proxy="other_site"}': (1, 1),
}


@pytest.mark.parametrize(
    ("changes", "alerts"),
    [
        ({}, []),
        ({"lag_seconds": 90}, ["SiteLags"]),
        ({"lag_bytes": 1 << 30}, ["SiteLags"]),
        ({"other_up": 0, "writers": 0}, ["NoSiteWrites", "OtherSiteDown"]),
        ({"writers": 2}, ["BothSitesWrite"]),
    ],
)
def test_a_following_site_has_only_the_alerts_of_sites(changes, alerts, tmp_path: Path) -> None:
    metrics = {"lag_seconds": 1, "lag_bytes": 100, "other_up": 1, "writers": 1} | changes
    series = {f'pgha_site_{name}{{cluster="pgha"}}': (n, n) for name, n in metrics.items()}
    assert run(tmp_path, {**FOLLOWING, **series}, {"1d": alerts}) == ""


# Ten days of the backup check: its labels, and metrics that grow with the time.
CHECK = 'cluster="pgha", host="pgbackrest", stanza="pgha", check="archive"'
RUNS, STOPPED = (0, 864000), (0, 0)


@pytest.mark.parametrize(
    ("finished", "last_backup", "backups", "alerts"),
    [
        (RUNS, RUNS, 3, []),
        (RUNS, STOPPED, 3, ["BackupTooOld"]),
        (RUNS, None, 0, ["BackupMissing"]),
        # Nothing is known about the backups since then.
        (STOPPED, STOPPED, 3, ["BackupCheckOverdue"]),
    ],
)
def test_alerts_tell_old_backups_from_a_check_that_does_not_run(
    finished: tuple[float, float],
    last_backup: tuple[float, float] | None,
    backups: int,
    alerts: list[str],
    tmp_path: Path,
) -> None:
    main = f'{CHECK}, repository="main"'
    series = {
        f"pgha_check_finished_timestamp_seconds{{{CHECK}}}": finished,
        f"pgha_check_next_timestamp_seconds{{{CHECK}}}": (finished[0] + 3600, finished[1] + 3600),
        f"pgha_check_duration_seconds{{{CHECK}}}": (60.0, 60.0),
        f"pgha_check_backups{{{main}}}": (backups, backups),
    }
    if last_backup:
        series[f"pgha_check_last_backup_timestamp_seconds{{{main}}}"] = last_backup
    assert run(tmp_path, QUIET | series, {"2d": alerts}) == ""


def test_only_the_newest_result_of_the_members_counts(tmp_path: Path) -> None:
    series: dict[str, tuple[float, float]] = {}
    for host, finished, passed in (("node1", STOPPED, 0), ("node2", RUNS, 1)):
        labels = f'{{cluster="pgha", host="{host}", check="restore-test"}}'
        series[f"pgha_check_finished_timestamp_seconds{labels}"] = finished
        series[f"pgha_check_success{labels}"] = passed, passed
    assert run(tmp_path, QUIET | series, {"9d": []}) == ""


REPOSITORY = 'cluster="pgha", host="pgbackrest"'


@pytest.mark.parametrize(
    ("up", "last_pass", "vanished", "alerts"),
    [
        (1, RUNS, 0, []),
        (1, RUNS, 2, ["BackupsVanished"]),
        (1, STOPPED, 0, ["BackupProtectionStopped"]),
        (1, None, 0, ["BackupProtectionStopped"]),
        (0, None, 0, ["HostDown"]),
    ],
)
def test_the_alerts_of_the_seals(up, last_pass, vanished, alerts, tmp_path: Path) -> None:
    series = {f'up{{{REPOSITORY}, job="node"}}': (up, up)}
    if last_pass:
        series[f"pgha_seals_pass_timestamp_seconds{{{REPOSITORY}}}"] = last_pass
        series[f"pgha_seals_vanished{{{REPOSITORY}}}"] = (vanished, vanished)
    assert run(tmp_path, QUIET | series, {"1d": alerts}) == ""


@pytest.mark.parametrize(
    ("series", "fires"),
    [
        ({"": "0x20", "one": "90000x9 stale"}, True),
        ({"": "0x20", "one": "Inf Inf stale", "two": "90000x20"}, True),
        ({"": "0x20", "one": "Inf Inf 500x7 stale"}, False),  # an expiry
        ({"": "0x20", "one": "_x5 90000x14"}, False),
        ({"": "0x9 stale", "one": "90000x9 stale"}, False),  # unreadable, or another retention
    ],
)
def test_a_bucket_that_loses_a_backup_pages(series, fires: bool, tmp_path: Path) -> None:
    (tmp_path / "rules.yml").write_text(RULES)
    metric = "pgha_check_backup_due_timestamp_seconds"
    inputs = {f'{metric}{{{CHECK}, backup="{name}"}}': series[name] for name in series}
    inputs[f"pgha_check_finished_timestamp_seconds{{{CHECK}}}"] = "0+60x20"
    query = 'group(count_over_time(ALERTS{alertname="BackupsVanished"}[15m]))'
    samples = [{"labels": "{}", "value": 1}] * fires
    test = {
        "input_series": [{"series": name, "values": inputs[name]} for name in inputs],
        "promql_expr_test": [{"expr": query, "eval_time": "15m", "exp_samples": samples}],
    }
    document = {"rule_files": ["rules.yml"], "tests": [{"interval": "1m", **test}]}
    (tmp_path / "test.yml").write_text(yaml.safe_dump(document))
    assert subprocess.run([PROMTOOL, "test", "rules", tmp_path / "test.yml"]).returncode == 0


def test_no_alert_waits_for_the_seals_of_an_unprotected_repository(tmp_path: Path) -> None:
    rules = server.alerts(cluster_with(pgbackrest_unprotected=["main"]))
    series = QUIET | {f'up{{{REPOSITORY}, job="node"}}': (1, 1)}
    assert run(tmp_path, series, {"1d": []}, rules=rules) == ""


def test_every_alert_says_what_to_do() -> None:
    assert len({rule["alert"] for rule in ALERTS}) == len(ALERTS) >= 25
    for rule in ALERTS:
        assert rule["labels"]["severity"] in ("warning", "critical")
        assert [*rule["annotations"]] == ["summary", "condition", "impact", "action", "runbook"]


@pytest.mark.parametrize(
    ("networks", "address"), [([], "127.0.0.1"), (["10.2.0.0/24"], "10.0.0.41")]
)
def test_each_alert_links_to_its_entry_on_the_monitoring_host(
    networks: list[str], address: str
) -> None:
    given = cluster_with(monitoring_page_networks=networks)
    hosts = [
        replace(h, groups=h.groups | {"monitoring"}) if h.is_repository else h for h in given.hosts
    ]
    given = replace(given, hosts=tuple(hosts))
    page = server.alerts_page(given)
    rules = [rule for g in yaml.safe_load(server.alerts(given))["groups"] for rule in g["rules"]]
    assert len(rules) == len(ALERTS)
    for rule in rules:
        url, _, anchor = rule["annotations"]["runbook_url"].partition("#")
        assert url == f"http://{address}:9090/consoles/alerts.html"
        assert f'<section id="{anchor}">' in page
    assert "<code>pgha deploy --phases certificates</code>" in page
    assert "<code>pgha docs secrets#renew-certificates</code>" in page
    assert "{{" not in page  # Prometheus would evaluate it


def test_a_cluster_without_synchronous_replicas_has_no_alert_for_them() -> None:
    given = cluster_with(cluster_durability="async")
    rules = server.alerts(given)
    assert "NoSynchronousStandby" in RULES
    assert "NoSynchronousStandby" not in rules


def test_pgbouncer_is_monitored_without_its_exporter(tmp_path: Path) -> None:
    monitored = cluster_with(monitoring_networks=["10.2.0.0/24"])
    given = replace(monitored, has_pgbouncer_exporter=False)
    rules = server.alerts(given)
    assert "pgbouncer" not in server.targets(given)
    assert "pgbouncer_" not in rules + dashboards.render("overview", has_pgbouncer=False)
    stopped = {'node_systemd_unit_state{name="pgbouncer.service", state="active"}': (0.0, 0.0)}
    assert run(tmp_path, QUIET | stopped, {"1d": ["PoolerDown"]}, rules=rules) == ""


def test_prometheus_reads_the_metrics_of_every_service() -> None:
    jobs = server.targets(cluster_with(monitoring_networks=["10.2.0.0/24"]))
    assert {job: [*hosts] for job, hosts in jobs.items()} == {
        "node": ["node1", "node2", "node3", "haproxy", "pgbackrest"],
        "postgres": ["node1", "node2", "node3"],
        "patroni": ["node1", "node2", "node3"],
        "etcd": ["node1", "node2", "node3"],
        "pgbouncer": ["haproxy"],
        "haproxy": ["haproxy"],
    }


@pytest.mark.parametrize(("replayed", "fires"), [("0x60 0+1e8x120", False), ("0x180", True)])
def test_a_delayed_replica_raises_an_alert_only_beyond_its_delay(
    tmp_path: Path, replayed: str, fires: bool
) -> None:
    cluster = cluster_with(data={"node3": {"replica_delay": "1h"}})
    (tmp_path / "rules.yml").write_text(server.alerts(cluster))
    own = {"postgres_streaming": "0x180", "primary": "0x180", "postgres_running": "1x180"}
    own["xlog_replayed_location"] = replayed
    series = {f'patroni_{name}{{host="node3"}}': own[name] for name in own}
    series['patroni_xlog_location{host="node1"}'] = "0+1e8x180"
    query = 'group(count_over_time(ALERTS{alertname="ReplicaNotStreaming"}[3h]))'
    samples = [{"labels": "{}", "value": 1}] * fires
    test = {
        "input_series": [{"series": name, "values": series[name]} for name in series],
        "promql_expr_test": [{"expr": query, "eval_time": "3h", "exp_samples": samples}],
    }
    document = {"rule_files": ["rules.yml"], "tests": [{"interval": "1m", **test}]}
    (tmp_path / "test.yml").write_text(yaml.safe_dump(document))
    assert subprocess.run([PROMTOOL, "test", "rules", tmp_path / "test.yml"]).returncode == 0
