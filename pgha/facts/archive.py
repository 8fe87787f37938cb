"""WAL archiving: end a segment, look for it in a repository, and read the archive backlog."""

import json
import shlex
from collections.abc import Sequence
from typing import Any, NamedTuple, TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.agents.common.wal import SEGMENT_BYTES
from pgha.facts import Fact
from pgha.model.postgres import session
from pgha.model.secrets import overlays

# Two statements, because only before the switch is the name of the ending segment known.
WRITE = "select pg_walfile_name(pg_logical_emit_message(true, 'pgha', 'check'))"
SWITCH = "select pg_switch_wal()"


class SwitchedWal(Fact[str | None]):
    """Write a message into the WAL and end its segment, if this host is the primary.

    Returns the segment's name, "" on a replica, or None if PostgreSQL does not answer.
    """

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return StringCommand(
            # A frozen server accepts connections but never answers.
            "cd / && { query() { timeout 15",
            # Does not wait for a synchronous standby, which may be missing.
            session.psql(psql, port, synchronous_commit="local"), '-c "$1" 2>/dev/null; };',
            'case "$(query "select pg_is_in_recovery()")" in'
            f" f) query {shlex.quote(WRITE)} && query {shlex.quote(SWITCH)} >/dev/null"
            " || echo unknown;; t) echo replica;; *) echo unknown;; esac; }",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> str | None:
        if output[-1] == "unknown":
            return None
        return "" if output[-1] == "replica" else output[-1]


# pgBackRest tries to connect four times, each time for up to this many seconds. With its default of
# 60, a health check would wait for minutes for each repository that is unreachable.
IO_TIMEOUT = "--io-timeout=5"


def past_option(repository: int, as_of: str, view: str, overlay: str = "") -> str:
    """Return the option that reads the view of a directory, or a bucket as of a time; or ""."""
    if view:
        return f"--repo{repository}-path={view}{overlays.folder(overlay)}"
    return f"--repo-target-time={as_of}" if as_of else ""


def later_options(repository: int, view: str, later: Sequence[str], prefix: str = "--") -> str:
    """Return PGHA_LATER: for each overlay, the options that read its WAL, joined by a comma."""
    words = []
    for overlay in later:
        path = f",{past_option(repository, '', view, overlay)}" if view else ""
        words.append(f"{prefix}config-include-path={overlay}{path}")
    return " ".join(words)


def config_option(config: str) -> str:
    """Return the option for a configuration file or an overlay, and a blank; or ""."""
    name = "config-include-path" if config.endswith(overlays.SUFFIX) else "config"
    return f"--{name}={shlex.quote(config)} " if config else ""


def pgbackrest(repository: int = 1, config: str = "", past: str = "") -> str:
    """Return a pgBackRest command line for one repository, to be followed by the stanza's name.

    + past: from `past_option`
    """
    option = config_option(config)
    option += f"{shlex.quote(past)} " if past else ""
    options = f"{option}--repo={repository} {IO_TIMEOUT} --log-level-console=off"
    return f"runuser -u postgres -- pgbackrest {options} --stanza"


class ArchivedSegment(Fact[str | None]):
    """Return the file of a WAL segment in a repository, such as "18-1/0000…-3c9b….zst", or None."""

    @override
    def command(self, stanza: str, segment: str, repository: int = 1) -> StringCommand:
        archive, name = shlex.quote(f"archive/{stanza}"), shlex.quote(segment)
        ls = f"{pgbackrest(repository)} {shlex.quote(stanza)} repo-ls"
        return StringCommand(
            f"cd / && for id in $({ls} {archive} | grep -E '^[0-9]+-[0-9]+$'); do"
            f" {ls} {archive}/$id/{shlex.quote(segment[:16])}"
            f" --filter '^'{name}'-[0-9a-f]{{40}}' | sed \"s|^|$id/|\"; done; echo end"
        )

    @override
    def process(self, output: list[str]) -> str | None:
        return next((line for line in output if line != "end"), None)


# Beyond this much waiting WAL, pgBackRest reports segments as archived and drops them.
LIMIT = "archive-push-queue-max"
CONFIGS = (
    "/etc/pgbackrest.conf /etc/pgbackrest/pgbackrest.conf /etc/pgbackrest/conf.d/*.conf"
    " /etc/pgha/pgbackrest-push-*.conf"
)
# pgBackRest keeps the error of its last attempt here: a line with its number, then the message, in
# which the line that names an error class says most.
ERROR = (
    "cat /var/spool/pgbackrest/archive/*/out/*.error /var/spool/pgbackrest/*/archive/*/out/*.error"
    " 2>/dev/null | awk '/^[0-9]+$/ { next } /Error[]:]/ || !text { text = $0 }"
    """ END { if (text) print "error " text }'"""
)
QUERY = """
SELECT json_build_object(
    'is_primary', NOT pg_is_in_recovery() OR current_setting('primary_slot_name') = 'pgha_site',
    'bytes', count(*) * pg_size_bytes(current_setting('wal_segment_size')),
    'seconds', coalesce(floor(extract(epoch FROM now() - min(modification))), 0),
    'failing', (SELECT coalesce(last_failed_wal, '') FROM pg_stat_archiver
        WHERE last_failed_time > coalesce(last_archived_time, '-infinity')),
    'command', current_setting('archive_command'))
FROM pg_ls_archive_statusdir() WHERE name ~ '^[0-9A-F]{24}[.]ready$'
"""


class ArchiveBacklog(TypedDict):
    """WAL on a database host that is not archived yet, and the age of its oldest segment.

    `bytes` is None if PostgreSQL does not answer. `failing` is a segment whose last attempt failed,
    and `error` is what pgBackRest reported. `limits` lists the places that set
    archive-push-queue-max. The leader of a site that follows archives like a primary.
    """

    is_primary: bool
    bytes: int | None
    seconds: int
    failing: str
    error: str
    limits: list[str]


class WalQueue(Fact[ArchiveBacklog | None]):
    """Return the archive backlog of a database host."""

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return StringCommand(
            f"cd / && grep -HsE '^[[:space:]]*{LIMIT}[[:space:]]*=' {CONFIGS};"
            f" runuser -u postgres -- sh -c {shlex.quote(ERROR)};"
            # A frozen server accepts connections but never answers.
            " timeout 15", session.psql(psql, port),
            f"-c {shlex.quote(' '.join(QUERY.split()))} 2>/dev/null || echo null",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> ArchiveBacklog:
        *matches, last = output
        errors = [line[6:] for line in matches if line.startswith("error ")]
        limits = [line.partition(":")[0] for line in matches if line.startswith("/")]
        answer: dict[str, Any] = json.loads(last) or {}
        if LIMIT in answer.get("command", ""):
            limits.append("archive_command")
        return ArchiveBacklog(
            is_primary=answer.get("is_primary", False),
            bytes=answer.get("bytes"),
            seconds=answer.get("seconds", 0),
            failing=answer.get("failing") or "",
            error=errors[0] if errors else "",
            limits=limits,
        )


WAL_METRICS = r"""runuser -u postgres -- sh -c 'cd "$0" && df -Pk . | tail -n 1 &&
    find archive_status -name "????????????????????????.ready" -printf "%T@\n"' {} 2>/dev/null |
    awk -v now="$(date +%s)" 'NR == 1 {{ free = $4 * 1024; next }}
        now - $1 > age {{ age = now - $1 }}
        END {{ if (NR) printf "pgha_wal_free_bytes %.0f\npgha_archive_backlog_bytes %.0f\n" \
            "pgha_archive_backlog_seconds %.0f\n", free, (NR - 1) * {}, age }}'"""


class WalRoom(NamedTuple):
    """The bytes that are free for WAL, those that wait to be archived, and how long they have."""

    free: int
    waiting: int
    seconds: int

    @property
    def hours_left(self) -> float:
        return self.free / self.waiting * self.seconds / 3600


class WalDisk(Fact[WalRoom | None]):
    """Return the backlog without a session, so also on a full disk. The command prints metrics."""

    @override
    def command(self, data_dir: str) -> str:
        return WAL_METRICS.format(shlex.quote(f"{data_dir}/pg_wal"), SEGMENT_BYTES)

    @override
    def process(self, output: list[str]) -> WalRoom:
        return WalRoom(*(int(line.split()[1]) for line in output))
