"""pgBackRest on the repository host: its backups, its own check, and the scheduled checks."""

import json
import re
import shlex
from typing import Any, TypedDict, TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.agents.inspection.memory import report_path
from pgha.facts import Fact
from pgha.facts.archive import IO_TIMEOUT
from pgha.facts.as_owner import AS_OWNER

# Status codes of `pgbackrest info`. A repository that cannot be read has another one, such as 99.
OK, NO_BACKUP, NO_STANZA = 0, 2, (1, 3)
DAMAGED_CATALOG = re.compile(
    r"\[\w*(Format|Checksum|Crypto|FileMissing)Error\] unable to load info.*'"
)
# What pgBackRest decrypts of a damaged file is neither UTF-8 nor valid in JSON.
AS_TEXT = r"LC_ALL=C tr -cd '\t\n -~'"
INFO = f"pgbackrest {IO_TIMEOUT} --log-level-console=off --output=json"
# No other signal interrupts a read of a network file system that hangs.
LIMIT, KILLED = "timeout -s KILL", 137
T = TypeVar("T")


class PgbackrestFact(Fact[T]):
    """A fact that needs pgBackRest; without it, the value is None."""

    program = "pgbackrest"


class Backup(TypedDict):
    """A backup in one repository: `stopped` is in seconds since the epoch, `size` in bytes.

    `type` is full, diff or incr. pgBackRest keeps the WAL from `first_wal` on. `damage` means that
    pages had wrong checksums when the backup was taken.
    """

    repository: int
    label: str
    type: str
    stopped: int
    size: int
    first_wal: str
    damage: bool


class Repository(TypedDict):
    """All repositories of a stanza, with backups of the present database system only.

    `stanza` is true if it exists in every repository that could be read. `errors` has the others,
    by number, and `unreadable` is the first of these errors, or "". `version` is PostgreSQL's, such
    as "18". `backups` are sorted by age, oldest first.
    """

    stanza: bool
    errors: dict[int, str]
    unreadable: str
    version: str
    backups: list[Backup]


class PgbackrestInfo(PgbackrestFact[Repository | None]):
    """Return what the repositories hold of a stanza, or None if pgBackRest fails."""

    @override
    def command(self, stanza: str) -> StringCommand:
        return StringCommand(
            f"cd / && {{ runuser -u postgres -- {INFO} --stanza",
            QuoteString(stanza),
            f"info 2>/dev/null || echo null; }} | {AS_TEXT}",
        )

    @override
    def process(self, output: list[str]) -> Repository | None:
        answer: list[dict[str, Any]] | None = json.loads("\n".join(output))
        if answer is None:
            return None
        stanza: dict[str, Any] = answer[0] if answer else {"status": {"code": NO_STANZA[0]}}
        databases = sorted(stanza.get("db", []), key=lambda database: database["id"])
        # Each repository numbers its database systems; each stanza-upgrade adds one.
        newest = {database["repo-key"]: database["id"] for database in databases}
        # If the repositories differ, the stanza's own status says only that.
        states = {part["key"]: part["status"] for part in stanza.get("repo", [])}
        states = states or {1: stanza["status"]}
        errors = {
            number: _without_content(state["message"])
            for number, state in states.items()
            if state["code"] not in (OK, NO_BACKUP, *NO_STANZA)
        }
        return Repository(
            stanza=not any(state["code"] in NO_STANZA for state in states.values()),
            errors=errors,
            unreadable=next(iter(errors.values()), ""),
            version=databases[-1]["version"] if databases else "",
            backups=[
                Backup(
                    repository=backup["database"]["repo-key"],
                    label=backup["label"],
                    type=backup["type"],
                    stopped=backup["timestamp"]["stop"],
                    size=backup["info"]["size"],
                    first_wal=(backup.get("archive") or {}).get("start") or "",
                    damage=bool(backup.get("error")),
                )
                for backup in stanza.get("backup", [])
                if backup["database"]["id"] == newest[backup["database"]["repo-key"]]
            ],
        )


