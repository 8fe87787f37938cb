"""Dashboards for Grafana: one of all clusters, and two of a chosen cluster.

    python -m pgha.model.dashboards overview >overview.json

A deploy writes them to the monitoring host, where Grafana finds them.
"""

import json
import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

GRID_COLUMNS = 24  # Grafana's
DISKS = 'fstype!~"tmpfs|overlay|squashfs"'
PRIMARY_ONLY = "on (cluster, host) patroni_primary == 1"
# The name of a metric, and the brace before its labels, if it has any.
METRIC = re.compile(r"\b(ALERTS|(?:patroni|pg|pgha|pgbouncer|haproxy|node|etcd)_\w+)(\{?)")
CHOICE = {
    "name": "cluster",
    "type": "query",
    "datasource": {"type": "prometheus", "uid": "${source}"},
    "query": 'label_values(up{job="patroni"}, cluster)',
    "refresh": 2,  # whenever the time range changes
    "sort": 1,
}
TO_OVERVIEW = "/d/pgha-overview?var-source=${source}&var-cluster=${__field.labels.cluster}"


@dataclass(frozen=True)
class Panel:
    """A panel with one query.

    + unit: Grafana's name for it, such as bytes or s
    + legend: names each series by its labels; "" shows a single value without a name
    + kind: stat shows the present value, timeseries its history
    + note: explains the panel when the pointer is over its title
    + is_for_all: has a series for each cluster, which links to the overview of that cluster
    """

    title: str
    query: str
    unit: str = "short"
    legend: str = "{{host}}"
    kind: Literal["stat", "timeseries"] = "timeseries"
    columns: int = 8
    note: str = ""
    is_for_all: bool = False


def _now(title: str, query: str, unit: str = "short", legend: str = "", note: str = "") -> Panel:
    return Panel(title, query, unit, legend, "stat", 4, note)


def _of_all(title: str, query: str, unit: str = "short") -> Panel:
    return Panel(title, query, unit, "{{cluster}}", "stat", is_for_all=True)


def _of_chosen_cluster(panels: Sequence[Panel]) -> list[Panel]:
    def select(match: re.Match[str]) -> str:
        return match[1] + '{cluster="$cluster"' + (", " if match[2] else "}")

    return [replace(panel, query=METRIC.sub(select, panel.query)) for panel in panels]


# A cluster whose hosts are all down has no other metric, but must not vanish from a panel.
ZERO = '0 * count by (cluster) (up{job="patroni"})'
CLUSTERS = (
    _of_all(
        "Firing alerts",
        f'count by (cluster) (ALERTS{{alertstate="firing"}}) and {ZERO} or {ZERO}',
    ),
    _of_all("Primaries", f"sum by (cluster) (patroni_primary) or {ZERO}"),
    _of_all("Streaming replicas", f"sum by (cluster) (patroni_postgres_streaming) or {ZERO}"),
    _of_all(
        "Last backup",
        "max by (cluster) (min by (cluster, repository)"
        " (time() - pgha_check_last_backup_timestamp_seconds))",
        "s",
    ),
    _of_all(
        "Least free disk space",
        f"min by (cluster) (node_filesystem_avail_bytes{{{DISKS}}} / node_filesystem_size_bytes)"
        f" and {ZERO}",
        "percentunit",
    ),
    _of_all(
        "Commits per second",
        f"sum by (cluster) (rate(pg_stat_database_xact_commit[1m])) and {ZERO}",
        "ops",
    ),
)
OVERVIEW = (
    _now("Primary", "patroni_primary == 1", legend="{{host}}"),
    _now("Members that run", "sum(patroni_postgres_running)"),
    _now(
        "A failover now would lose",
        "min(pg_stat_replication_pg_wal_lsn_diff and on (application_name) label_replace("
        'patroni_replica == 1, "application_name", "$1", "host", "(.+)"))'
        " * scalar(sum(patroni_sync_standby + patroni_quorum_standby) == bool 0)",
        "bytes",
        note="0 with a synchronous standby. Otherwise, what the best replica lacks.",
    ),
    _now(
        "Newest archived WAL",
        f"pg_stat_archiver_last_archive_age and {PRIMARY_ONLY}",
        "s",
        note="How long ago it was archived. A restore can go up to that moment.",
    ),
    _now(
        "Last backup",
        "max(min by (repository) (time() - pgha_check_last_backup_timestamp_seconds))",
        "s",
        note="How long ago it ended; of several repositories, the oldest one.",
    ),
    _now("Firing alerts", 'count(ALERTS{alertstate="firing"}) or vector(0)'),
    Panel("Primary", "patroni_primary", note="1 for the member that is the primary."),
    Panel(
        "Replication lag", "pg_stat_replication_pg_wal_lsn_diff", "bytes", "{{application_name}}"
    ),
    Panel(
        "Seconds without a primary, per minute",
        'increase(haproxy_backend_downtime_seconds_total{proxy="primary_now"}[1m])',
        "s",
    ),
    Panel(
        "Transactions per second",
        "sum by (cluster, host) (rate(pg_stat_database_xact_commit[1m])"
        " + rate(pg_stat_database_xact_rollback[1m]))",
        "ops",
    ),
    Panel("Client sessions", "sum by (cluster, host) (haproxy_frontend_current_sessions)"),
    Panel(
        "Longest wait for a pooled connection",
        "max by (cluster, host) (pgbouncer_pools_client_maxwait_seconds)",
        "s",
    ),
    Panel(
        "CPU in use",
        '1 - avg by (cluster, host) (rate(node_cpu_seconds_total{mode="idle"}[1m]))',
        "percentunit",
    ),
    Panel("Free memory", "node_memory_MemAvailable_bytes", "bytes"),
    Panel(
        "etcd's slowest writes to its disk",
        "histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))",
        "s",
        note="99 % are faster. Above half a second, etcd may lose its leader.",
    ),
)
CAPACITY = (
    _now(
        "Days until a disk is full",
        f"min(node_filesystem_avail_bytes{{{DISKS}}}"
        f" / clamp_min(-deriv(node_filesystem_avail_bytes{{{DISKS}}}[6h]), 1)) / 86400",
        "d",
        note="If it fills up as fast as in the last six hours.",
    ),
    _now(
        "Days until a certificate expires",
        "(min(pgha_certificate_expires_timestamp_seconds) - time()) / 86400",
        "d",
    ),
    _now(
        "Connections in use",
        "max(sum by (cluster, host) (pg_stat_activity_count)"
        " / on (cluster, host) pg_settings_max_connections)",
        "percentunit",
        note="Of max_connections.",
    ),
    _now(
        "Transaction IDs in use",
        "max(pg_database_wraparound_age_datfrozenxid_seconds) / 2^31",
        "percentunit",
        note="At 100 %, PostgreSQL refuses to write. VACUUM frees them.",
    ),
    _now("Oldest transaction", "max(pg_stat_activity_max_tx_duration)", "s"),
    _now(
        "etcd's quota in use",
        "max(etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes)",
        "percentunit",
    ),
    Panel(
        "Free disk space",
        f"node_filesystem_avail_bytes{{{DISKS}}} / node_filesystem_size_bytes",
        "percentunit",
        "{{host}} {{mountpoint}}",
    ),
    Panel("WAL on each member", "pg_wal_size_bytes", "bytes"),
    Panel(
        "WAL written per second",
        "rate(pg_stat_replication_pg_current_wal_lsn_bytes[5m])",
        "Bps",
        "{{host}} to {{application_name}}",
    ),
    Panel(
        "WAL retained by replication slots",
        "pg_replication_slots_pg_wal_lsn_diff",
        "bytes",
        "{{slot_name}} on {{host}}",
    ),
    Panel("Connections", "sum by (cluster, host) (pg_stat_activity_count)"),
    Panel(
        "Transaction IDs since the last freeze",
        "max by (cluster, host) (pg_database_wraparound_age_datfrozenxid_seconds)",
    ),
)
DASHBOARDS: dict[str, tuple[str, Sequence[Panel]]] = {
    "overview": ("PostgreSQL cluster: overview", _of_chosen_cluster(OVERVIEW)),
    "capacity": ("PostgreSQL cluster: capacity", _of_chosen_cluster(CAPACITY)),
    "clusters": ("PostgreSQL clusters", CLUSTERS),
}


