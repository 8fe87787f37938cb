"""Why the old primary was lost. Each cause needs evidence that no other one leaves."""

from enum import Enum
from itertools import pairwise
from math import inf

from pgha.agents.early_failover import hangs
from pgha.model.diagnosis.why.events import Kind
from pgha.model.diagnosis.why.incident import BOOTS, NOTICE_SECONDS, Incident

# Of HAProxy's health check: the kernel has accepted the connection, but Patroni has not answered.
NO_RESPONSE = ("Layer6 timeout", "Layer7 timeout")
READ_LOG = "Read `journalctl -u patroni` on {0} for that time."
ASK_AGAIN = "When the journal of {0} can be read, run `pgha why` again for the exact cause."


class Cause(Enum):
    """A sentence about the old primary, and what to do about it."""

    # fmt: off
    SWITCHOVER = "{0} stepped down for a switchover that was requested.", ""
    RESTORE = "A restore has replaced the database.", ""
    SITE = "This site has taken over from the other site.", ""
    SHUTDOWN = (
        "The host {0} was shut down or rebooted cleanly.",
        "For planned work, use `pgha reboot`, which switches over first.")
    PATRONI_STOPPED = (
        "The service patroni on {0} was stopped or restarted through systemd.",
        "If that was not planned, `journalctl -t sudo` on {0} may have the command.")
    POSTGRES_STOPPED = (
        "PostgreSQL on {0} received a shutdown request that did not come from Patroni.",
        "Find what has run pg_ctl or sent the signal. Use `pgha restart` instead.")
    RESTART = "PostgreSQL on {0} did not come back in time after a requested restart.", READ_LOG
    CRASH = "PostgreSQL on {0} crashed or was killed.", READ_LOG
    BOTH_CRASHED = "Patroni and PostgreSQL on {0} crashed or were killed.", READ_LOG
    OUT_OF_MEMORY = (
        "{0} ran out of memory, and the kernel killed PostgreSQL.",
        "Lower work_mem or max_connections, or add memory.")
    DISK_FULL = (
        "PostgreSQL on {0} crashed because its disk was full.",
        "Free space on {0}, but delete nothing in pg_wal. Check the other members' disks, too.")
    DISK_FAILED = (
        "The data directory of {0} could not be read or written.",
        "Check the disk and its mount: `journalctl -k` on {0}.")
    NO_SPACE = "{0} could not write, because its disk was full.", DISK_FULL[1]
    DISK_HUNG = (
        "The disk of {0} did not complete writes.",
        "Check the disk and its storage: `journalctl -k` on {0}.")
    POSTGRES_HUNG = "PostgreSQL on {0} was frozen, while its disk worked.", READ_LOG
    SHUTDOWN_HUNG = "PostgreSQL on {0} began to shut down, and did not finish.", READ_LOG
    FORCED = "A switchover has replaced {0} on request, without waiting for it.", ""
    PATRONI_DIED = "Patroni on {0} ended, and was not back before its lock expired.", READ_LOG
    PATRONI_HUNG = (
        "Patroni on {0} was frozen until its leader lock expired, while the host kept running.",
        "Check {0} for swapping, a lack of CPU time and a stalled disk.")
    HUNG_AND_RESET = (
        "Patroni on {0} stopped responding, and then the host was reset, as a watchdog does.",
        "Check {0} for swapping and a stalled disk, and read the log of its hypervisor or BMC.")
    POWER = (
        "The host {0} went down without a shutdown: it lost power, crashed or was reset.",
        "Read the log of the hypervisor or BMC of {0}.")
    FROZEN = (
        "The whole host {0} was frozen, and continued later without a reboot.",
        "Check whether {0} was paused, migrated or snapshotted, or had no disk or CPU time.")
    NETWORK = (
        "{0} kept running, but the network had cut it off from other hosts.",
        "Check the links and firewalls between {0} and the other members.")
    ETCD = (
        "{0} could not renew its leader lock, because it got no answer from etcd in time.",
        "Check the network to etcd's hosts, their disks and their load.")

    # These say as much as is certain, where the evidence fits several of the above.
    UNREACHABLE = (
        "{0} became unreachable; whether its host or its network failed is unknown.", ASK_AGAIN)
    STOPPED = "PostgreSQL on {0} was shut down cleanly; what stopped it is unknown.", ASK_AGAIN
    UNRESPONSIVE = "{0} stopped responding until its lock expired; why is unknown.", ASK_AGAIN
    STALLED = (
        "Patroni on {0} was frozen until it lost the lock; whether its host was, too, is unknown.",
        "Check {0} for swapping, a stalled disk and a pause of the machine.")
    UNKNOWN = (
        "The cause is unknown: the journals that could be read do not show it.",
        "Read the hosts' logs for that time: `pgha logs HOST`.")
    # fmt: on

    def __init__(self, sentence: str, advice: str) -> None:
        self.sentence, self.advice = sentence, advice


