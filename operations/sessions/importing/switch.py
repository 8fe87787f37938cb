"""Move the writes to the other side: to the cluster, or back to the source.

At most one side is open at any time. Saving `is_switched` decides which one: before that, a failure
opens the old side again; afterwards, the switch can only be completed. `settle` does both.
"""

import secrets
import time
from collections.abc import Iterator, Sequence

import click
import gevent

from pgha.model.databases import ownership
from pgha.model.errors import ClusterError
from pgha.model.secrets.scram import verifier
from pgha.model.settings.databases import RESERVED_ROLES
from pgha.model.sql import TEMPORARY_MARK, literal, name_of
from pgha.model.text import count, every, some
from pgha.operations.preflight import history
from pgha.operations.sessions.importing import (
    access,
    address,
    catalog,
    comparison,
    fence,
    obstacles,
    owners,
    remainder,
    replication,
    start,
)
from pgha.operations.sessions.importing.comparison import Comparison, Result
from pgha.operations.sessions.importing.definitions import Schemas
from pgha.operations.sessions.importing.move import END_FORMER, Move, Side
from pgha.operations.sessions.psql import SessionError
from pgha.operations.util.screen import confirm, show, step

# While writes are stopped: the time for comparing tables again, and the limit for everything.
COMPARE_SECONDS, STOPPED_SECONDS = 5, 60
# The most that what logical replication leaves out may take while writes still continue.
REMAINDER_SECONDS = 15
LAG_SECONDS = 120


def settle(move: Move) -> None:
    """Make both sides match the state: the writer is open, and the follower receives its changes.

    The writer comes first, and needs nothing of the other side.
    """
    replication.unsubscribe(move.writer)
    fence.reopen(move.writer)
    if move.is_replicating and replication.is_subscribed(move.follower):
        replication.confine(move, move.follower)
        replication.enable(move.follower)
    replication.unpublish(move.follower)
    owners.drop_role(move.copy.session, owners.filler_of(move.state.name))


def switch(move: Move, way_back: bool, without: Sequence[str] = ()) -> None:
    """Move the writes to the follower.

    + way_back: the old side receives the changes afterwards
    + without: what logical replication leaves out, and may be lost
    """
    old, new = move.writer, move.follower
    owners.require_safe(move, move.copy, way_back and new is move.copy)
    schemas = _require_complete(move)
    server = catalog.server(old.session)
    if way_back and new is move.copy:
        obstacles.require_way_back(server, catalog.server(new.session))
    names = [*map(str, catalog.not_replicated(old.session)), obstacles.LARGE_OBJECTS]
    obstacles.require_known(without, names)
    show(f"Not copied to {new}:", without)
    show("Roles that cannot log in to the cluster:", _without_password(move))
    confirm(f"Writes stop for some seconds, sessions end, and {old} stays read-only")
    history.begin()
    both = Comparison(move, old, new)
    try:
        results = _prepare(move, both, way_back, without)
        stopped = time.monotonic()
        again = _stop_and_verify(move, both, schemas, results, way_back, without)
    except BaseException:
        _undo(move)
        raise
    move.state.is_switched, move.state.has_way_back = new is move.copy, way_back
    move.state.left_behind = [*without]
    with step(f"open {new}"):
        try:
            move.primary.save(move.state)
            replication.unsubscribe(new)
            fence.reopen(new)
        except SessionError as error:
            raise ClusterError(
                f"writes are stopped on both sides: {error.problem}",
                "Run the same command again as soon as both sides answer.",
            ) from None
        seconds = time.monotonic() - stopped
    settle(move)
    click.echo(
        f"\n{str(new).capitalize()} has the writes now. They were stopped for {seconds:.1f} s.\n"
        f"Equal tables: all {len(results)} before that, and the {again} compared again meanwhile."
    )
    show("Also equal:", remainder.listed(new, without))
    show(f"Left behind in {old}, and not compared:", without)


def _require_complete(move: Move) -> Schemas:
    copied, tables = replication.copied_tables(move.follower)
    if copied < tables or not replication.is_subscribed(move.follower):
        raise ClusterError("the copy is not complete yet", "Run `pgha import` to wait for it.")
    if replication.slot(move.writer) is None:
        raise ClusterError(
            f"cannot switch: the replication slot in {move.writer} is lost, so {move.follower}"
            " lacks changes",
            "Run `pgha import --finish`: the writes stay in the cluster."
            if move.state.is_switched
            else "Run `pgha import --cancel`, and import the database again.",
        )
    schemas = require_same_schemas(move)
    if tables < len(catalog.replicated_tables(move.writer.session)):
        raise ClusterError("new tables are not replicated yet", "Run `pgha import` to add them.")
    return schemas


def require_same_schemas(move: Move) -> Schemas:
    schemas, differences = comparison.schemas(move)
    if differences:
        show("Differences:", differences)
        raise ClusterError(
            "the schemas of both sides differ",
            'See "Change the schema during an import" in docs/moving-in.md.',
        )
    return schemas


