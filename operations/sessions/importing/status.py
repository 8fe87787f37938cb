"""How far an import is, and whether both sides are equal."""

import time

import click

from pgha.model.text import size, some
from pgha.operations.sessions.importing import (
    address,
    catalog,
    comparison,
    fence,
    remainder,
    replication,
    subscription,
)
from pgha.operations.sessions.importing.comparison import LAG_SECONDS, Comparison
from pgha.operations.sessions.importing.move import Move
from pgha.operations.util.screen import show


def show_status(move: Move) -> bool:
    """Print the state, the lag and the differences; return whether there are none."""
    state = move.state
    click.echo(f"Import of {address.label(state.source)} into the database {state.database}")
    if state.is_canceled or state.is_dump or not move.primary.has_database(state.database):
        command = "pgha import --cancel" if state.is_canceled else "pgha import"
        _line("state", f"unfinished: run `{command}`")
        return False
    if fence.is_closed(move.writer):
        _line("writes", "STOPPED on both sides. Unless a switch is running, run `pgha import`")
        return False
    _line("writes", f"in {move.writer}; {move.follower} is read-only")
    if not move.is_replicating:
        _line("way back", "none: the source receives no changes")
        return True
    return _show_replication(move) and _show_comparison(move)


def _line(name: str, text: str) -> None:
    click.echo(f"  {name:<10}{text}")


def _show_replication(move: Move) -> bool:
    """Print the lag, and return whether the follower is near enough for a comparison."""
    writer, follower = move.writer, move.follower
    if not replication.is_subscribed(follower):
        _line("state", "unfinished: run `pgha import`")
        return False
    began = time.monotonic()
    is_near = replication.catch_up(writer, follower, LAG_SECONDS)
    seconds = time.monotonic() - began
    slot = replication.slot(writer)
    if slot is None:
        _line("lag", f"the replication slot in {writer} is lost, so {follower} lacks changes")
        return False
    behind = f"more than {LAG_SECONDS} s, {size(slot['unconfirmed'])} of WAL"
    _line("lag", f"{seconds:.2f} s" if is_near else behind)
    _line("WAL kept", f"{size(slot['retains'])} in {writer}")
    copied, tables = replication.copied_tables(follower)
    if copied < tables:
        _line("copied", f"{copied} of {tables} tables")
    if is_near and copied == tables:
        return True
    if move.state.is_switched:
        _line("errors", "see the log of the source")
    elif error := subscription.last_error(move):
        _line("error", error)
    _, differences = comparison.schemas(move)
    show("The schemas differ:", differences)
    return False


def _show_comparison(move: Move) -> bool:
    both = Comparison(move, move.writer, move.follower)
    _, differences = comparison.schemas(move)
    if differences:
        show("The schemas differ:", differences)
        return False
    results = both.tables(catalog.replicated_tables(move.writer.session), is_live=True)
    _line("tables", comparison.summary(results))
    show("Differences:", both.differences(results))
    if busy := [str(result.table) for result in comparison.undecided(results)]:
        show("Not compared, because of a long transaction or the lag:", [some(busy)])
    show("Not compared now, but during a switch:", remainder.listed(move.writer))
    return all(result.is_equal for result in results)
