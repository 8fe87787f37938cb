"""Read a schema with pg_dump, and create it in the cluster."""

import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from pgha.model.postgres import session
from pgha.model.sql import IMPORT_PREFIX, array, literal, name_of
from pgha.operations.sessions.importing import address, catalog, locales, owners, script
from pgha.operations.sessions.importing.catalog import Locale, Relation
from pgha.operations.sessions.importing.move import AS_SUPERUSER, Move, Primary
from pgha.operations.sessions.importing.script import Entry, Failure
from pgha.operations.sessions.psql import encoded

FAILED = "could not copy the source"
TEMPORARY = f"{IMPORT_PREFIX}trial_"
# The name of a temporary database ends with the process of the run that uses it.
DROP_ABANDONED = rf"""
SELECT format('DROP DATABASE IF EXISTS %I WITH (FORCE)', datname) FROM pg_database
WHERE datname ~ '^{TEMPORARY}\d+$' AND datname NOT IN (
    SELECT '{TEMPORARY}' || pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()) \gexec
"""
START = Entry(
    "SET client_encoding = UTF8; SET search_path = pg_catalog; SET client_min_messages = error;"
    " SET constraint_exclusion = off;"  # or a new foreign key would run the other table's checks
    f" {' '.join(AS_SUPERUSER)}\n{catalog.query('as_owner')}"
)
# A deploy may have created extensions and schemas in the empty copy. The dump would skip these
# extensions, also if the source has them in another schema, and fail to create these schemas.
MAKE_ROOM = r"""
SELECT format('DROP EXTENSION IF EXISTS %I CASCADE', extname) FROM pg_extension
WHERE oid >= 16384 AND extname = ANY ({extensions}) \gexec
SELECT format('DROP SCHEMA %I', nspname) FROM pg_namespace
WHERE nspname <> 'public' AND nspname = ANY ({schemas}) \gexec
"""
# While postgres owns the copy, its later owner is no member of pg_database_owner.
LEND_SCHEMAS = r"""
SELECT format('GRANT USAGE ON SCHEMA %I TO {role}', nspname) FROM pg_namespace
WHERE nspowner = 'pg_database_owner'::regrole
AND ({owner} = 'pg_database_owner' OR pg_has_role({owner}, {of_database}, 'USAGE')) \gexec
"""
USUAL = re.compile(r" WITH SCHEMA (public|pg_catalog);")  # where a deploy puts an extension
# pg_dump gives large objects a transaction of their own. The first command skips rows of tables.
WITHOUT_COMMITS = r"/ FROM stdin;$/,/^\\[.]$/b; /^(BEGIN|COMMIT);$/d"


def of_source(move: Move, *options: str) -> list[Entry]:
    """Return what the import copies of the source's schema.

    + options: of pg_dump
    """
    plain = f"{address.FOR_COPIES} -c quote_all_identifiers=off"  # as_owner.sql looks for names
    entries = _read(move, "the source", address.conninfo(move.login, plain), options)
    return [owners.inherited(entry, move.state.heir) for entry in entries]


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


def _psql(move: Move, database: str, on_error: str, **login: str) -> str:
    conninfo = f"{move.primary.conninfo(database, move.application)} {session.conninfo(login)}"
    return move.primary.tools.command(
        "psql", "-Xq", "-v", f"ON_ERROR_{on_error}=on", "-v", "VERBOSITY=verbose",
        "-o", "/dev/null", "-f", "-", "-d", conninfo,
    )  # fmt: skip


def begin(entries: Sequence[Entry]) -> Entry:
    """Return the start of a transaction that creates these entries."""
    schemas = array(entry.name for entry in entries if entry.kind == "SCHEMA")
    elsewhere = array(e.name for e in entries if e.kind == "EXTENSION" and not USUAL.search(e.sql))
    return Entry(f"BEGIN; {MAKE_ROOM.format(extensions=elsewhere, schemas=schemas)}")


def restore(move: Move) -> None:
    """Create the schema in the copy. It is one transaction, so an interruption leaves nothing."""
    _run(move, f"{_creation(move, '--schema-only')}COMMIT;")


def _creation(move: Move, *options: str) -> str:
    entries = [*owners.with_early_privileges(of_source(move, *options))]
    return script.text([START, begin(entries), *owners.confined(entries)])


def _run(move: Move, sql: str) -> None:
    move.primary.tools.run(FAILED, _psql(move, move.state.database, "STOP"), stdin=sql)


