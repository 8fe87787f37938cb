"""Search the WAL archive for accidents, and print them. A host that takes backups does the work."""

import base64
import io
import json
import shlex
import shutil
import sys
import time
import zipfile
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import click

from pgha.agents import accidents as agent
from pgha.agents.accidents.__main__ import Request
from pgha.agents.accidents.detection import MIN_ROWS, MIN_SHARE, Accident
from pgha.agents.common import wal
from pgha.facts.catalog import CatalogRows, ControlFile, KeyedTables
from pgha.facts.each_database import EachDatabase
from pgha.facts.patroni import PatroniStatus
from pgha.facts.restorable import ArchiveTime
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.procedures import times
from pgha.model.procedures.restore import accidents, pitr
from pgha.model.procedures.restore.targets import Target
from pgha.model.safety import promotable
from pgha.model.text import count, printable, size
from pgha.operations import preflight, run, sessions
from pgha.operations.pgbackrest.repositories import RESTORE_TEST_CONFIG
from pgha.operations.procedures.restore import passphrases
from pgha.operations.procedures.restore.source import (
    BackupSource,
    archive_now,
    ignored,
    read_repository,
)
from pgha.operations.sessions.psql import Tools
from pgha.operations.util import programs
from pgha.operations.util.reading import read
from pgha.operations.util.screen import step, tell

# The first line of stdin is the agent as a zip file. The rest is its request.
START = """
for python in python3 python3.12 ''; do
    [ -n "$python" ] || { echo 'Python 3.10 is missing; `pgha deploy` installs it' >&2; exit 1; }
    "$python" -c 'import concurrent, sys; sys.exit(sys.version_info < (3, 10))' 2>&- && break
done
folder=$(mktemp -d "$PWD/accidents.XXXXXX") && trap 'rm -rf "$folder"' EXIT && cd "$folder" &&
read -r code && printf %s "$code" | base64 -d >agent.zip &&
PYTHONPATH=agent.zip $python -m agents.accidents
"""
# The lines of the output that are not accidents. All lines together fit on one screen.
OTHER_LINES = 17
BEGIN = " (the start of the archived WAL)"


@dataclass(frozen=True)
class Question:
    """Which accidents to list. Times are in seconds since the epoch.

    + program: how this user calls pgha for this cluster
    + options: those that select the repository, for the command that undoes an accident
    """

    since: float
    until: float
    tables: Sequence[str]
    database: str | None
    program: str
    options: str = ""


def show(cluster: Cluster, source: BackupSource, question: Question, is_json: bool) -> None:
    node = sessions.member(source.host)
    # The catalog comes first: each change that it contains has to be in the WAL, too.
    catalog, notes = _from_replica(CatalogRows), archive_now(node, source)
    if not catalog:
        notes.append("no member answers, so some tables have only the number of their file")
    backups, archive = read_repository(source, Target("latest"))
    history = pitr.timeline_history(archive, archive.timeline)
    if not (segments := pitr.segments_of(archive, history)):
        raise ClusterError("the repository has no WAL", "Run `pgha check` to see why.")
    if catalog and archive.chosen not in (0, archive.in_use or archive.newest_timeline):
        catalog = []
        notes.append("on this timeline, some tables have only the number of their file")
    notes += passphrases.not_searched(source, backups, question.since)
    period = _period(source, archive, segments, question)
    request = Request(
        pgbackrest=[
            "env", *source.variables, "nice", "pgbackrest", f"--config={RESTORE_TEST_CONFIG}",
            f"--stanza={cluster.stanza}", f"--repo={source.number}",
        ],
        archive=f"archive/{cluster.stanza}/{backups['version']}-{backups['database']}",
        pg_waldump=f"{node.platform.postgresql_bin}/pg_waldump",
        pg_control=_control_file(backups["system"]),
        version=backups["version"], segments=segments,
        since=question.since, until=question.until, catalog=catalog,
    )  # fmt: skip
    result = _search(node, request)
    notes += [*result["notes"], *ignored(archive)]
    if result["gaps"]:
        name, reason = next(iter(result["gaps"].items()))
        gaps = count(len(result["gaps"]), "WAL segment")
        notes.append(f"could not search {gaps}, first {name}: {reason}")
    for note in notes:
        tell(f"Warning: {note}.")
    if is_json:
        listed = [accidents.document(each, history) for each in _select(result, question)]
        click.echo(json.dumps({"accidents": listed, "period": period, "warnings": notes}, indent=2))
    else:
        _print(_select(result, question), history, question, period)


