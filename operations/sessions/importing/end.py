"""End an import: remove what it has added to both sides, and its copy of the source's password."""

from collections.abc import Sequence

import click

from pgha.model.errors import ClusterError
from pgha.model.sql import name_of
from pgha.operations.preflight import history
from pgha.operations.sessions.importing import (
    fence,
    obstacles,
    owners,
    remainder,
    replication,
    schema,
)
from pgha.operations.sessions.importing.move import END_FORMER, EXEMPTIONS, Move
from pgha.operations.sessions.psql import SessionError
from pgha.operations.util import manual
from pgha.operations.util.screen import confirm, step


def finish(move: Move, without: Sequence[str]) -> None:
    """Keep the database in the cluster, and give up the way back."""
    state, cluster = move.state, move.copy
    if not state.is_switched:
        raise ClusterError(
            "cannot finish the import: the source still has the writes",
            "Run `pgha import --switch` first. --cancel ends the import and drops the copy.",
        )
    obstacles.require_known(without, [obstacles.LARGE_OBJECTS])
    has_source = _has_source(move)
    if has_source and not without:
        remainder.require_no_late_writes(move)
    confirm("The source receives no more changes, so there is no way back afterwards")
    history.begin()
    state.has_way_back = False
    move.primary.save(state)
    replication.unsubscribe(cluster)
    fence.reopen(cluster)
    if has_source:
        _clean_source(move)
    with step("clean up the cluster"):
        replication.unpublish(cluster)
        fence.remove(cluster)
        replication.unconfine(cluster)
        owners.drop_role(cluster.session, state.name)  # here, since it may have got privileges
        reset = f"ALTER ROLE postgres IN DATABASE {name_of(state.database)} RESET"
        cluster.session.run(";".join(f"{reset} {name}" for name in EXEMPTIONS))
        _forget(move)
    click.echo(f"\nThe import of {state.database} is finished.")
    if has_source:
        click.echo("The source stays read-only by default (default_transaction_read_only).")


def cancel(move: Move) -> None:
    """Leave the source as it was, and drop the copy."""
    state, cluster = move.state, move.copy
    if state.is_switched:
        raise ClusterError(
            "cannot cancel the import: the cluster has the writes",
            "Run `pgha import --back` first. --finish ends the import and keeps the database.",
        )
    has_source = not state.is_dump and _has_source(move)
    confirm(f"This drops the database {state.database} in the cluster")
    history.begin()
    state.is_canceled = True
    move.primary.save(state)
    if has_source:
        fence.reopen(move.source)
    # An interrupted DROP DATABASE leaves one that accepts no connections (-2).
    if move.primary.session.value(
        f"SELECT datconnlimit <> -2 FROM pg_database d JOIN pg_subscription ON subdbid = d.oid"
        f" WHERE subname = '{state.name}'"
    ):
        replication.unsubscribe(cluster)
    if has_source:
        _clean_source(move)
    with step("drop the copy"):
        move.primary.session.run(f"DROP DATABASE IF EXISTS {name_of(state.database)} WITH (FORCE)")
        _forget(move)
    click.echo(f"\nThe import of {state.database} is canceled. Its roles stay in the cluster.")
    if state.database in move.primary.cluster.databases:
        click.echo("The settings name this database: `pgha deploy` creates it again, empty.")


def _has_source(move: Move) -> bool:
    """Return whether the source answers. It may have been deleted, so the user can do without."""
    try:
        move.source.session.run(END_FORMER.format(move.state.name))
    except SessionError as error:
        problem = (
            f"Could not connect to {error.problem}\nIf it still exists, it keeps {move.state.name},"
            ' whose slot can fill its disk: see "Clean up by hand" in docs/moving-in.md.'
        )
        click.echo(manual.with_commands(problem))
        confirm("Only the cluster is cleaned up")
        return False
    return True


def _clean_source(move: Move) -> None:
    with step("clean up the source"):
        replication.unsubscribe(move.source)
        replication.unpublish(move.source)
        fence.remove(move.source)
        replication.unconfine(move.source)


def _forget(move: Move) -> None:
    name, session = move.state.name, move.primary.session
    for role in (name, owners.role_of(name), owners.filler_of(name)):
        owners.drop_role(session, role)
    session.run(schema.DROP_ABANDONED)
    move.primary.forget(move.state)
