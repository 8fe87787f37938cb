"""Health checks: read-only checks of a running cluster, and a report of their results.

All hosts collect facts at the same time, then the first host evaluates and prints them. A host that
is down fails its own checks and hides no other result.
"""

import time
from collections.abc import Sequence
from typing import Any

from pyinfra import host, state

from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.operations import operation, run
from pgha.operations.checks import (
    applications,
    archive,
    backups,
    durability,
    etcd,
    failover,
    firewall,
    gate,
    hosts,
    monitoring,
    patroni,
    placement,
    pools,
    postgresql,
    protection,
    reads,
    routing,
    site,
    slots,
    tls,
    unfinished,
    watchdog,
)
from pgha.operations.checks.report import print_report
from pgha.operations.checks.result import NOTHING, Check, Readings
from pgha.operations.preflight import secrets_id
from pgha.operations.util.reading import forget, read_together
from pgha.operations.util.run_state import per_run
from pgha.operations.util.wait import within

CHECKS = (
    Check(
        "etcd", "etcd", "first", etcd.collect, etcd.evaluate,
        unit="etcd", patience=etcd.patience,
    ),
    Check(
        "patroni", "postgres", "first", patroni.collect, patroni.evaluate,
        unit="patroni", patience=patroni.patience,
    ),
    Check("gate", "postgres", "all", gate.collect, gate.evaluate, is_optional=True),
    Check(
        "durability", "postgres", "all", durability.collect, durability.evaluate, is_optional=True
    ),
    Check(
        "failover", "postgres", "first", failover.collect, failover.evaluate,
        is_optional=True, is_advisory=True,
    ),
    Check("zone", "postgres", "first", placement.collect_zone, placement.zone, is_optional=True),
    Check("delay", "postgres", "all", placement.collect_delay, placement.delay, is_optional=True),
    Check("unfinished", "", "all", unfinished.collect, unfinished.evaluate, is_optional=True),
    Check(
        "site", "postgres", "first", site.collect, site.evaluate,
        is_optional=True, patience=site.patience,
    ),
    Check("parameters", "postgres", "all", postgresql.collect_parameters, postgresql.parameters),
    Check(
        "tablespaces", "postgres", "first", postgresql.collect_tablespaces, postgresql.tablespaces,
        is_optional=True,
    ),
    Check("slots", "postgres", "all", slots.collect, slots.evaluate, is_optional=True),
    Check("extensions", "postgres", "all", postgresql.collect_extensions, postgresql.extensions),
    Check("collations", "postgres", "all", postgresql.collect_collations, postgresql.collations),
    *applications.CHECKS,
    Check(
        "pools", "haproxy", "all", pools.collect, pools.evaluate,
        is_optional=True, is_advisory=True,
    ),
    Check("sessions", "haproxy", "all", pools.collect_messages, pools.sessions, is_optional=True),
    Check(
        "routing", "haproxy", "all", routing.collect_switches, routing.switches, is_optional=True
    ),
    Check("writes", "haproxy", "each", routing.collect_writes, routing.writes),
    Check(
        "pooled_writes", "haproxy", "each", routing.collect_pooled_writes, routing.pooled_writes,
        unit="pgbouncer",
    ),
    Check("reads", "haproxy", "each", routing.collect_reads, routing.reads),
    Check("reports", "haproxy", "each", routing.collect_reports, routing.reports, is_optional=True),
    Check("virtual_ip", "haproxy", "all", routing.collect_virtual_ip, routing.virtual_ip),
    Check("archiving", "pgbackrest", "first", archive.collect_archiving, archive.archiving),
    Check(
        "archive_backlog", "postgres", "all", archive.collect_backlog, archive.archive_backlog,
        unit="patroni",
    ),
    Check(
        "wal_gaps", "pgbackrest", "first", archive.collect_segments, archive.wal_gaps,
        # Segments are pushed in parallel, so a later one may arrive first.
        patience=lambda *_: 5,
    ),
    Check(
        "timelines", "pgbackrest", "first", archive.collect_timelines, archive.timelines,
        is_optional=True,
    ),
    Check("backup", "pgbackrest", "first", backups.collect, backups.backup),
    Check("backup_verify", "pgbackrest", "first", backups.collect_results, backups.backup_verify),
    Check("restore_test", "pgbackrest", "first", backups.collect_results, backups.restore_test),
    Check(
        "protection", "pgbackrest", "first", protection.collect, protection.evaluate,
        is_advisory=True,
    ),
    Check(
        "monitoring", "monitoring", "all", monitoring.collect, monitoring.evaluate,
        is_optional=True, is_advisory=True,
    ),
    Check("disk_space", "", "all", hosts.collect_disk_space, hosts.disk_space),
    Check(
        "wal_disk", "postgres", "all", placement.collect_wal_disk, placement.wal_disk,
        is_optional=True,
    ),
    Check("firewall", "", "all", firewall.collect, firewall.evaluate),
    Check(
        "cloud_init", "", "all", firewall.collect_cloud_init, firewall.cloud_init, is_optional=True
    ),
    Check("watchdog", "postgres", "all", watchdog.collect, watchdog.evaluate, is_optional=True),
    Check("selinux", "", "all", hosts.collect_denials, hosts.denials, is_optional=True),
    Check("ca", "", "first", tls.collect_ca, tls.ca),
    Check("certificates", "", "all", tls.collect_certificates, tls.certificates),
    Check("company_tls", "", "all", tls.collect_company, tls.company_certificate, is_optional=True),
    Check("restarts", "", "all", hosts.collect_restarts, hosts.restarts),
    Check("versions", "", "all", hosts.collect_versions, hosts.versions, is_advisory=True),
)  # fmt: skip
PORTS = ("writes", "pooled_writes", "reads", "reports")
HAPROXY_CHECKS = 4  # it needs at most this many to find a member
CONNECT_SECONDS = 10


