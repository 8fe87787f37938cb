"""A session in PostgreSQL that stays open: psql on a database host, fed over SSH."""

import json
import re
import shlex
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from signal import SIG_IGN, SIGINT, signal
from typing import IO, Any, cast

import gevent

from pgha.facts import MARK, USUAL
from pgha.model.errors import ClusterError
from pgha.model.postgres.session import GROUPS
from pgha.model.sql import literal
from pgha.model.text import size
from pgha.operations import sessions
from pgha.operations.util.failures import AGAIN
from pgha.operations.util.screen import Line

END = "pgha-end"
CHUNK_BYTES = 1 << 16
LOCK_TIMEOUT, DEADLOCK = "55P03", "40P01"  # SQLSTATE
# Other sessions wait behind a lock that is not granted yet. Autovacuum gives way after a second.
LOCK_SECONDS = 2
# Values look the same on both sides, and no user's function replaces one of PostgreSQL. The source
# of an import has an unknown version, so its connection cannot have all options.
VALUES = {
    **GROUPS["limits"], **GROUPS["code"], **GROUPS["formats"], "client_min_messages": "error",
    "row_security": "off", "synchronous_commit": "on", "jit": "off", "TimeZone": "UTC",
    "bytea_output": "hex", "debug_print_parse": "off", "debug_print_rewritten": "off",
    "debug_print_plan": "off",
}  # fmt: skip
SETUP = rf"""
\set VERBOSITY verbose
\set SHOW_CONTEXT never
\pset null null
\set excluded_schemas {{}}
\set excluded_extensions {{}}
SET client_encoding = UTF8; SET search_path = pg_catalog;
SELECT set_config(name, value, false) FROM pg_settings
JOIN json_each_text({literal(json.dumps(VALUES))}) ON key = name WHERE context = 'user';
"""
# Servers log statements and their parameters, but not the rows of a COPY. An error would quote the
# statement in its context, so the handler raises the message alone. With the listed values, a
# server would still record a nested statement.
UNLOGGED = r"""
BEGIN; CREATE TEMP TABLE pgha_secret (hex text) ON COMMIT DROP; COPY pg_temp.pgha_secret FROM STDIN;
{}
\.
DO $$DECLARE loud record; BEGIN
FOR loud IN SELECT name, setting, quiet FROM pg_settings JOIN (VALUES
    ('pgaudit.log', '(?<!-)(ddl|all)(?!.*-(ddl|all))', 'none'),
    ('pg_stat_statements.track', 'all', 'none'), ('log_min_messages', 'debug', 'warning')
) AS recorders (name, pattern, quiet) USING (name) WHERE setting ~* pattern LOOP
    BEGIN PERFORM set_config(loud.name, loud.quiet, true);
    EXCEPTION WHEN insufficient_privilege THEN RAISE '% = % would record a password, and % cannot'
        ' change this parameter', loud.name, loud.setting, current_user; END;
END LOOP;
EXECUTE (SELECT convert_from(decode(hex, 'hex'), 'UTF8') FROM pg_temp.pgha_secret);
EXCEPTION WHEN OTHERS THEN RAISE '%', SQLERRM USING ERRCODE = SQLSTATE; END$$;
COMMIT
"""


class SessionError(ClusterError):
    """A statement has failed, or the connection; `code` is the SQLSTATE, or "" without one."""

    def __init__(self, where: str, output: str) -> None:
        if output.startswith("pg_dump: error"):  # psql only reports that its input has ended
            output = output.partition("\npsql:")[0].replace("\npg_dump: detail:", "", 1)
        table = re.search(r"^(?:CONTEXT: +)?COPY (.+?), line \d", output, re.MULTILINE)
        error = re.search(r"\b[A-Z]+: +(?!0[01])([0-9A-Z]{5}): (.*)(?:\nDETAIL: +(.*))?", output)
        hint = re.search(r"^HINT: +(.*)", output, re.MULTILINE)
        self.code = error[1] if error else ""
        # The other lines of an error quote the statement.
        first = re.search(r"(?:error|FATAL|sudo): (.*)", output) or re.search(r"(.*)\s*\Z", output)
        parts = error.groups()[1:] if error else first.groups() if first else ()
        self.message = " ".join(" ".join(filter(None, parts)).split())
        self.message += f" (in the table {table[1]})" if table else ""
        super().__init__(
            f"{where}: {self.message or 'the connection was lost'}",
            f"{hint[1]} {AGAIN}" if hint else AGAIN,
        )


