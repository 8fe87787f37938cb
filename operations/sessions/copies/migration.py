"""Run a migration on a copy of the newest data, and measure it."""

import codecs
import json
import subprocess
from collections.abc import Callable
from pathlib import Path

from operations import sessions
from operations.procedures.restore.source import BackupSource
from operations.sessions.copies import server
from operations.sessions.put_back.copy import Database
from operations.util.screen import step
from pgha import PROJECT
from pgha.errors import ClusterError
from pgha.procedures.migration import log
from pgha.procedures.migration.report import Report
from pgha.procedures.restore.targets import Target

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


def measure(source: BackupSource, name: str, migration: Migration, is_confined: bool) -> Report:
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
        result = "nothing was tried" if is_confined else "another database may have been migrated"
        raise ClusterError(
            f"the copy saw no session that ran a statement, so {result}",
            "A command has to connect with DATABASE_URL, or with PGHOST and the other variables of"
            ' libpq. See "Try a migration" in docs/copies.md.',
        )
    return Report(name, status, statements, is_confined)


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