_readings = per_run(lambda: Readings(dict))


def check_cluster(node: Node, secrets: Secrets) -> None:
    readings = _readings()
    read_in_advance(node=node)
    if run.task().name == "check":  # other tasks have done this before their first change
        secrets_id.compare(node=node)
    run_checks(node=node, secrets=secrets, checks=CHECKS, readings=readings)
    # If the host that runs a check for all of them is lost meanwhile, the next one runs it here.
    first = [check for check in CHECKS if check.scope == "first"]
    run_checks(node=node, secrets=secrets, checks=first, readings=readings)
    print_report(node=node, checks=CHECKS, readings=readings)


def check_changed_cluster(node: Node, secrets: Secrets) -> None:
    """Check a cluster whose members have just started."""
    run.barrier("wait for HAProxy")
    if node.is_haproxy:
        wait_for_haproxy(node=node, secrets=secrets)
    run.barrier("check the cluster")
    check_cluster(node, secrets)


@operation("Wait for HAProxy to find the members")
def wait_for_haproxy(node: Node, secrets: Secrets) -> None:
    """Wait for HAProxy's next health checks. If a port still fails then, its check says why."""

    def fails(check: Check) -> bool:
        forget()
        facts: Any = check.collect(node, secrets)
        outcome = None if facts is NOTHING else check.evaluate(node.cluster, *facts)
        return outcome is not None and outcome.status == "failed"

    if state.is_executing:
        ports = [check for check in CHECKS if check.name in PORTS]
        seconds = CONNECT_SECONDS + HAPROXY_CHECKS * node.cluster.haproxy.check_ms / 1000
        within(lambda: not any(map(fails, ports)), seconds)
    host.noop("this changes nothing")


@operation("Read the state for the health checks")
def read_in_advance(node: Node) -> None:
    if state.is_executing:
        # All hosts wait for this step, so a slow read times out here, and its check repeats it.
        read_together(reads.of_the_checks(node), seconds=5)
    host.noop("health checks change nothing")


@operation("Run the health checks")
def run_checks(node: Node, secrets: Secrets, checks: Sequence[Check], readings: Readings) -> None:
    """Add what the health checks need from this host to `readings`, one check after the other."""
    if state.is_executing:
        _collect_all(node, secrets, checks, readings)
    host.noop("health checks change nothing")


def _collect_all(node: Node, secrets: Secrets, checks: Sequence[Check], readings: Readings) -> None:
    collected: dict[object, Any] = {}  # some checks evaluate the same facts
    for check in checks:
        members, found = node.cluster.group(check.group), readings[check.name]
        if check.scope == "first" and (found or not run.first_of(members)):
            continue
        if node.host in members and node.name in run.active_hosts():
            if check.collect not in collected:
                collected[check.collect] = _collect(check, node, secrets)
            result = collected[check.collect]
            # A host that was lost meanwhile has collected only defaults.
            if result is not NOTHING and node.name in run.active_hosts():
                found[node.name] = result


def _collect(check: Check, node: Node, secrets: Secrets) -> Any:
    """Return what a check needs; if it would fail, read that again until its patience ends."""
    began = time.monotonic()
    while True:
        facts = check.collect(node, secrets)
        if time.monotonic() >= began + check.patience(node.cluster, facts):
            return facts
        outcome = check.evaluate(node.cluster, *facts)
        if outcome is None or outcome.status != "failed":
            return facts
        time.sleep(1)
        forget()
