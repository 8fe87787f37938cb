"""Faults, as changes of a cluster's metrics. Each acts on what the earlier ones have left."""

from collections.abc import Callable

from pgha.agents.findings.model import ARCHIVE, TAKE_OVER, Unmet
from pgha.model.cluster import Cluster
from pgha.model.inventory import slot_name
from tests.support.outages import DISK, Metrics

Fault = Callable[[Metrics], None]
NO_REPOSITORY = "it cannot reach a repository: unable to connect"
BLOCKED = "node2 may lack commits"


def lose_etcd(m: Metrics, lost: str) -> None:
    """Let the members report what the next failover lacks without the etcd on a host."""
    etcd = [each.name for each in m.cluster.etcd_members]
    for member in sorted({*m.members} - {lost}) if lost in etcd and m.members[1:] else ():
        m.lacks(member, Unmet("quorum", TAKE_OVER, "etcd needs the primary's host"))
        if len(etcd) == 1:
            m.lacks(member, Unmet("etcd", TAKE_OVER, "Patroni gets no answer from etcd"), 45)
            m.set("patroni_failsafe_mode_is_active", member, member == m.primary, 15)


def lose_member(m: Metrics, lost: str, fails_over: bool) -> None:
    """Let the others continue without a member."""
    others = [name for name, role in m.roles.items() if name != lost and role != "stopped"]
    streaming = [name for name in others if m.roles[name] == "streaming"]
    successor = m.primary
    if lost == m.primary:
        successor = streaming.pop(0) if streaming and fails_over else ""
        for member in [successor] if successor else others:
            m.role(member, "primary" if successor else "waiting", 15)
    if successor:
        m.set("pg_settings_max_slot_wal_keep_size_bytes", successor, 4e9)
        m.set("pg_replication_slots_pg_wal_lsn_diff", successor, 3e9, 60, slot_name=slot_name(lost))
    for proxy in (each.name for each in m.cluster.haproxy_hosts):
        m.set("haproxy_backend_active_servers", proxy, bool(successor), 0, proxy="primary_now")
        replicas = len(streaming) if successor else 0
        m.set("haproxy_backend_active_servers", proxy, replicas, 0, proxy="ro_replicas")
    if others and not successor:
        m.set("pgha_gate_blocked", others[0], 1, 0, reason=BLOCKED)
        m.set("pgha_member_hangs", others[0], 1, 30, member=lost, cause="it does not answer")


def checker_of(m: Metrics) -> str:
    """Return the host that runs the scheduled checks; a lost one only if there is no other."""
    return min((each.name for each in m.cluster.backup_hosts), key=m.lost.__contains__)