REQUESTED = (Cause.SWITCHOVER, Cause.FORCED, Cause.RESTORE, Cause.SITE)
OF_HANG = {
    hangs.Cause.DISK_HANGS.value: Cause.DISK_HUNG,
    hangs.Cause.DISK_FAILS.value: Cause.DISK_FAILED,
    hangs.Cause.DISK_FULL.value: Cause.NO_SPACE,
    hangs.Cause.POSTMASTER_HANGS.value: Cause.POSTGRES_HUNG,
    hangs.Cause.COMMIT_HANGS.value: Cause.POSTGRES_HUNG,
    hangs.Cause.SHUTDOWN_HANGS.value: Cause.SHUTDOWN_HUNG,
}


def cause_of(incident: Incident) -> Cause:
    """Return the cause of an incident."""
    roles = incident.find(
        Kind.STANDBY_SITE, Kind.HEARTBEAT, Kind.FOLLOWING, until=incident.elected - NOTICE_SECONDS
    )
    if roles and roles[-1].kind is Kind.STANDBY_SITE:
        return Cause.SITE if incident.new else Cause.UNKNOWN
    if incident.find(Kind.RESTORE, since=incident.followed):
        return Cause.RESTORE
    if not incident.old:
        return Cause.UNKNOWN
    if cause := _of_hang(incident):
        return cause
    heartbeat = incident.heartbeat
    if heartbeat is None:
        return _seen_by_others(incident)
    # What the old primary logs after a boot, or after a freeze of Patroni, is a consequence.
    later = [e for e in incident.events if e.host == incident.old and e.at > heartbeat]
    boot = next((event.at for event in later if event.kind in BOOTS), inf)
    woke = next((event.at for event in later if event.kind.source == "patroni"), inf)
    has_paused = woke - heartbeat > incident.quiet_seconds + NOTICE_SECONDS
    until = min(incident.elected, boot - 1, woke - 3 if has_paused else inf)
    return _logged(incident, heartbeat, until) or _of_silence(incident, heartbeat, until, boot)


def _of_hang(incident: Incident) -> Cause | None:
    """Return why the lock was taken from a primary whose Patroni may have run until the end."""
    old, since = incident.old, incident.followed - NOTICE_SECONDS
    if incident.find(Kind.FORCED, about=old, since=since):
        return Cause.FORCED
    reports = incident.find(Kind.HANGS, about=old, until=incident.elected)
    is_replaced = incident.find(Kind.REPLACED, about=old, since=since)
    if not (reports and is_replaced):
        return None
    _, hang = reports[-1].values
    return OF_HANG.get(hang)


def _logged(incident: Incident, heartbeat: float, until: float) -> Cause | None:
    """Return the cause that the old primary has logged first after its last heartbeat."""
    old = incident.old
    # Patroni continues during the checkpoint that precedes its stop.
    before = incident.find(Kind.PATRONI_STOPS, Kind.PATRONI_STARTS, on=old, until=heartbeat)
    events = [event for event in before[-1:] if event.kind is Kind.PATRONI_STOPS]
    events += incident.find(
        Kind.PATRONI_STOPS, Kind.SWITCHOVER, Kind.GIVES_UP, Kind.NOT_RUNNING, Kind.NO_DATA,
        Kind.DEMOTED, Kind.NO_ETCD, on=old, since=heartbeat, until=until,
    )  # fmt: skip
    if not events:
        return None
    first = events[0]
    match first.kind:
        case Kind.PATRONI_STOPS:
            shutdown = incident.find(Kind.SHUTDOWN, on=old, since=first.at - 30, until=first.at + 1)
            return Cause.SHUTDOWN if shutdown else Cause.PATRONI_STOPPED
        case Kind.SWITCHOVER:
            return Cause.SWITCHOVER
        case Kind.NO_DATA:
            return Cause.DISK_FAILED
        case Kind.GIVES_UP | Kind.NOT_RUNNING:
            return _of_crash(incident, heartbeat, first.at)
    return _without_etcd(incident, heartbeat)


def _of_crash(incident: Incident, heartbeat: float, noticed: float) -> Cause:
    """Return why Patroni found PostgreSQL down. A loop that has begun can end after a crash."""

    def logged(*kinds: Kind, about: str | None = None, seconds: int = 2) -> bool:
        since = heartbeat - seconds
        return bool(incident.find(*kinds, on=incident.old, about=about, since=since, until=noticed))

    if logged(Kind.DISK_FULL, seconds=NOTICE_SECONDS):
        return Cause.DISK_FULL
    if logged(Kind.DISK_FAILS, seconds=NOTICE_SECONDS):
        return Cause.DISK_FAILED
    if logged(Kind.OUT_OF_MEMORY, about="postgres") or logged(Kind.UNIT_OUT_OF_MEMORY):
        return Cause.OUT_OF_MEMORY
    if logged(Kind.RESTARTING):
        return Cause.RESTART
    if logged(Kind.STOP_REQUEST, seconds=NOTICE_SECONDS):
        return Cause.POSTGRES_STOPPED
    return Cause.BOTH_CRASHED if logged(Kind.PATRONI_DIES) else Cause.CRASH


