"""The main program of each task, and what it prints when it fails."""

from dataclasses import dataclass, field, replace

NO_ROUTE = "no route to host"
STAMP = "2026-03-01 12:00:00.000"


@dataclass(frozen=True)
class Program:
    """A program that fails.

    + pattern: finds its command; "fact NAME" finds a read
    + cause: what the user has to see
    + output, journal: what it prints, and what the service that it controls logs
    + status: its own exit status
    + is_service: its command only starts a unit, which fails later
    + stops: the member that does not run afterwards
    + line: replaces the command of matrix.py
    """

    pattern: str
    cause: str
    output: list[str]
    journal: list[str] = field(default_factory=list)
    status: int = 1
    is_service: bool = False
    stops: str = ""
    line: str = ""


def _prints(pattern: str, error: str, status: int = 1) -> Program:
    return Program(pattern, error, [error], status=status)


def _pgbackrest(pattern: str, is_service: bool = True) -> Program:
    """Return a program whose error is between many other lines."""
    cause = "unable to open file '/data/pgbackrest/backup.info' for read: [13] Permission denied"
    progress = [f"{STAMP} P00   INFO: step {number}" for number in range(15)]
    error = [f"{STAMP} P00  ERROR: [041]: {cause}", f"{' ' * 36}HINT: is the owner correct?"]
    end = [f"{STAMP} P00   INFO: command end: aborted with exception [041]"]
    if not is_service:
        end += [
            "backup.service: Main process exited, code=exited, status=41/n/a",
            "backup.service: Failed with result 'exit-code'.",
            "Failed to start backup.service - pgBackRest backup.",
            "Job for backup.service failed because the control process exited with error code.",
            'See "systemctl status backup.service" and "journalctl -xeu backup.service".',
        ]
    return Program(pattern, cause, [*progress, *error, *end], is_service=is_service)


def _patroni(pattern: str, output: str, status: int = 0, stops: str = "node3") -> Program:
    """Return a request to Patroni, after which PostgreSQL does not start."""
    cause = 'invalid value for parameter "work_mem": "much"'
    journal = [
        f"{STAMP} UTC [7] LOG:  {cause}",
        f'{STAMP} UTC [7] FATAL:  configuration file "postgresql.conf" contains errors',
    ]
    lines = [*TABLE, output] if not status else [output]
    return Program(pattern, cause, lines, journal, status, stops=stops)


