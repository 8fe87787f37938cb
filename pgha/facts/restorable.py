"""What a repository has to restore from: complete backups and the WAL archive."""

import json
import re
import shlex
from typing import Any, TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.agents.common.wal import parse_lsn
from pgha.facts.archive import pgbackrest
from pgha.facts.pgbackrest import AS_TEXT, NO_BACKUP, NO_STANZA, OK, PgbackrestFact
from pgha.model.procedures.restore.pitr import Archive, Backup

HISTORY = re.compile(r"history ([0-9A-F]{8})\.history")
FILE_MISSING, NOT_DECRYPTED = "55", "95"  # exit statuses of pgBackRest
SEGMENT = re.compile(r"[0-9A-F]{24}")


class Restorable(TypedDict):
    """The complete backups of one database in one repository.

    - stanza: whether the repository has the stanza, and so accepts WAL and backups
    - system: the database system identifier, or "" if the repository does not know one
    - database, version: its number, which each major upgrade increases, and PostgreSQL's version
    - now: the time on the host, in seconds since the epoch
    """

    stanza: bool
    system: str
    systems: list[str]
    database: int
    version: int
    backups: list[Backup]
    now: float


class RestorableBackups(PgbackrestFact[Restorable | None]):
    """Return the backups that can be restored, or None if the repository cannot be read.

    + repository: the number that pgBackRest's options have for it
    + config: a configuration file instead of pgBackRest's default one
    + database: the number of an earlier database; 0 for the present one
    + past: the option that reads the repository as it was at an earlier time
    """

    database = 0

    @override
    def command(
        self, stanza: str, repository: int = 1, config: str = "", database: int = 0, past: str = ""
    ) -> StringCommand:
        self.database = database
        return StringCommand(
            f"{_backrest(stanza, repository, config, past)} date +%s;"
            f" {{ backrest --output=json info || echo null; }} | {AS_TEXT}"
        )

    @override
    def process(self, output: list[str]) -> Restorable | None:
        answer: list[dict[str, Any]] | None = json.loads("\n".join(output[1:]))
        if answer is None:
            return None
        stanza = answer[0] if answer else {}
        code = stanza["status"]["code"] if stanza else NO_STANZA[0]
        if code not in (OK, NO_BACKUP, *NO_STANZA):
            return None
        systems = {db["id"]: str(db.get("system-id", "")) for db in stanza.get("db", [])}
        versions = {db["id"]: int(db.get("version", 0)) for db in stanza.get("db", [])}
        database = self.database or max(systems, default=0)
        return Restorable(
            stanza=code in (OK, NO_BACKUP),
            system=systems.get(database, ""),
            systems=[*systems.values()],
            database=database,
            version=versions.get(database, 0),
            backups=[
                Backup(
                    label=backup["label"],
                    stop_time=backup["timestamp"]["stop"],
                    size=backup["info"]["size"],
                    timeline=int(backup["archive"]["stop"][:8], 16),
                    start_lsn=parse_lsn(backup["lsn"]["start"]),
                    stop_lsn=parse_lsn(backup["lsn"]["stop"]),
                )
                for backup in stanza.get("backup", [])
                if backup["database"]["id"] == database and not backup.get("error")
            ],
            now=float(output[0]),
        )


class BackupTablespaces(PgbackrestFact[dict[str, list[str]] | None]):
    """Return the tablespaces of each backup by label, such as "far at /srv/far".

    A backup that cannot be read is left out.
    """

    @override
    def command(
        self, stanza: str, labels: list[str], repository: int = 1, config: str = "", past: str = ""
    ) -> StringCommand:
        return StringCommand(
            f"{_backrest(stanza, repository, config, past)} for label in {shlex.join(labels)}; do"
            ' backrest --output=json --set="$label" info || echo null; echo; done'
        )

    @override
    def process(self, output: list[str]) -> dict[str, list[str]]:
        # For a backup that it cannot read, pgBackRest lists no backup and reports success.
        answers = [json.loads(line) for line in output if line]
        return {
            backup["label"]: [
                f"{space['name']} at {space['destination']}" for space in backup["tablespace"] or []
            ]
            for answer in answers
            for backup in (answer[0]["backup"] if answer else [])
        }