def _of_silence(incident: Incident, heartbeat: float, until: float, boot: float) -> Cause:
    """Return the cause if the old primary has logged none, from the gap in its journal."""
    old, votes, check = incident.old, incident.votes, incident.failed_check
    lost = min([until, *(vote.at - 1 for vote in votes)])  # the fault had happened by then
    alive = [event.at for event in incident.events if event.host == old and event.at >= heartbeat]
    start, end = next((a, b) for a, b in pairwise([*alive, inf]) if b > lost)
    if incident.find(Kind.PATRONI_DIES, on=old, since=heartbeat, until=lost) and not votes:
        return Cause.PATRONI_DIED
    # A journal also has a gap if its disk is full, or if a service logs too much.
    has_answered = check and check.at < lost and incident.failed_with("Layer7 wrong status")
    dropped = incident.find(Kind.DROPPED, on=old, since=heartbeat, until=incident.at + 30)
    if end == inf or has_answered or dropped:
        return _seen_by_others(incident)
    if end > boot - 2:
        # If Patroni hung, its kernel accepted connections until long after that.
        has_hung = incident.failed_with(*NO_RESPONSE)
        since = max(check.at, heartbeat) if check and has_hung else inf
        is_later = (votes[0].at if votes else start) > since + NOTICE_SECONDS
        return Cause.HUNG_AND_RESET if is_later else Cause.POWER
    if not votes:
        return _of_expiry(incident, heartbeat, lost, (start, end))
    # Replicas vote 3 s after the last packet, so a message shortly before `lost` follows the fault.
    if end - start > incident.quiet_seconds:
        return Cause.FROZEN if lost - start > 1 else Cause.UNREACHABLE
    return Cause.NETWORK if end < incident.at or lost - start < 1.5 else Cause.UNREACHABLE


def _of_expiry(
    incident: Incident, heartbeat: float, lost: float, gap: tuple[float, float]
) -> Cause:
    """Return why a host that was reachable did not renew its lock."""
    old, commit = incident.old, incident.last_commit or 0
    gap_start, gap_end = gap
    if incident.find(Kind.ETCD_TIMEOUT, on=old, since=lost - NOTICE_SECONDS, until=lost):
        return _without_etcd(incident, heartbeat)
    if incident.find(Kind.LOOP, Kind.HEARTBEAT, on=old, since=lost - NOTICE_SECONDS, until=lost):
        return Cause.UNKNOWN
    fenced = incident.find(Kind.FENCED, on=old, since=heartbeat, until=lost + 2)
    if fenced or max(gap_start, commit if commit < lost else 0) > heartbeat + NOTICE_SECONDS:
        return Cause.PATRONI_HUNG
    # If the old primary logged nothing during the election, its whole host was frozen.
    has_missed_it = incident.find(Kind.PASSED) and gap_end > incident.at + 1
    return Cause.FROZEN if has_missed_it else Cause.STALLED


def _without_etcd(incident: Incident, heartbeat: float) -> Cause:
    """Return whether the old primary had lost only etcd, or the other hosts, too."""
    hosts = {event.host for event in incident.events}
    if hosts == {incident.old} and incident.new not in ("", incident.old):
        return Cause.UNKNOWN
    affected = {event.host for event in incident.find(Kind.NO_ETCD, since=heartbeat)}
    is_alone = affected <= {incident.old} and incident.failed_with("Layer4 timeout")
    return Cause.NETWORK if incident.votes or is_alone else Cause.ETCD


def _seen_by_others(incident: Incident) -> Cause:
    """Return what is certain without the journal of the old primary."""
    since = incident.followed - NOTICE_SECONDS
    if incident.find(Kind.LOCK_TAKEN, about=incident.old, since=since):
        return Cause.UNREACHABLE
    # A primary ends replication in this way when it shuts down, and at the end of an old timeline.
    timelines = incident.find(Kind.NEXT_TIMELINE, since=since, until=incident.elected)
    if incident.find(Kind.WAL_ENDS, since=since, until=incident.elected) and not timelines:
        return Cause.STOPPED
    if incident.votes or incident.failed_with("Layer4 timeout"):
        return Cause.UNREACHABLE
    check = incident.failed_check
    if check and incident.failed_with(*NO_RESPONSE) and check.at < since:
        return Cause.UNKNOWN if incident.find(Kind.NO_ETCD, since=since) else Cause.UNRESPONSIVE
    return Cause.UNKNOWN