TABLE = ["+ Cluster: pgha --+", "| Member | Role   |", "+--------+--------+"]
JOB = "Job for patroni.service failed because the control process exited with error code."
FULL = "No space left on device"
NO_SERVER = 'psql: error: connection to server on socket "/run/postgresql/.s.PGSQL.5432" failed'
APT = _prints(r"apt.* install", "E: Unable to locate package patroni", 100)
COPY = _pgbackrest("pgha-restore-test")
IMPORT = _prints("psql", NO_SERVER.replace("psql: error: ", ""), 2)
KEY = _prints("next/tls.key /etc/pgha/postgres", f"mv: cannot move 'tls.key': {FULL}")
READ = _prints("fact Unfinished", "sh: 1: Cannot fork")
PG_UPGRADE = Program(
    "systemctl start pgha-upgrade|pgha-test-upgrade; ", "public.handlers.handler",
    [*(f"Checking for step {number}   ok" for number in range(20)), "Failure, exiting",
     "In database: app", "  public.handlers.handler"],
    is_service=True,
)  # fmt: skip
PROGRAMS = {
    "status": READ,
    "check": _prints("fact HostIdentity", "sh: 1: Cannot fork"),
    "drift": READ,
    "logs": _prints("journalctl", "Failed to open the journal: Input/output error"),
    "why": _prints(r"sudo sh$", "sudo: unable to execute /usr/bin/sh: Input/output error"),
    "history": _prints(r"sudo sh$", "sudo: unable to execute /usr/bin/sh: Input/output error"),
    "positions": _prints("pgha-early-failover position", "sh: 1: Cannot fork"),
    "top": _prints("psql", NO_SERVER, 2),
    "psql": _prints("eval .*/pgha-pipe-", NO_SERVER, 2),
    "patronictl": _prints("patronictl", "Error: Can not find suitable configuration of DCS"),
    "pgbackrest": _prints("pgbackrest --stanza", "ERROR: [055]: unable to load info file", 55),
    "export-monitoring": _prints("fact HostIdentity", "sh: 1: Cannot fork"),
    "deploy": APT,
    "rotate passwords": _prints("psql.*ON_ERROR_STOP", f"ERROR:  could not extend file: {FULL}"),
    "rotate passphrase": _prints("pgha-switch-passphrase", f"install: error writing: {FULL}"),
    "rotate certificates": KEY,
    "rotate ca": KEY,
    "switchover": _prints("curl.*--config -", "curl: (28) Operation timed out", 0),
    "switchover --force": _prints("put --lease", "Error: context deadline exceeded"),
    "failover": _patroni("failover --force", "Failover failed, details: 503"),
    "restart": _patroni("patronictl restart", "Failed: restart for member node3, status code=503"),
    "reconnect": Program("RECONNECT", "out of memory", [], ["[7] FATAL: out of memory"]),
    "reinit": _patroni("patronictl reinit", "Reinitialize is completed on: node3"),
    "reboot": _prints("systemctl reboot", "Failed to connect to bus: Connection refused"),
    "drill": _prints("pkill", "bash: fork: Cannot allocate memory"),
    "site switch": _prints("pgha-site request", "could not write to etcd: timed out"),
    "site promote": _prints("pgha-site promote", "could not write to etcd: timed out"),
    "backup": _pgbackrest("systemctl start pgbackrest-backup", is_service=False),
    "test-backup": _pgbackrest("pgha-check@restore-test"),
    "restore-table": _pgbackrest("--unit.pgha-restore-table"),
    "restore-table --load": _pgbackrest("--unit.pgha-load-tables"),
    "restore-table --put-back": IMPORT,
    "accidents": _prints("agents.accidents", f"OSError: [Errno 28] {FULL}"),
    "psql --at": replace(COPY, line="psql --at latest app"),
    "try": COPY,
    "restore": _pgbackrest("start --no-block pgha-restore@recover"),
    "restore --undo": _pgbackrest("start --no-block pgha-restore@promote"),
    "clone": _pgbackrest("start --no-block pgha-restore@recover"),
    "quarantine": _prints("usermod", "usermod: cannot lock /etc/passwd; try again later."),
    "upgrade": _patroni("^systemctl restart patroni", JOB, 1, "node1"),
    "upgrade --test": PG_UPGRADE,
    "upgrade --major": PG_UPGRADE,
    "upgrade --keep": _patroni("systemctl enable --now patroni", JOB, 1),
    "upgrade --undo": _prints("pgdata.discarded", "mv: cannot move '/data/pgdata': Device busy"),
    **dict.fromkeys((f"import{step}" for step in (
        "", " --status", " --switch", " --back", " --finish", " --cancel")), IMPORT),
    "adopt": _prints("pgha-adopt/run set-aside", f"cp: error writing 'postgresql.conf': {FULL}"),
    "adopt --undo": _prints("pgha-adopt/run start", "pg_ctl: could not start server"),
    "remove": _prints("systemctl disable --now pgha-claim", "Failed to disable unit: timed out"),
    "destroy": _prints("rmdir /data/pgdata ", "find: cannot delete 'base': Read-only file system"),
}  # fmt: skip
# These use no host. By task: a file that is in the way, and the cause.
LOCAL = {
    "live": ("", "this cluster has no monitoring"),
    "password": ("secrets.yml", "secrets.yml"),
    "client-certificate": ("app.key", "could not create app.key: File exists"),
}
