"""Import a small database at once, with pg_dump. This changes nothing at the source."""

import click

from pgha.model.errors import ClusterError
from pgha.model.sql import IMPORT_PREFIX, name_of
from pgha.model.text import some
from pgha.operations.sessions import clients
from pgha.operations.sessions.importing import catalog, comparison, owners, schema, settings, start
from pgha.operations.sessions.importing.comparison import LARGE_OBJECTS, SNAPSHOT, Comparison
from pgha.operations.sessions.importing.move import Move
from pgha.operations.util.screen import show, step


def copy(move: Move) -> bool:
    """Copy and compare the database; return False if the source has changed meanwhile."""
    source = move.source.session
    server = catalog.server(source)
    # This schema exists from the first transaction of the copy to its last one.
    unfinished = move.state.name
    is_new = not (
        move.primary.has_database(move.state.database) and catalog.has_objects(move.copy.session)
    )
    if is_new:
        start.create_database(move)
    # pg_dump and the comparison see the same rows, even if the source is in use.
    source.run(f"{SNAPSHOT}; SET TRANSACTION READ ONLY")
    owners.require_restorable(move)
    if is_new or move.copy.session.value(f"SELECT to_regnamespace('{unfinished}')"):
        with step("copy the database"):
            _load(move, unfinished, is_new)
    start.give_to_owner(move)
    with step("analyze"):
        move.copy.session.run("ANALYZE")
    tables = [
        table
        for table in catalog.relations(source)
        if table.kind == "r" and not (table.is_unlogged and server["in_recovery"])
    ]
    tables += [LARGE_OBJECTS] if server["large_objects"] else []
    both = Comparison(move, move.source, move.copy)
    _, differences = comparison.schemas(move)
    results = [] if differences else both.tables(tables, is_live=False)
    source.run("COMMIT")
    if differences := differences or both.differences(results):
        show("Differences:", differences)
        raise ClusterError(
            "the copy differs from the source",
            "Stop the applications of the source, run `pgha import --cancel`, and import again.",
        )
    with step("look for later writes"):
        changed = [str(table) for table in tables if not both.table(table).is_equal]
    move.primary.forget(move.state)
    click.echo(f"\nThe database {move.state.database} is copied: {comparison.summary(results)}.")
    if changed:
        click.echo(
            f"The source has changed since then, and the copy lacks these writes: {some(changed)}."
            "\nFor a complete copy, drop this one, stop the applications, and import again."
        )
    settings.show_missing(move)
    return not changed


def _load(move: Move, unfinished: str, is_new: bool) -> None:
    snapshot, reopen = move.source.session.value("SELECT pg_export_snapshot()"), _close(move)
    if is_new:
        schema.start_dump(move, snapshot, end=f"CREATE SCHEMA IF NOT EXISTS {unfinished};")
    schema.fill(move, snapshot, opening=f"DROP SCHEMA {unfinished}; {reopen}")


def _close(move: Move) -> str:
    """Keep all clients out of the copy, and return the SQL that lets them in again.

    Rows are committed before the last transaction enables row security and creates the triggers.
    An owner could grant itself CONNECT again, so postgres takes its place and its privileges.
    """
    state, give = move.state, f"ALTER DATABASE {name_of(move.state.database)} OWNER TO"
    state.owner = state.owner or catalog.server(move.copy.session)["owner"]
    move.primary.save(state)
    move.primary.session.run(f"{give} postgres")
    copy = catalog.server(move.copy.session)
    now = {role or "public" for role, privilege in copy["privileges"] if privilege == "CONNECT"}
    now = {role for role in now if not role.startswith(IMPORT_PREFIX)}
    state.may_connect = sorted({*state.may_connect, *now} & {"public", *copy["roles"]})
    move.primary.save(state)
    clients.keep_out(move.copy.session, state.database, now)
    connect = f"CONNECT ON DATABASE {name_of(state.database)}"
    grants = "".join(f"GRANT {connect} TO {name_of(role)};" for role in state.may_connect)
    return f"{grants} {give} {name_of(state.owner)};"