def lose_repository(m: Metrics) -> None:
    """The primary is the last to notice."""
    for member in m.members if m.members[1:] else ():
        m.lacks(member, Unmet("archive", ARCHIVE, NO_REPOSITORY), 75 if member == m.primary else 0)
    for member in m.members if m.cluster.archives_on_replicas else filter(None, [m.primary]):
        m.set("pg_stat_archiver_failed_count", member, lambda time: time // 60 + 1, 0)
        m.set("pgha_wal_free_bytes", member, 5e10)
        m.set("pgha_archive_backlog_bytes", member, 1e9, 0)
        m.set("pgha_archive_backlog_seconds", member, lambda time: time, 0)
    checker = checker_of(m)
    for check, at in {"archive": 60, **({"verify": 120} if m.members[1:] else {})}.items():
        m.set("pgha_check_finished_timestamp_seconds", checker, at, at, check=check)
        m.set("pgha_check_success", checker, 0, at, check=check)
    for unit in ("pgha-check@archive.service", "pgbackrest-backup@diff.service"):
        m.set("node_systemd_unit_state", checker, 1, 60, name=unit, state="failed")


def lost(host: str, fails_over: bool = True) -> Fault:
    def inject(m: Metrics) -> None:
        lose_etcd(m, host)
        if host in m.members:
            lose_member(m, host, fails_over)
        if m.cluster.host(host).is_repository:
            lose_repository(m)
        m.lose(host)

    return inject


def full(host: str, fails_over: bool = True) -> Fault:
    def inject(m: Metrics) -> None:
        m.set("node_filesystem_avail_bytes", host, 8e6, 15, **DISK)
        if m.cluster.host(host).is_repository:
            lose_repository(m)
            return
        if m.cluster.host(host).is_etcd:
            m.set("up", host, 0, 15, job="etcd")
            m.set("node_systemd_unit_state", host, 1, 15, name="etcd.service", state="failed")
            lose_etcd(m, host)
        if host in m.members:
            lose_member(m, host, fails_over)
            m.role(host, "stopped", 15)
            m.set("pgha_member_hangs", host, 1, 15, member=host, cause="its disk is full")
            m.set("pgha_finding", host, 1, 15, kind="resource", level="warning")
            m.set("pgha_findings_timestamp_seconds", host, 0, 15)
            m.lacks(host, Unmet("space", TAKE_OVER, "less than 64 MiB of its disk are free"), 15)

    return inject


def almost_full(host: str) -> Fault:
    return lambda m: m.set("node_filesystem_avail_bytes", host, 4e9, 0, **DISK)


def failsafe_mode(m: Metrics) -> None:
    for primary in filter(None, [m.primary]):
        m.set("patroni_failsafe_mode_is_active", primary, 1, 0)


def refused_login(m: Metrics) -> None:
    for primary in filter(None, [m.primary]):
        m.set("pgha_finding", primary, 1, 0, kind="login", level="failed", subject="app")


def no_candidate(m: Metrics) -> None:
    for member in (each for each in m.members if each != m.primary):
        m.lacks(member, Unmet("tags", TAKE_OVER, "Patroni has the tag nofailover"))


def failed_check(check: str) -> Fault:
    def inject(m: Metrics) -> None:
        checker = checker_of(m)
        m.set("pgha_check_finished_timestamp_seconds", checker, m.start + 200, 0, check=check)
        m.set("pgha_check_success", checker, 0, 0, check=check)
        if check == "verify":
            m.set("pgha_check_damaged", checker, 1, 0, check=check, part="20260301-010000F")

    return inject


def becomes(host: str, role: str) -> Fault:
    return lambda m: m.role(host, role, 180)


def stopped(host: str, job: str) -> Fault:
    return lambda m: m.set("up", host, 0, 0, job=job)


def every_fault(cluster: Cluster) -> dict[str, Fault]:
    """Return each fault on each host that can have it, by name."""
    faults: dict[str, Fault] = {
        "lost repository": lose_repository,
        "refused login": refused_login,
        "failed verify": failed_check("verify"),
        "failed restore-test": failed_check("restore-test"),
    }
    primary, *replicas = (each.name for each in cluster.postgres_members)
    if replicas:
        faults["no candidate"] = no_candidate
        faults["failsafe mode"] = failsafe_mode
        faults[f"lost {primary}, no failover"] = lost(primary, fails_over=False)
        faults[f"full {primary}, no failover"] = full(primary, fails_over=False)
    for name in (each.name for each in cluster.hosts):
        faults[f"lost {name}"] = lost(name)
        faults[f"full {name}"] = full(name)
        faults[f"filling {name}"] = almost_full(name)
    for name in (primary, *replicas):
        faults[f"stopped PostgreSQL {name}"] = becomes(name, "stopped")
    for name in replicas:
        faults[f"waiting {name}"] = becomes(name, "waiting")
    for job, group in {"etcd": "etcd", "haproxy": "haproxy", "pgbouncer": "haproxy"}.items():
        for host in cluster.group(group)[-2:]:
            faults[f"stopped {job} {host.name}"] = stopped(host.name, job)
    return faults