@dataclass(frozen=True)
class Tools:
    """PostgreSQL's programs in the directory `bin` of a database host.

    + ignores_interrupts: they outlast a Ctrl-C that is meant for the user's own psql
    """

    host: str
    bin: str
    ignores_interrupts: bool = False

    def command(self, program: str, *arguments: str) -> str:
        return shlex.join([f"{self.bin}/{program}", *arguments])

    def start(self, script: str, password: str = "") -> "subprocess.Popen[bytes]":
        """Start a script as the user postgres. The password is the first line of its stdin."""
        start = f"{USUAL}; IFS= read -r PGPASSWORD; export PGPASSWORD LC_ALL=C; set -o pipefail"
        words, pipe = ("bash", "-c", f"{start}; {script}"), subprocess.PIPE
        ignore = partial(signal, SIGINT, SIG_IGN) if self.ignores_interrupts else None
        # Not through pyinfra: a comparison holds a snapshot on each side, so sessions stay open.
        process = sessions.start(self.host, words, stdout=pipe, stderr=pipe, preexec_fn=ignore)
        _write(process, password)
        return process

    def run(self, where: str, script: str, password: str = "", stdin: str = "") -> str:
        """Return the output of a script; raises SessionError."""
        process = self.start(f"echo {MARK}; {script}", password)
        output, errors = process.communicate(encoded(stdin))
        if process.returncode:
            raise SessionError(where, errors.decode(errors="replace"))
        # A banner of the login shell may come first.
        return output.decode(errors="surrogateescape").partition(f"{MARK}\n")[2]

    def stream(self, script: str, stdin: str = "", by_line: bool = False) -> Iterator[bytes]:
        """Yield what a script prints; raises SessionError at the end if it has failed."""
        process: Any = self.start(f"echo {MARK}; {script}")

        def write() -> None:
            with suppress(BrokenPipeError), process.stdin:  # its stderr has the reason
                process.stdin.write(stdin.encode())

        gevent.spawn(write)
        errors = gevent.spawn(process.stderr.read)
        try:
            # A banner of the login shell may come first.
            next((line for line in process.stdout if line.endswith(f"{MARK}\n".encode())), None)
            yield from (
                process.stdout if by_line else iter(lambda: process.stdout.read(CHUNK_BYTES), b"")
            )
            if process.wait():
                raise SessionError(self.host, errors.get().decode(errors="replace"))
        finally:
            process.kill()


class Session:
    """psql ends at the first error, which releases all locks. The next statement starts it again.

    + where: what errors begin with, such as "the source"
    + setup: statements that run at each start
    """

    def __init__(
        self, tools: Tools, where: str, conninfo: str, password: str = "", setup: Sequence[str] = ()
    ) -> None:
        self.where, self._tools, self._password = where, tools, password
        self._psql = tools.command("psql", "-XAtqw", "-v", "ON_ERROR_STOP=1", "-d", conninfo)
        self._setup = "\n".join([SETUP, *setup])
        self._process: subprocess.Popen[bytes] | None = None
        self._is_busy = False

    def send(self, sql: str) -> None:
        """Start statements; `receive` waits for them. So both sides can work at the same time."""
        if self._is_busy:  # after Ctrl-C, or an error of the other side
            self.close()
        if self._process is None:
            self._process = self._tools.start(f"exec {self._psql}", self._password)
            self.run(self._setup)
        self._is_busy = True
        _write(self._process, f"{sql};\n\\echo {END}")

    def receive(self) -> str:
        """Return the last line that the statements have printed; raises SessionError."""
        process = cast("subprocess.Popen[bytes]", self._process)
        last = ""
        while line := cast(IO[bytes], process.stdout).readline().decode(errors="replace"):
            if line == f"{END}\n":
                self._is_busy = False
                return last
            last = line
        errors = cast(IO[bytes], process.stderr).read().decode(errors="replace")
        self.close()
        raise SessionError(self.where, errors)

    def run(self, sql: str) -> str:
        self.send(sql)
        return self.receive()

    def feed(self, script: Iterable[bytes], line: Line) -> None:
        """Run a script of any length. If it breaks off, the transaction is rolled back."""
        self.run("\\o /dev/null\n")
        process: Any = self._process
        done = 0
        try:
            with suppress(BrokenPipeError):  # `run` reports psql's error
                for chunk in script:
                    process.stdin.write(chunk)
                    done += len(chunk)
                    line.detail = size(done)
        except BaseException:
            self.close()
            raise
        self.run("\\o\nSET client_encoding = UTF8; SET client_min_messages = error")

    def run_secret(self, statement: str) -> None:
        """Run a statement that contains a password."""
        self.run(UNLOGGED.format(statement.encode().hex()))

    def try_to_lock(self, sql: str) -> bool:
        """Begin a transaction with statements that lock a table; return False if it is busy."""
        try:
            self.run(f"BEGIN; SET LOCAL lock_timeout = '{LOCK_SECONDS}s'; {sql}")
        except SessionError as error:
            if error.code not in (LOCK_TIMEOUT, DEADLOCK):
                raise
            return False
        return True

    def value(self, query: str) -> Any:
        """Return the one value that a query returns, or None."""
        return json.loads(self.run(f"SELECT to_jsonb(({query}))"))

    def rows(self, query: str) -> list[Any]:
        """Return each row of a query as a dictionary."""
        return self.value(f"SELECT jsonb_agg(result) FROM ({query}) result") or []

    def close(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()
        self._process, self._is_busy = None, False


def encoded(text: str) -> bytes:
    """Return the bytes that a script has printed, also those of SQL_ASCII that are no UTF-8."""
    return text.encode(errors="surrogateescape")


def _write(process: "subprocess.Popen[bytes]", line: str) -> None:
    stdin = cast(IO[bytes], process.stdin)
    with suppress(BrokenPipeError):  # its stderr has the reason
        stdin.write(f"{line}\n".encode())
        stdin.flush()
