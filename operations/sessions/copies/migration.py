"""Run a migration on a copy of the newest data, and measure it."""

import codecs
import json
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from operations import sessions
from operations.procedures.restore.source import BackupSource
from operations.sessions.copies import isolated, server, tunnel
from operations.sessions.put_back.copy import Database
from operations.util.screen import confirm, step, tell
from pgha import PROJECT
from pgha.errors import ClusterError
from pgha.procedures.migration import log
from pgha.procedures.migration.report import Report
from pgha.procedures.restore.targets import Target
from pgha.text import printable

Migration = Callable[[Database, str], int]
"""Runs on a copy as a role, and returns an exit status."""

OWNER = "SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = current_database()"
# An exclusive lock of an index blocks each query of its table.
RELATIONS = """
SELECT c.oid::bigint, relname AS own_name, indrelid IS NOT NULL AS is_index,
    regexp_replace(coalesce(indrelid, c.oid)::regclass::text, '^public[.]', '') AS name,
    pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid) AS changed_rows
FROM pg_class c LEFT JOIN pg_index ON indexrelid = c.oid
WHERE c.oid >= 16384 AND relkind NOT IN ('S', 'c') AND relnamespace <> 'pg_toast'::regnamespace
"""


def measure(source: BackupSource, name: str, migration: Migration) -> Report:
    with server.running(source, Target("latest"), name) as copy:
        session, observer = copy.session, copy.other(name).session
        owner, relations = session.value(OWNER), session.rows(RELATIONS)
        observer.run(f"{server.OWN};\n{(PROJECT / 'templates/copies/observe.sql').read_text()}")
        observer.send("CALL pgha_observe()")
        status = migration(copy, owner)
        copy.tools.run(copy.where, f"touch {copy.folder}/data/pgha-end")
        # This fails if the observer has missed a part of the migration.
        observer.receive()
        changed = {row["oid"]: row["changed_rows"] for row in session.rows(RELATIONS)}
        known = {
            row["oid"]: log.Relation(
                row["name"], row["own_name"], row["is_index"], changed.get(row["oid"], 0)
            )
            for row in relations
        }
        lines = copy.tools.stream(f"cat {copy.folder}/data/pgha-log/copy.json", by_line=True)
        texts = (line.decode(errors="replace") for line in lines if line.endswith(b"\n"))
        statements = log.statements(map(json.loads, texts), known)
    if not statements:
        raise ClusterError(
            "the copy saw no session that ran a statement, so nothing was tried",
            "A command has to connect with DATABASE_URL, or with PGHOST and the other variables of"
            ' libpq. See "Try a migration" in docs/copies.md.',
        )
    return Report(name, status, statements)


def of_file(path: Path) -> Migration:
    """Return the migration in a file for psql; raises ClusterError if it cannot be read."""
    try:
        data = path.read_bytes()
        is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        text = data.decode("utf-16" if is_wide else "utf-8-sig")
        if "\0" in text:
            raise UnicodeError
    except OSError as error:
        raise ClusterError(f"could not read {path}: {error.strerror}", "Check its name.") from None
    except UnicodeError:
        raise ClusterError(f"{path} is not text in UTF-8", "Save it with that encoding.") from None
    if not text.strip():
        raise ClusterError(f"{path} is empty", "Name a file with SQL.")

    def run(copy: Database, role: str) -> int:
        login = {"PGHOST": copy.folder, "PGUSER": role, "PGDATABASE": copy.name}
        options = ["--pipe", *(f"--setenv={name}={value}" for name, value in login.items())]
        words = server.confined(copy, options, "psql", "-Xqv", "ON_ERROR_STOP=1", "-f", "-")
        process = sessions.start(copy.tools.host, words, "root", stdout=subprocess.DEVNULL)
        with step("run the migration"):
            process.communicate(text.encode())
        return process.returncode

    return run


def of_command(words: Sequence[str]) -> Migration:
    """Return the migration of a command. It asks first if that could reach production."""
    if not shutil.which(words[0]):
        hint = "Name a file with SQL, or a command after --."
        raise ClusterError(f"there is no file or program {words[0]}", hint)
    test, private = _start_isolated(["true"], 0, stderr=subprocess.PIPE)
    reason = test.communicate()[1].decode(errors="replace").strip()
    if not private:
        tell(f"Warning: this machine cannot keep the command from the network: {reason}.")
        confirm("If it ignores DATABASE_URL and PGHOST, it migrates the database in its settings")

    def run(copy: Database, role: str) -> int:
        tell(f"Running {words[0]} on the copy, as the role {printable(role)}.")
        with tunnel.listen() as shared:
            port = shared.getsockname()[1]
            options: dict[str, Any] = {"env": tunnel.admit(copy, role, port), "stdout": sys.stderr}
            if private:
                process, listener = _start_isolated(words, port, **options)
            else:
                process, listener = subprocess.Popen(words, **options), None
            with tunnel.serving(copy, listener or shared):
                return process.wait()

    return run


def _start_isolated(
    words: Sequence[str], port: int, **options: Any
) -> tuple[sessions.Process, socket.socket | None]:
    """Start a command, and return the only socket that it reaches; None if it did not start."""
    own, other = socket.socketpair()
    with own:
        with other:
            helper = [sys.executable, "-I", isolated.__file__, str(other.fileno()), str(port)]
            process = subprocess.Popen([*helper, *words], pass_fds=[other.fileno()], **options)
        descriptors = socket.recv_fds(own, 1, 1)[1]
    return process, socket.socket(fileno=descriptors[0]) if descriptors else None