def _tables(move: Move) -> tuple[list[Relation], list[str]]:
    """Return the source's tables of ordinary owners, and the names of those of the superuser."""
    source, strong = move.source.session, owners.powerful(move.primary.session)
    tables = [table for table in catalog.relations(source) if table.kind == "r"]
    if heir := move.state.heir:
        tables = [replace(t, owner=heir) if t.owner == "postgres" else t for t in tables]
    own = [table.sql for table in tables if table.owner in strong]
    own += catalog.server(source)["extension_tables"]
    return [table for table in tables if table.owner not in strong], own


def start_dump(move: Move, snapshot: str, end: str) -> None:
    """Create the tables, and fill those of the superuser before an owner's code can commit.

    + end: the last statement of this transaction
    """
    at, (_, own) = f"--snapshot={snapshot}", _tables(move)
    sql = _creation(move, at, "--section=pre-data")
    if own:
        psql, first = (
            _psql(move, move.state.database, "STOP"),
            sql + owners.unchanged(move, own).sql,
        )
        _pipe(move, at, _filter("include table", own), psql, first, end)
    else:
        _run(move, f"{sql}{end} COMMIT;")


def fill(move: Move, snapshot: str, opening: str) -> None:
    """Copy the other rows that a snapshot of the source sees, then create the indexes and the rest.

    + opening: begins the last transaction, whose views may need the rights of pg_database_owner
    """
    at, (tables, own) = f"--snapshot={snapshot}", _tables(move)
    for owner in sorted({table.owner for table in tables}):
        _fill_as(move, at, [table for table in tables if table.owner == owner])
    first = script.text([START, Entry(f"BEGIN; {opening}"), owners.unchanged(move, own)])
    after = owners.confined(of_source(move, at, "--section=post-data"))
    # This leaves sequences and large objects.
    rest = _filter("exclude table_data", [*own, *(table.sql for table in tables)])
    _pipe(move, at, rest, _psql(move, move.state.database, "STOP"), first, script.text(after))


def _fill_as(move: Move, at: str, tables: Sequence[Relation]) -> None:
    """Fill an owner's tables in a login with its rights."""
    copy, role = move.copy, owners.filler_of(move.state.name)
    password = owners.create_filler(copy, tables)
    owner, of_database = literal(tables[0].owner), literal(move.state.owner)
    copy.session.run(LEND_SCHEMAS.format(role=role, owner=owner, of_database=of_database))
    limits = session.options(move.primary.cluster.postgresql.version, "limits", "formats")
    psql = _psql(move, move.state.database, "STOP", user=role, options=limits)
    emptied = "".join(f"TRUNCATE ONLY {table.sql};" for table in tables)  # after an interruption
    first = f"SET client_encoding = UTF8; BEGIN; {emptied}"
    chosen = _filter("include table", [table.sql for table in tables])
    _pipe(move, at, chosen, psql, first, password=password)
    owners.drop_role(copy.session, role)


def _filter(command: str, tables: Sequence[str]) -> str:
    names = (table.replace("\\", "\\\\").replace("\n", "\\n") for table in tables)
    return "".join(f"{command} {name}\n" for name in names)


def _pipe(
    move: Move, at: str, chosen: str, psql: str, first: str, last: str = "", password: str = ""
) -> None:
    """Send psql some rows of the source, between two scripts. `chosen` is a filter of pg_dump."""
    dump = _pg_dump(move, address.conninfo(move.login), at, "--section=data", "--filter=-")
    first += "\n"
    rows = f"head -c {len(encoded(chosen))} | {dump} | sed -E {shlex.quote(WITHOUT_COMMITS)}"
    # The rows stay on the host. psql gets the COMMIT only if all of them have arrived.
    parts = f"head -c {len(encoded(first))} && {rows} && cat"
    command = f"read -r own && {{ {parts}; }} | PGPASSWORD=$own {psql}"
    stdin = f"{password}\n{first}{chosen}{last}COMMIT;\n"
    move.primary.tools.run(FAILED, command, move.password, stdin)


def attempt(move: Move, database: str, entries: Sequence[Entry]) -> list[Failure]:
    """Run all entries in a database of the cluster, and return those that have failed."""
    entries = [START, *owners.with_early_privileges(entries)]
    # Errors go to stdout for the result, and to stderr in case psql itself fails.
    psql = f"errors=$({_psql(move, database, 'ROLLBACK')} 2>&1)"
    command = f'{psql} && echo "$errors" || {{ tail -n 5 <<<"$errors" >&2; exit 1; }}'
    sql = script.text(owners.confined(entries))
    output = move.primary.tools.run("the cluster", command, stdin=sql)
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