def render(name: str, has_pgbouncer: bool = True) -> str:
    """Return a dashboard as Grafana imports it.

    + name: a key of DASHBOARDS
    + has_pgbouncer: Prometheus has metrics of PgBouncer
    """
    title, panels = DASHBOARDS[name]
    source = {"name": "source", "type": "datasource", "query": "prometheus"}
    dashboard = {
        "uid": f"pgha-{name}",
        "title": title,
        "tags": ["postgresql"],
        "time": {"from": "now-6h", "to": "now"},
        "refresh": "30s",
        "schemaVersion": 39,
        "templating": {"list": [source] if panels is CLUSTERS else [source, CHOICE]},
        "panels": _arrange([p for p in panels if has_pgbouncer or "pgbouncer_" not in p.query]),
    }
    return json.dumps(dashboard, indent=2) + "\n"


def _arrange(panels: Sequence[Panel]) -> list[dict[str, Any]]:
    """Return the panels from left to right, with a new row when one is full."""
    arranged: list[dict[str, Any]] = []
    column = row = 0
    for number, panel in enumerate(panels, 1):
        height = 4 if panel.kind == "stat" and not panel.is_for_all else 8
        place = {"x": column, "y": row, "w": panel.columns, "h": height}
        arranged.append(_panel(panel, number, place))
        column += panel.columns
        if column == GRID_COLUMNS:
            column, row = 0, row + height
    return arranged


def _panel(panel: Panel, number: int, place: dict[str, int]) -> dict[str, Any]:
    is_stat = panel.kind == "stat"
    options = {
        "textMode": "name" if panel.legend else "value",
        "graphMode": "none",
        "colorMode": "none",  # by default, any value below 80 is green, and any other red
    }
    defaults: dict[str, object] = {"unit": panel.unit, "min": 0}
    if panel.is_for_all:
        options |= {"textMode": "value_and_name", "orientation": "horizontal"}
        defaults["links"] = [{"title": "Overview", "url": TO_OVERVIEW}]
    return {
        "id": number,
        "type": panel.kind,
        "title": panel.title,
        "description": panel.note,
        "gridPos": place,
        "datasource": {"type": "prometheus", "uid": "${source}"},
        "targets": [
            {
                "refId": "A",
                "expr": panel.query,
                "legendFormat": panel.legend,
                "instant": is_stat,
                "range": not is_stat,
            }
        ],
        "fieldConfig": {"defaults": defaults, "overrides": []},
        "options": options if is_stat else {},
    }


if __name__ == "__main__":
    sys.stdout.write(render(sys.argv[1]))