def _require_unchanged(move: Move, schemas: Schemas) -> None:
    if Schemas(move).definitions != schemas.definitions or any(access.differences(move)):
        raise ClusterError(
            "a schema or a privilege has changed during the switch",
            "Run the same command again, which shows the differences.",
        )


def _without_password(move: Move) -> Iterator[str]:
    ready = move.primary.session.value(
        "SELECT jsonb_agg(rolname) FROM pg_authid WHERE rolpassword IS NOT NULL"
    )
    roles = catalog.roles(move.source.session)
    used = {role["name"] for role in roles if role["can_login"] and not role["is_superuser"]}
    missing = sorted(used - {*ready} - RESERVED_ROLES)
    if missing and not move.state.is_switched:
        yield f"{every(missing)}: no password yet. Add them to postgresql_roles, and deploy."


def _prepare(move: Move, both: Comparison, way_back: bool, without: Sequence[str]) -> list[Result]:
    """Do everything that takes long, or can fail, while writes continue."""
    old, new = move.writer, move.follower
    if way_back:
        with step("prepare the way back"):
            replication.publish(new)
            if new is move.copy:
                _subscribe_the_source(move)
                replication.confine(move, old)  # now, while a failure still prevents the switch
            else:
                replication.subscribe(old, move.state.source, copies=False)
    if new is move.copy and (owner := start.heir_of_postgres(move)):  # for migrations since then
        new.session.run(ownership.give(new.database, "postgres", owner).sql)
    with step("add triggers"):
        fence.install(old)
    _catch_up(old, new)
    results = both.tables(catalog.replicated_tables(old.session), is_live=True)
    _require_equal(both, results)
    busy = comparison.undecided(results)
    if sum(result.seconds for result in busy) > COMPARE_SECONDS:
        raise ClusterError(
            f"could not compare {some(str(result.table) for result in busy)}",
            "A long transaction or VACUUM uses them, or the lag is more than a second. Run the same"
            " command again later.",
        )
    with step("copy what is not replicated"):
        began = time.monotonic()
        remainder.copy(move, both, without, is_final=False)
        if (seconds := time.monotonic() - began) > REMAINDER_SECONDS:
            raise ClusterError(
                f"cannot switch: the data that is not replicated took {seconds:.0f} s, and writes"
                " would stop for as long",
                "Run the same command again, which copies only what has changed. Or run ALTER TABLE"
                " … SET LOGGED on both sides, or leave data behind with --without NAME.",
                [*remainder.listed(old, without)],
            )
    refresh_views(move)
    if way_back:
        with step("wait for long transactions"):  # or the slot would, while writes are stopped
            replication.create_slot(new, is_trial=True)
            replication.drop_slot(new)
    _catch_up(old, new)
    return results


def _subscribe_the_source(move: Move) -> None:
    """Let the source log in through HAProxy, as a role of this import with a new password."""
    cluster, name, password = move.primary.cluster, move.state.name, secrets.token_hex(24)
    # Any role with CREATEROLE could have created this one, and would keep ADMIN OPTION on it.
    owners.drop_role(move.copy.session, name)
    move.primary.session.run_secret(
        f"CREATE ROLE {name} LOGIN REPLICATION PASSWORD '{verifier(password)}';"
        f" ALTER ROLE {name} SET {TEMPORARY_MARK};"
        f" GRANT pg_read_all_data TO {name};"  # to copy tables that are added later
        f" GRANT CONNECT ON DATABASE {name_of(move.copy.database)} TO {name}"
    )
    login = {
        "host": cluster.haproxy.virtual_ip or ",".join(cluster.client_addresses),
        "port": str(cluster.haproxy.rw_port), "dbname": move.copy.database, "user": name,
        "password": password, "sslmode": "require", "channel_binding": "require",
    }  # fmt: skip
    # A managed service cannot be given the cluster's CA. Channel binding takes its place: the other
    # end of the TLS connection has to know the role's verifier. libpq 12 lacks this option.
    is_waived = move.state.source.get("channel_binding") == "disable"
    if is_waived and catalog.server(move.source.session)["version"] == 12:
        del login["channel_binding"]
    try:
        replication.subscribe(move.source, login, copies=False)
    except SessionError as error:
        if "channel_binding" in error.message:
            raise ClusterError(
                "there is no way back: PostgreSQL 12 cannot authenticate the cluster",
                "To accept any server, first run `pgha import` with the address above and the"
                f" options of this import. {obstacles.NO_WAY_BACK}",
                [address.shown(move.state.source, channel_binding="disable")],
            ) from None
        raise ClusterError(
            f"there is no way back: the source could not subscribe to {address.label(login)}:"
            f" {error.message}",
            f'See "The way back" in docs/moving-in.md. {obstacles.NO_WAY_BACK}',
        ) from None