class RepositoryInfo(PgbackrestInfo):
    """Read only one repository. It counts as unreadable if it does not answer in time."""

    @override
    def command(self, stanza: str, repository: int = 1, seconds: int = 3) -> StringCommand:
        late = {"code": None, "message": f"the repository does not answer within {seconds} s"}
        answer = shlex.quote(json.dumps([{"status": late}]))
        info = f"{LIMIT} {seconds} {INFO} --repo={repository} --stanza={shlex.quote(stanza)} info"
        return StringCommand(
            f"cd / && {{ runuser -u postgres -- {info} || if [ $? = {KILLED} ];"
            f" then echo {answer}; else echo null; fi; }} 2>/dev/null | {AS_TEXT}"
        )


def _without_content(error: str) -> str:
    """Return an error without the lines that it quotes of a damaged catalog, which has keys."""
    return match[0] if (match := DAMAGED_CATALOG.match(error)) else error


INSPECT = "/usr/local/bin/pgha-inspect-backups"
Damage = dict[str, str]
"""What is wrong, by the label of a backup, newest first; or with the key `WHOLE`."""
WHOLE = "repository"


class RepositoryDamage(Fact[Damage | None]):
    """Return what pgha/agents/inspection finds, or None if it fails or is not installed.

    + seconds: the time limit, or 0 for none
    """

    @override
    def command(self, arguments: str, seconds: int = 0) -> StringCommand:
        return StringCommand(
            f"cd / && runuser -u postgres -- {LIMIT} {seconds} {INSPECT} {arguments} 2>/dev/null"
            f" || [ $? != {KILLED} ] || echo {WHOLE} 0 the inspection has not ended"
        )

    @override
    def process(self, output: list[str]) -> Damage:
        return _damage(output)


class LastInspection(Fact[tuple[float, Damage]]):
    """Return when this host has last inspected a repository, or 0, and what that has found."""

    @override
    def command(self, repository: int) -> StringCommand:
        path = report_path(repository)
        return StringCommand(f"cd / && runuser -u postgres -- cat {path} 2>/dev/null || echo 0")

    @override
    def process(self, output: list[str]) -> tuple[float, Damage]:
        return (float(output[0]) if re.fullmatch(r"\d+\.\d+", output[0]) else 0), _damage(output)


def _damage(report: list[str]) -> Damage:
    lines = (line.split(" ", 2) for line in reversed(report))
    return {words[0]: words[2] for words in lines if words[2:]}


METRIC = re.compile(
    r'pgha_check_(\w+)\{stanza="[^"]*",check="([\w-]+)"(?:,backup="([^"]+)")?\} (\d+)'
)


class ScheduledCheckResult(TypedDict):
    """The last run of a scheduled check: duration in seconds, times in seconds since the epoch.

    A restore test also has the label of its `backup`, and the commit time that it recovered to.
    """

    passed: bool
    seconds: int
    finished: int
    backup: str
    recovered_to: int


class ScheduledCheckResults(Fact[dict[str, ScheduledCheckResult] | None]):
    """Return the last result of each scheduled check that has run, by its name.

    + path: directory of the metrics files for node_exporter
    """

    @override
    def command(self, path: str) -> StringCommand:
        read = """'cd "$0" && cat pgha_check_*.prom'"""
        return StringCommand(
            f"{AS_OWNER}as_owner sh -c", read, QuoteString(f"{path}/"), "2>/dev/null; echo end"
        )

    @override
    def process(self, output: list[str]) -> dict[str, ScheduledCheckResult]:
        results: dict[str, ScheduledCheckResult] = {}
        for match in filter(None, map(METRIC.fullmatch, output)):
            metric, check, backup, value = match[1], match[2], match[3], int(match[4])
            result = results.setdefault(
                check,
                ScheduledCheckResult(
                    passed=False, seconds=0, finished=0, backup="", recovered_to=0
                ),
            )
            if metric == "success":
                result["passed"] = value == 1
            elif metric == "duration_seconds":
                result["seconds"] = value
            elif metric == "finished_timestamp_seconds":
                result["finished"] = value
            elif metric == "recovered_to_timestamp_seconds":
                result["backup"], result["recovered_to"] = backup or "", value
        return results
