"""Run a migration on a copy of the newest data, and measure it."""

import json
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from subprocess import DEVNULL

from pgha import PROJECT
from pgha.model.diagnosis.migration import log
from pgha.model.diagnosis.migration.report import Report
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import Target
from pgha.model.sql import literal, name_of
from pgha.model.text import printable
from pgha.operations import sessions
from pgha.operations.procedures.restore.source import BackupSource
from pgha.operations.sessions.copies import server
from pgha.operations.sessions.copies.copy import Database, prepare
from pgha.operations.sessions.psql import LOCK_TIMEOUT, SessionError
from pgha.operations.util.screen import step, tell

Migration = Callable[[Database, str], int]
"""Runs on a copy as a role, and returns an exit status."""

OWNER = "SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = current_database()"
MOST_DATABASES = 10  # each needs a session and its samples
DATABASES = """
SELECT datname AS name, has_database_privilege({role}, oid, 'CONNECT') AS is_open FROM pg_database
WHERE datallowconn AND datconnlimit <> -2 AND NOT datistemplate AND datname <> current_database()
ORDER BY is_open DESC, datname <> 'postgres', pg_get_userbyid(datdba) <> {role}, datname
"""
OBSERVE = f"CALL pg_temp.pgha_observe(:'first', :'first_multi', {literal(log.VERSIONS)})"
# A dropped table has no statistics.
RELATIONS = """
SELECT oid::bigint, own_name, kind, tables, is_new, rows, is_unlogged,
    coalesce(seq_scan + coalesce(idx_scan, 0) + n_tup_ins > 0, true) AS was_read
FROM pgha_known LEFT JOIN pg_stat_all_tables ON relid = oid
"""


def measure(source: BackupSource, name: str, migration: Migration, is_confined: bool) -> Report:
    with server.running(source, Target("latest"), name) as copy, ExitStack() as stack:
        role = copy.session.value(OWNER)
        observers = _open_databases(copy, role, stack)
        script = (PROJECT / "templates/copies/observe.sql").read_text()
        for observer in observers:  # from here, the copy logs the statements of each new session
            observer.session.run(f"{server.OWN}; SELECT {literal(role)} AS role \\gset\n{script}")
            observer.session.send(OBSERVE)
        status = migration(copy, role)
        copy.tools.run(copy.where, f"touch {copy.folder}/data/pgha-end")
        known = {each.name: _relations(each, each.name == name) for each in observers}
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
    relations = (relation for each in known.values() for relation in each.values())
    unlogged = {each.tables[0]: each.was_read for each in relations if each.is_unlogged}
    return Report(name, status, statements, is_confined, unlogged)


def _open_databases(copy: Database, role: str, stack: ExitStack) -> list[Database]:
    """Return the databases to observe. The others are closed, so that nothing goes unseen."""
    others = copy.session.rows(DATABASES.format(role=literal(role)))
    names = [copy.name, *(row["name"] for row in others if row["is_open"])][:MOST_DATABASES]
    observers = [copy.other(name) for name in names]
    for observer in observers:
        stack.callback(observer.session.close)
        prepare(observer)  # this logs in to the database postgres, which may be closed next
    closed = (name_of(row["name"]) for row in others if row["name"] not in names)
    copy.session.run(";".join(f"ALTER DATABASE {each} ALLOW_CONNECTIONS false" for each in closed))
    return observers


def _relations(observer: Database, is_main: bool) -> dict[int, log.Relation]:
    """Wait for an observer, which fails if it has missed a part of the migration."""
    try:
        observer.session.receive()
    except SessionError as error:
        if error.code != LOCK_TIMEOUT:
            raise
        raise ClusterError(
            f"the migration has locked a system catalog of {printable(observer.name)} for more"
            " than a second, which would block all sessions",
            "Name the tables for VACUUM FULL or REINDEX, and lock no catalog.",
        ) from None
    relations, place = {}, "" if is_main else f" (database {observer.name})"
    for row in observer.session.rows(RELATIONS):
        oid, tables = row.pop("oid"), [table + place for table in row.pop("tables")]
        relations[oid] = log.Relation(tables=tables, **row)
    return relations


def of_file(path: Path) -> Migration:
    """Return the migration in a file for psql; raises ClusterError if it cannot be read."""
    try:
        text = path.read_bytes().decode("utf-8-sig")
        if "\0" in text:
            raise UnicodeError
    except OSError as error:
        raise ClusterError(f"could not read {path}: {error.strerror}", "Check its name.") from None
    except UnicodeError:
        raise ClusterError(f"{path} is not text in UTF-8", "Save it with that encoding.") from None
    if not text.strip():
        raise ClusterError(f"{path} is empty", "Name a file with SQL.")

    def run(copy: Database, role: str) -> int:
        file = f"{copy.folder}/data/pgha-migration"
        copy.tools.run(copy.where, f"umask 077; cat >{file}", stdin=text)
        # Not through the pipes of SSH, which SELinux may keep from systemd.
        options = ["--wait", f"--setenv=PGHOST={copy.folder}", f"--setenv=PGUSER={role}"]
        psql = copy.tools.command("psql", "-Xqv", "ON_ERROR_STOP=1", "-f", "-")
        script = f"exec {psql} <{file} >/dev/null 2>{file}.log"
        words = server.confined(copy, [*options, f"--setenv=PGDATABASE={copy.name}"])
        with step("run the migration"):
            process = sessions.start(
                copy.tools.host, [*words, "/bin/sh", "-c", script], "root", stdout=DEVNULL
            )
            process.communicate()
        for line in copy.tools.run(copy.where, f"cat {file}.log").splitlines():
            tell(printable(line))
        return process.returncode

    return run
