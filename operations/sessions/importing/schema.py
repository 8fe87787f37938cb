"""Read a schema with pg_dump, and create it in the cluster."""

import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from pgha.model.sql import IMPORT_PREFIX, array, name_of
from pgha.operations.sessions.importing import address, locales, script
from pgha.operations.sessions.importing.catalog import Locale
from pgha.operations.sessions.importing.move import AS_SUPERUSER, Move, Primary
from pgha.operations.sessions.importing.script import Entry, Failure
from pgha.operations.sessions.psql import encoded

TEMPORARY = f"{IMPORT_PREFIX}trial_"
# The name of a temporary database ends with the process of the run that uses it.
DROP_ABANDONED = rf"""
SELECT format('DROP DATABASE IF EXISTS %I WITH (FORCE)', datname) FROM pg_database
WHERE datname ~ '^{TEMPORARY}\d+$' AND datname NOT IN (
    SELECT '{TEMPORARY}' || pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()) \gexec
"""
START = Entry(
    "SET client_encoding = UTF8; SET search_path = pg_catalog; SET client_min_messages = error;"
    f" {' '.join(AS_SUPERUSER)}"
)
# A deploy may have created extensions and schemas in the empty copy. The dump would skip these
# extensions, also if the source has them in another schema, and fail to create these schemas.
MAKE_ROOM = r"""
SELECT format('DROP EXTENSION IF EXISTS %I CASCADE', extname) FROM pg_extension
WHERE oid >= 16384 AND extname = ANY ({extensions}) \gexec
SELECT format('DROP SCHEMA %I', nspname) FROM pg_namespace
WHERE nspname <> 'public' AND nspname = ANY ({schemas}) \gexec
"""
USUAL = re.compile(r" WITH SCHEMA (public|pg_catalog);")  # where a deploy puts an extension
# pg_dump gives large objects a transaction of their own. The first command skips rows of tables.
WITHOUT_COMMITS = r"/ FROM stdin;$/,/^\\[.]$/b; /^(BEGIN|COMMIT);$/d"


def of_source(move: Move, *options: str) -> list[Entry]:
    """Return what the import copies of the source's schema.

    + options: of pg_dump
    """
    return _read(move, "the source", address.conninfo(move.login), options)


def in_cluster(move: Move, database: str, *options: str) -> list[Entry]:
    return _read(move, "the cluster", move.primary.conninfo(database, move.application), options)


def _read(move: Move, where: str, conninfo: str, options: Sequence[str]) -> list[Entry]:
    dump = _pg_dump(move, conninfo, f"--encoding={move.encoding}", *options)
    output = move.primary.tools.run(f"could not read the schema in {where}", dump, move.password)
    return [
        entry
        for entry in script.parse(output)
        if str(entry) not in move.state.left_out and not entry.name.endswith(move.state.name)
    ]


def _pg_dump(move: Move, conninfo: str, *options: str) -> str:
    return "PGTZ=UTC " + move.primary.tools.command(
        "pg_dump", "-w", "--no-tablespaces", "--no-publications", "--no-subscriptions",
        "--no-security-labels", f"--exclude-schema={IMPORT_PREFIX}*",
        *(f"--exclude-schema={name_of(name)}" for name in move.state.excluded_schemas),
        *(f"--exclude-extension={name_of(name)}" for name in move.state.excluded_extensions),
        *options, "-d", conninfo,
    )  # fmt: skip


def _psql(move: Move, database: str, on_error: str) -> str:
    return move.primary.tools.command(
        "psql", "-Xq", "-v", f"ON_ERROR_{on_error}=on", "-v", "VERBOSITY=verbose",
        "-o", "/dev/null", "-f", "-", "-d", move.primary.conninfo(database, move.application),
    )  # fmt: skip


def begin(entries: Sequence[Entry]) -> Entry:
    """Return the start of a transaction that creates these entries."""
    schemas = array(entry.name for entry in entries if entry.kind == "SCHEMA")
    elsewhere = array(e.name for e in entries if e.kind == "EXTENSION" and not USUAL.search(e.sql))
    return Entry(f"BEGIN; {MAKE_ROOM.format(extensions=elsewhere, schemas=schemas)}")


def restore(move: Move, snapshot: str = "") -> None:
    """Create the schema in the copy. It is one transaction, so an interruption leaves nothing.

    + snapshot: also copy the rows that this snapshot of the source sees
    """
    if snapshot:
        at = f"--snapshot={snapshot}"
        before, after = (of_source(move, at, f"--section={s}-data") for s in ("pre", "post"))
        dump = _pg_dump(move, address.conninfo(move.login), at, "--section=data")
        rows = f"{dump} | sed -E {shlex.quote(WITHOUT_COMMITS)}"
    else:
        before, rows, after = of_source(move, "--schema-only"), "true", []
    first = script.text([START, begin(before), *before])
    # The rows stay on the host. psql gets the COMMIT only if all of them have arrived.
    parts = f"head -c {len(encoded(first))} && {rows} && cat"
    move.primary.tools.run(
        "could not copy the source", f"{{ {parts}; }} | {_psql(move, move.state.database, 'STOP')}",
        move.password, first + script.text([*after, Entry("COMMIT;")]),
    )  # fmt: skip


def attempt(move: Move, database: str, entries: Sequence[Entry]) -> list[Failure]:
    """Run all entries in a database of the cluster, and return those that have failed."""
    entries = [START, *entries]
    # Errors go to stdout for the result, and to stderr in case psql itself fails.
    psql = f"errors=$({_psql(move, database, 'ROLLBACK')} 2>&1)"
    command = f'{psql} && echo "$errors" || {{ tail -n 5 <<<"$errors" >&2; exit 1; }}'
    output = move.primary.tools.run("the cluster", command, stdin=script.text(entries))
    return [*script.failures(entries, output)]


@contextmanager
def temporary_database(primary: Primary, locale: Locale) -> Iterator[str]:
    """Yield the name of an empty database. If this run is killed, the next one drops it."""
    name = f"{TEMPORARY}{primary.session.value('SELECT pg_backend_pid()')}"
    options = f"{locales.options(locales.nearest(locale))} CONNECTION LIMIT 0"
    try:
        primary.session.run(f"{DROP_ABANDONED} CREATE DATABASE {name} {options}")
        yield name
    finally:
        primary.session.run(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
