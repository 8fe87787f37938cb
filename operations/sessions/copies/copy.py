"""A temporary copy of the cluster at an earlier time, on a host that takes backups."""

import re
import shlex
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from typing import Any

from pgha import PROJECT
from pgha.agents.restore.actions import READY
from pgha.agents.restore.copy import END_PREPARED
from pgha.facts import MARK, own_output
from pgha.model.cluster import SOCKET_DIR, Node
from pgha.model.errors import ClusterError
from pgha.model.postgres.session import GROUPS, conninfo, options
from pgha.model.procedures.restore.targets import Target
from pgha.model.procedures.upgrade.major import at_version
from pgha.model.systems.platforms import version_of
from pgha.model.text import size, some
from pgha.operations import sessions
from pgha.operations.pgbackrest.repositories import KEEP_RESERVE
from pgha.operations.pgbackrest.restore_test import RESTORE_TEST
from pgha.operations.procedures.restore.source import BackupSource
from pgha.operations.procedures.restore.tables import HINT, Recovery, recovery_to
from pgha.operations.sessions.psql import Session, SessionError, Tools
from pgha.operations.util.failures import ProgramError
from pgha.operations.util.screen import Line, step, tell

UNQUALIFIED = r'(function [^.(]+\(.*|(relation|type) "[^.]+"|operator) does not exist'


def sql(name: str) -> str:
    """Return the SQL in a file of templates/put_back."""
    return (PROJECT / "templates" / "put_back" / f"{name}.sql").read_text(encoding="utf-8")


@dataclass(frozen=True)
class Database:
    """A database of the primary or of the copy, for the superuser.

    + folder: has the socket
    """

    tools: Tools
    where: str
    folder: str
    port: int
    name: str

    @property
    def conninfo(self) -> str:
        values = {
            "host": self.folder, "port": str(self.port), "dbname": self.name,
            "options": options(version_of(self.tools.bin), *GROUPS),
        }  # fmt: skip
        return conninfo(values)

    @cached_property
    def session(self) -> Session:
        return Session(self.tools, self.where, self.conninfo)

    def other(self, name: str = "postgres") -> "Database":
        return replace(self, name=name)

    def command(self, program: str, *arguments: str) -> str:
        return self.tools.command(program, "-d", self.conninfo, *arguments)

    def output(self, script: str, stdin: str = "") -> Iterator[bytes]:
        return self.tools.stream(script, stdin)

    def send(self, query: str, receiver: Session, table: str, line: Line) -> None:
        """Copy the result of a query into a table of another session."""
        psql = self.command("psql", "-Xqv", "ON_ERROR_STOP=1")
        rows = self.output(psql, f"SET client_encoding = UTF8;\nCOPY ({query}) TO STDOUT")
        receiver.feed(chain([f"COPY {table} FROM STDIN;\n".encode()], rows, [b"\\.\n"]), line)

    def neighbors(self) -> list[str]:
        """Return the names of all databases on this server."""
        with closing(self.other().session) as session:
            query = "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2"
            return [row["datname"] for row in session.rows(f"{query} AND oid <> 1 ORDER BY 1")]


@contextmanager
def naming_search_path() -> Iterator[None]:
    """Explain an error about a name without a schema. Only the body of a function has those."""
    try:
        yield
    except SessionError as error:
        if not re.match(UNQUALIFIED, error.message):
            raise
        raise ClusterError(
            f"could not load the rows, so nothing was changed: {error.message}",
            "A function in a constraint, index or generated column uses this name without its"
            " schema. Run `ALTER FUNCTION name SET search_path = public`, with the schemas that it"
            " needs, and try again. If the function was dropped, create it with that clause.",
        ) from None


def on_primary(primary: Node, name: str) -> Database:
    tools = Tools(primary.name, primary.platform.postgresql_bin)
    return Database(tools, primary.name, SOCKET_DIR, primary.cluster.postgresql.port, name)


@contextmanager
def restored(
    source: BackupSource, target: Target, name: str, title: str = "restore a copy"
) -> Iterator[Database]:
    """Yield a database as it was. The host removes the copy when this block or process ends."""
    recovery = recovery_to(source, target)
    copy, process = start(sessions.member(source.host), recovery, "open", name)
    try:
        wait_until_ready(process, copy, recovery, title)
        with closing(copy.session):
            prepare(copy)
            yield copy
    finally:
        process.communicate()


def start(node: Node, recovery: Recovery, action: str, name: str) -> tuple[Database, Any]:
    """Start pgha-restore-test. The host removes the copy when the process's stdin is closed."""
    folder = node.cluster.pgbackrest.restore_test_path
    for note in recovery.notes:
        tell(f"Warning: {note}.")
    programs, variables = node.platform.postgresql_bin, [*recovery.variables]
    if recovery.earlier:
        programs = at_version(node, recovery.earlier[0]).platform.postgresql_bin
        variables += [f"PGHA_BIN={programs}", "PGHA_ARCHIVE={}-{}".format(*recovery.earlier)]
    words = ["env", "-u", "PGPORT", *variables, KEEP_RESERVE, folder, RESTORE_TEST, action]
    words += [recovery.settings, str(recovery.size), *recovery.backups]
    tools = Tools(node.name, programs, ignores_interrupts=action == "lend")
    copy = Database(tools, f"the copy on {node.name}", folder, 5432, name)
    return copy, tools.start(f"echo {MARK}; exec {shlex.join(words)} 3<&0 2>&1")


def wait_until_ready(process: Any, copy: Database, recovery: Recovery, title: str) -> None:
    lines, host = [], copy.tools.host
    with step(title) as line:
        line.detail = origin = f"from backup {recovery.backups[0]}"
        for text in (raw.decode(errors="replace").rstrip() for raw in process.stdout):
            if text == READY:
                line.detail = origin
                return
            match text.split():
                case ["progress", _, segments]:
                    total = max(int(segments), recovery.segments)
                    line.detail = f"WAL segment {segments} of about {total}"
                case ["progress", *used]:
                    line.detail = f"{size(sum(map(int, used)) << 10)} of {size(recovery.size)}"
                case _:
                    lines.append(text)
    if lines and "usage:" in lines[-1]:
        raise ClusterError(
            f"{host} has the scripts of an earlier version of pgha",
            "Run `pgha deploy --phases pgbackrest` first.",
        )
    output = own_output(lines) or process.stderr.read().decode(errors="replace").splitlines()
    raise ProgramError(f"could not restore a copy on {host}", output, HINT)


def prepare(copy: Database) -> None:
    """Require the database, and end its prepared transactions, which hold their locks."""
    if copy.name not in (databases := copy.neighbors()):
        raise ClusterError(
            f"there was no database {copy.name} at the target",
            f"These databases existed then: {some(databases, 20)}.",
        )
    copy.session.run(END_PREPARED)