class ArchiveListing(PgbackrestFact[Archive | None]):
    """Return the WAL archive of the present database, or None if it cannot be read.

    + histories: also read the content of the history files, each with a call of pgBackRest
    + database: the number of an earlier database, whose archive is read instead
    + as_of: a time for the versions in a bucket, if `past` names another path
    """

    @override
    def command(
        self, stanza: str, histories: bool = True, repository: int = 1, config: str = "",
        database: int = 0, past: str = "", as_of: str = "",
    ) -> StringCommand:  # fmt: skip
        archive = shlex.quote(f"archive/{stanza}")
        ls = f"backrest --repo-target-time={shlex.quote(as_of)}" if as_of else "backrest"
        read = f' backrest repo-get "$path/$name" | {AS_TEXT};' if histories else ""
        # There is one archive per major version or system identifier, such as 17-1 and 18-2. The
        # last one is in use.
        return StringCommand(
            f"{_backrest(stanza, repository, config, past)}"
            f" if ids=$({ls} repo-ls {archive}) &&"
            f" id=$(echo \"$ids\" | grep -E '^[0-9]+-{database or '[0-9]+'}$'"
            " | sort -t- -k2n | tail -n1) &&"
            f' path={archive}/$id && names=$({ls} repo-ls --recurse "$path"); then'
            ' echo "$path"; echo "$names"'
            " | sed -nE 's|^.*/([0-9A-F]{24})-[0-9a-f]{40}.*$|\\1|p' | sort -u;"
            " for name in $(echo \"$names\" | grep -E '^[0-9A-F]{8}[.]history$'); do"
            f' echo "history $name";{read} done; echo end; else echo unknown; fi'
        )

    @override
    def process(self, output: list[str]) -> Archive | None:
        if output[-1] != "end":
            return None
        segments, histories, timeline = set[str](), dict[int, str](), 0
        for line in output[1:-1]:
            if match := HISTORY.fullmatch(line):
                timeline = int(match[1], 16)
                histories[timeline] = ""
            elif SEGMENT.fullmatch(line):
                segments.add(line)
            elif timeline:
                histories[timeline] += f"{line}\n"
        return Archive(frozenset(segments), histories, path=output[0])


class ArchiveTime(PgbackrestFact[int | None]):
    """Return when a segment was archived, in seconds since the epoch; None if that is unknown.

    + archive: the path of an `Archive`
    """

    @override
    def command(
        self, stanza: str, archive: str, segment: str, repository: int = 1, config: str = "",
        past: str = "",
    ) -> StringCommand:  # fmt: skip
        words = shlex.join([f"--filter=^{segment}-", f"{archive}/{segment[:16]}"])
        return StringCommand(
            f"{_backrest(stanza, repository, config, past)}"
            f" backrest --output=json repo-ls {words} || echo '{{}}'"
        )

    @override
    def process(self, output: list[str]) -> int | None:
        return max(map(int, re.findall(r'"time":(\d+)', "".join(output))), default=None)


class CatalogLabels(PgbackrestFact[list[str] | None]):
    """Return the labels of the backups of all databases in a repository; None if unreadable."""

    @override
    def command(self, stanza: str, repository: int, config: str = "") -> StringCommand:
        return StringCommand(
            f"{_backrest(stanza, repository, config, '')}"
            f" {{ backrest --output=json info || echo '[]'; }} | {AS_TEXT}"
        )

    @override
    def process(self, output: list[str]) -> list[str] | None:
        for stanza in json.loads("\n".join(output)):
            if stanza["status"]["code"] in (OK, NO_BACKUP, *NO_STANZA):
                return [backup["label"] for backup in stanza["backup"]]
        return None


class StanzaIsDamaged(PgbackrestFact[bool | None]):
    """Return whether both copies of archive.info or backup.info are missing or overwritten.

    A repository that does not answer is not damaged.
    """

    @override
    def command(self, stanza: str, repository: int) -> StringCommand:
        return StringCommand(
            f"{_backrest(stanza, repository, '', '')} for kind in archive backup; do"
            " for copy in '' .copy; do"
            f" backrest repo-get $kind/{shlex.quote(stanza)}/$kind.info$copy"
            " >/dev/null; printf '%s ' $?; done; echo; done"
        )

    @override
    def process(self, output: list[str]) -> bool:
        return any({*line.split()} <= {FILE_MISSING, NOT_DECRYPTED} for line in output if line)


def _backrest(stanza: str, repository: int, config: str, past: str) -> str:
    """Return a shell function that runs pgBackRest without printing its errors."""
    call = f"{pgbackrest(repository, config, past)} {shlex.quote(stanza)}"
    return f'cd / && backrest() {{ {call} "$@" 2>/dev/null; }};'