def _catch_up(old: Side, new: Side) -> None:
    with step("catch up"):
        if not replication.catch_up(old, new, LAG_SECONDS):
            raise ClusterError(
                f"{new} has not caught up with {old} in {LAG_SECONDS} s",
                "Look at `pgha import --status`.",
            )


def _require_equal(both: Comparison, results: Sequence[Result]) -> None:
    if differences := both.differences(results):
        show("Differences:", differences)
        raise ClusterError(
            "cannot switch, because tables differ", 'See "Tables differ" in docs/moving-in.md.'
        )


def _stop_and_verify(
    move: Move,
    both: Comparison,
    schemas: Schemas,
    results: list[Result],
    way_back: bool,
    without: Sequence[str],
) -> int:
    """Close the writer, and complete the follower. Returns how many tables were compared again."""
    old, new = move.writer, move.follower
    too_long = ClusterError(
        f"the switch has not ended within {STOPPED_SECONDS} s",
        "The last step above shows what took long. Run the same command again when it is quiet.",
    )
    with gevent.Timeout(STOPPED_SECONDS, too_long):
        with step(f"stop writes in {old}"):
            fence.close(old)
        _catch_up(old, new)
        with step("compare again") as progress:
            _require_unchanged(move, schemas)
            again = [both.table(result.table) for result in within_time(results)]
            progress.detail = count(len(again), "table")
        _require_equal(both, again)
        with step("copy what is not replicated again"):
            remainder.copy(move, both, without, is_final=True)
        with step("set the sequences") as progress:
            progress.detail = count(_copy_sequences(old, new), "sequence")
        if way_back:
            # Only now: an older slot would send the old side its own changes again.
            replication.create_slot(new)
        # A subscription does not wait for replicas, so a failover of the new side could still lose
        # rows that were compared. This commit waits until its synchronous replicas have them.
        replication.mark(new.session)
    return len(again)


def within_time(results: Sequence[Result]) -> Iterator[Result]:
    """Yield the tables that were too busy, then as many others as take COMPARE_SECONDS."""
    seconds = 0.0
    for result in sorted(results, key=lambda result: (result.is_equal, result.seconds)):
        seconds += result.seconds
        if seconds <= COMPARE_SECONDS or not result.is_equal:
            yield result


def _copy_sequences(old: Side, new: Side) -> int:
    sequences = [
        relation.sql for relation in catalog.relations(old.session) if relation.kind == "S"
    ]
    for first in range(0, len(sequences), 100):
        rows = old.session.rows(
            " UNION ALL ".join(
                f"SELECT {literal(name)} AS name, last_value, is_called FROM {name}"
                for name in sequences[first : first + 100]
            )
        )
        values = (
            f"setval({literal(r['name'])}, {r['last_value']}, {r['is_called']})" for r in rows
        )
        new.session.run(f"SELECT {', '.join(values)}")
    return len(sequences)


def refresh_views(move: Move) -> None:
    """Fill the materialized views, which logical replication leaves out."""
    old, new = move.writer, move.follower
    filled = {r.sql for r in catalog.relations(old.session) if r.kind == "m" and r.is_populated}
    # In the order of their creation, each view comes after those that it reads.
    views = [relation.sql for relation in catalog.relations(new.session) if relation.sql in filled]
    if views:
        owners.require_refreshable(move, new)
        with step("refresh materialized views"):
            for view in views:
                _refresh(new, view)


def _refresh(side: Side, view: str) -> None:
    try:
        side.session.run(
            f"BEGIN; SET LOCAL row_security = on; SET LOCAL search_path = DEFAULT;"
            f" REFRESH MATERIALIZED VIEW {view}; ANALYZE {view}; COMMIT"
        )
    except SessionError as error:
        if not error.code:
            raise
        start.show_search_paths(side, "on both sides")
        raise ClusterError(
            f"could not refresh the materialized view {view} in {error.problem}",
            "Since PostgreSQL 17, its functions have to name schemas, or need ALTER FUNCTION … SET"
            " search_path. Correct the cause on both sides, and run the same command again.",
        ) from None


def _undo(move: Move) -> None:
    """Open the old side again, and remove what a switch has prepared."""
    # Both sessions may still be in a transaction.
    for side in (move.source, move.copy):
        side.session.close()
        side.second_session.close()
    try:
        move.writer.session.run(END_FORMER.format(move.state.name))
        fence.reopen(move.writer)
    except SessionError as error:
        raise ClusterError(
            f"the switch has failed, and writes may be stopped on both sides: {error.problem}",
            'Run `pgha import` to allow them, or see "Clean up by hand" in docs/moving-in.md.',
        ) from None
    click.echo(f"Not switched: {move.writer} accepts writes.", err=True)
    move.follower.session.run(END_FORMER.format(move.state.name))
    settle(move)
