"""The lines of a journal that tell the story of a failover.

An event keeps only what its pattern matches, and no pattern accepts free text. So no statement and
no password from a log can reach a report.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum
from functools import cache

NAME = r"([\w.@/-]+)"
HOLDS_LOCK, FOLLOWS = "leader with the lock", "a secondary, and following a"
# By source: its identifier in the journal, and what precedes a message. The lines that continue a
# statement begin with a blank, and those of a session have role@database in their prefix.
SOURCES = {
    "patroni": ("patroni", r"(?:[\d-]+ [\d:,]+ )?[A-Z]+: (?:PAUSE: )?"),
    "postgres": ("patroni", r"(?!\s)(?:(?!:  )[^@])*(?:LOG|FATAL):  (?:\w{5}: )?"),
    "session": ("patroni", r"(?!\s)(?:(?!:  ).)*?"),
    "gate": ("pgha-early-failover", ""),
    "rewind": ("pgha-rewind", ""),
    "unfreeze": ("pgha-unfreeze", ""),
    "etcd": ("etcd", ".*?"),
    "haproxy": ("haproxy", ""),
    "systemd": ("systemd", ""),
    "journal": ("systemd-journald", ""),
    "kernel": ("kernel", ".*?"),
}
# Before version 252, systemd names a unit by its description.
PATRONI = "(?:patroni.service|Runners to orchestrate)"


class Kind(Enum):
    """A message: its source, its pattern, and its words in a timeline ("" leaves it out)."""

    # fmt: off
    # The reader adds these: for each second with any message, and if it has run out of time.
    ALIVE = "journal", "pgha-alive", ""
    CUT_OFF = "journal", "pgha-cut-off", ""

    BOOT = "journal", r"Runtime [Jj]ournal", "the host starts"
    DROPPED = "journal", r"Suppressed \d+ messages from patroni", "the journal drops messages"
    KERNEL_BOOT = "kernel", r"Linux version \d", "the kernel starts"
    SHUTDOWN = "systemd", "Stopped target (?:multi-user|Multi-User)", "the host shuts down"
    OUT_OF_MEMORY = (
        "kernel", r"[Oo]ut of memory: Kill(?:ed)? process \d+ \(([\w.-]+)\)",
        "the kernel kills {}: out of memory")
    UNIT_OUT_OF_MEMORY = (
        "systemd", "patroni.service: (?:A process of this unit has been killed by the|The kernel)"
        " OOM killer", "the kernel kills a process of PostgreSQL or Patroni: out of memory")
    DISK_ERROR = "kernel", r"I/O error,? (?:on )?dev ([\w-]+)", "the disk {} has an I/O error"
    BLOCKED_TASK = (
        "kernel", r"task ([\w./-]+):\d+ blocked for more than", "{} hangs in the kernel")
    LOCKUP = "kernel", "soft lockup - CPU", "a CPU is stuck"
    LINK_DOWN = "kernel", "Link is Down", "a network link goes down"

    PATRONI_STOPS = "systemd", f"Stopping {PATRONI}", "systemd stops Patroni"
    PATRONI_STARTS = "systemd", f"Started {PATRONI}", "Patroni starts"
    PATRONI_DIES = (
        "systemd", r"patroni.service: Main process exited, code=(\w+), status=([\w/]+)",
        "Patroni ends: {}, status {}")
    RESTORE = (
        "systemd", r"Start\w+ (?:pgha-restore@promote|Restore of [\w.-]+: promote)",
        "a restore promotes its data")

    HEARTBEAT = "patroni", rf"no action\. I am \({NAME}\), the {HOLDS_LOCK}", ""
    FOLLOWING = "patroni", rf"no action\. I am \(\S+\), {FOLLOWS} leader \({NAME}\)", ""
    STANDBY_SITE = "patroni", r"no action\. I am \(\S+\), [a-z, ]+ standby leader", ""
    LOOP = "patroni", "Lock owner: ", ""
    RESTARTING = "patroni", "updated leader lock during restart$", "Patroni restarts PostgreSQL"
    FAILSAFE = (
        "patroni", "continue to run as a leader because failsafe",
        "the primary continues without etcd (failsafe mode)")
    SWITCHOVER = "patroni", r"Demoting self \(graceful\)", "Patroni steps down on request"
    NOT_RUNNING = "patroni", "Postgresql is not running", "Patroni finds PostgreSQL stopped"
    GIVES_UP = (
        "patroni", "(?:Primary crashed|Demoting self because [a-z ]+ is taking too long)",
        "Patroni gives up the primary, since PostgreSQL is down")
    NO_DATA = (
        "patroni", "released leader key voluntarily as data dir",
        "the data directory is empty or cannot be read")
    ETCD_TIMEOUT = "patroni", r"Request to server https://[\d.:]+ failed", "a request to etcd fails"
    NO_ETCD = "patroni", "Error communicating with DCS", "Patroni reaches no etcd"
    DEMOTED = (
        "patroni", r"Demoting self \(offline\)", "Patroni steps down: it cannot renew the lock")
    LOCK_LOST = (
        "patroni", r"Demoting self \(immediate-nolock\)", "Patroni steps down: the lock is lost")
    RELEASED = "patroni", "Leader key released", "Patroni releases the leader lock"
    REQUESTED = "patroni", "Cleaning up failover key after acquiring", ""
    ELECTED = "patroni", "promoted self to leader", "Patroni holds the leader lock now"
    PASSED = (
        "patroni", r"promotion allowed: (\S+ has all WAL of [\w.@/, -]+)", "the gate opens: {}")
    UNCHECKED = (
        "patroni", "promotion allowed: (commits have not waited for (?:replicas|a quorum)"
        "|a loss of commits was accepted|pgha-early-failover.service does not answer)",
        "the gate opens, but {}")
    REFUSED = (
        "patroni", r"promotion refused: ([\w.@/ -]+)", "the gate refuses the promotion: {}")
    ALONE = (
        "patroni", "Setting synchronous replication to 0 of", "commits do not wait for a replica")
    REWOUND = "patroni", "pg_rewind exit code=0", "pg_rewind has removed the WAL that diverged"
    DISCARDED = (
        "rewind", r"pg_rewind has discarded (\d+ commits, made from [\d :-]+ to [\d :-]+ UTC|an"
        r" unknown number of commits|1 commit, made at [\d :-]+ UTC)", "")
    REWIND_FAILS = "patroni", "Failed to rewind", "pg_rewind fails"

    DISK_FULL = (
        "session", "PANIC:  (?=could not .*: (No space left on device|Disk quota exceeded))",
        "PostgreSQL crashes: {}")
    DISK_FAILS = (
        "session", "PANIC:  (?=could not .*: (Input/output error|Read-only file system))",
        "PostgreSQL crashes: {}")
    PROCESS_DIES = (
        "postgres", r"[\w ]+ \(PID \d+\) was terminated by signal (\d+)",
        "a process of PostgreSQL ends by signal {}")
    STOP_REQUEST = "postgres", r"received (\w+) shutdown request", "PostgreSQL shuts down ({})"
    WAL_ENDS = "postgres", "replication terminated by primary server", ""
    NEXT_TIMELINE = "postgres", "(?:new target timeline is|restarted WAL streaming)", ""
    STREAM_BREAKS = "postgres", "could not receive data from WAL stream", "replication breaks off"
    STREAM_TIMEOUT = "postgres", "terminating walreceiver due to timeout", "replication times out"
    LAST_COMMIT = "postgres", r"last completed transaction was at log time ([\d :.+-]+)", ""
    PROMOTED = "postgres", r"selected new timeline ID: (\d+)", "PostgreSQL is promoted: timeline {}"
    WRITABLE = "postgres", "database system is ready to accept connections", ""
    CONFIRMS = (
        "session", f'LOG:  standby "{NAME}" is now a (?:candidate for quorum )?synchronous',
        "{} streams, and confirms commits")

    COMMITS_WAIT = "gate", "no replica confirms the waiting", "no replica confirms commits"
    VOTE = "gate", f"voted: {NAME} is unreachable", "{} is unreachable: votes for a failover"
    HANGS = "gate", rf"{NAME} cannot work: (its? [\w ]+)", "{} cannot work: {}"
    HANG_VOTE = "gate", f"voted: {NAME} hangs", "{} hangs: votes for a failover"
    REPLACED = (
        "gate", f"released the leader lock of {NAME}: it hangs", "releases the leader lock of {}")
    HANDED_OVER = "gate", f"passed the leader lock to {NAME}", "passes the leader lock to {}"
    FORCED = (
        "gate", f"moved the leader lock of {NAME} on request", "pgha moves the leader lock of {}")
    UNFROZEN = "unfreeze", r"(\w+) is frozen", "{} is frozen, and is restarted"
    LOCK_TAKEN = "gate", f"released the leader lock of {NAME}", "releases the leader lock of {}"
    FENCED = "gate", "stopped PostgreSQL: another member", "the gate stops the replaced primary"
    BLOCKED = "gate", r"no member is promoted: ([\w.@/ -]+)", "no member is promoted: {}"

    ETCD_LEADERLESS = "etcd", r"lost leader \w+ at term", "etcd has no leader"
    ETCD_LEADER = "etcd", "became leader at term", "this host becomes etcd's leader"
    ETCD_SLOW = "etcd", "(?:slow fdatasync|wal: sync duration of)", "etcd waits for its disk"
    ETCD_STOPS = "systemd", "(?:Stopping etcd|etcd.service: Main process exited)", "etcd stops"

    CHECK_FAILS = (
        "haproxy", rf"Server primary_now/{NAME} is DOWN, reason: ([\w ]+)",
        "the health check of {} fails: {}")
    SESSIONS_END = "haproxy", f"Server rw/{NAME} is DOWN", ""
    ROUTED = "haproxy", f"Server primary_now/{NAME} is UP", "HAProxy sends writes to {}"
    # fmt: on

    def __init__(self, source: str, pattern: str, words: str) -> None:
        self.source, self.pattern, self.words = source, pattern, words


@dataclass(frozen=True)
class Event:
    """A message.

    + at: in seconds since the epoch
    + values: the groups of its pattern
    + quote: all that the pattern has matched, to find the message in the journal
    """

    at: float
    host: str
    kind: Kind
    values: tuple[str, ...] = ()
    quote: str = ""

    @property
    def words(self) -> str:
        return self.kind.words.format(*self.values)


_LINE = re.compile(r"(\d+\.\d+) ([\w-]+)(?:\[\d+\])?: (.*)")


def parse(host: str, lines: Iterable[str], clock_ahead: float = 0.0) -> list[Event]:
    """Return the events in the output of `journalctl -o short-unix --no-hostname`."""
    events = []
    for line in filter(None, map(_LINE.match, lines)):
        time, identifier, message = line.groups()
        for kind, pattern in _patterns(identifier):
            if match := pattern.match(message):
                quote, *values = match.groups()
                events.append(Event(float(time) - clock_ahead, host, kind, (*values,), quote))
                break
    return events


@cache
def _patterns(identifier: str) -> list[tuple[Kind, re.Pattern[str]]]:
    patterns = []
    for kind in Kind:
        its_identifier, prefix = SOURCES[kind.source]
        if its_identifier == identifier:
            patterns.append((kind, re.compile(f"{prefix}({kind.pattern})")))
    return patterns