def _period(
    source: BackupSource, archive: pitr.Archive, segments: Sequence[str], asked: Question
) -> str:
    """Return the part of the requested period that the archive covers, in words."""

    def archived(segment: str) -> int | None:
        return source.read(ArchiveTime, archive=archive.path, segment=segment)

    period, until = f"since {times.local(asked.since)}", ""
    if (begin := archived(segments[0])) is None:
        period = f"since segment {segments[0]}{BEGIN}"
    elif begin > asked.since:
        period = f"since {times.local(begin)}{BEGIN}"
    if asked.until < time.time():
        until = f" and until {times.local(asked.until)}"
    # The WAL of the running cluster has just been archived. Any other has ended earlier.
    is_over = source.as_of or source.is_former or source.timeline
    if is_over and (end := archived(segments[-1])) and end < asked.until:
        until = f" and until {times.local(end)} (the end of the archived WAL)"
    return period + until


def _select(result: dict[str, Any], question: Question) -> list[Accident]:
    found = (each for each in result["accidents"] if not accidents.is_own(each))
    return [each for each in found if accidents.concerns(each, question.tables, question.database)]


def _from_replica(fact: type[EachDatabase[list[Any]]]) -> list[list[Any]]:
    """Return rows of the catalogs. Only without a replica, this reads the primary's."""
    cluster, survey = run.cluster(), preflight.survey()
    first = next((name for name, node in survey.nodes.items() if node.is_postgres), None)
    members = read(PatroniStatus, first, urls=cluster.rest_urls) if first else None
    for member in sorted(promotable(members or []), key=lambda member: member.is_leader):
        node = survey.nodes.get(member.name) if member.is_healthy else None
        if node and (rows := read(fact, node.name, **node.server)):
            return rows
    return []


def _control_file(system: str) -> str:
    """Return pg_control of a member with a system identifier, which is its first field."""
    for node in (node for node in preflight.survey().nodes.values() if node.is_postgres):
        content = read(ControlFile, node.name, data_dir=node.cluster.postgresql.data_dir) or ""
        if str(int.from_bytes(base64.b64decode(content)[:8], "little")) == system:
            return content
    raise ClusterError(
        "cannot search the archive: no host that answers has a data directory of its database",
        "Start a database host. If all data is lost, run `pgha restore latest` first.",
    )


def _search(node: Node, request: Request) -> dict[str, Any]:
    """Run the agent on a host, show its progress, and return its result."""
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w", zipfile.ZIP_DEFLATED) as package:
        for file in programs.modules(agent, "."):
            package.writestr(file.path.removeprefix("./"), file.content)
    script = f"cd {shlex.quote(node.cluster.pgbackrest.restore_test_path)} || exit; {START}"
    stdin = f"{base64.b64encode(code.getvalue()).decode()}\n{json.dumps(request)}"
    message: dict[str, Any] = {}
    with step("search the WAL") as line:
        for text in Tools(node.name, "").stream(script, stdin, by_line=True):
            message = json.loads(text)
            if "done" in message:
                done, total = (size(message[key] * wal.SEGMENT_BYTES) for key in ("done", "total"))
                line.detail = f"{done} of {total}"
    return message


def _print(
    listed: list[Accident], history: Sequence[pitr.HistoryEntry], asked: Question, period: str
) -> None:
    if not listed:
        hint = "" if BEGIN in period else " To look further back, add an option such as --since 7d."
        click.echo(
            f"\nNo accident {period}.{hint}\n"
            f"A DELETE or UPDATE counts from {MIN_ROWS} rows and {MIN_SHARE:.0%} of its table."
        )
        return
    lines = accidents.lines(listed, history)
    room = max(10, shutil.get_terminal_size().lines - OTHER_LINES)
    if sys.stdout.isatty() and lines[room + 1 :]:
        older = count(len(lines) - room, "older line")
        lines[room:] = [f"  and {older}: name a table, add --until, or add `| less`"]
    newest = [each for each in listed if each["stop"] == listed[0]["stop"]]
    click.echo("\n".join(["", f"{count(len(listed), 'accident')} {period}", *lines]))
    undo = accidents.undo(newest, history, lambda: _from_replica(KeyedTables))
    look = ["psql", "--before", accidents.id_of(newest[0], history), newest[0]["database"]]
    for purpose, words in (("see the data before", printable(shlex.join(look))), ("undo", undo)):
        click.echo(f"\nTo {purpose} the newest one:")
        click.echo(f"  {asked.program} {words} {asked.options}".rstrip())
