"""Logical replication from one side to the other. Each function can be repeated."""

import json
from collections.abc import Mapping, Sequence

from pgha.model.errors import ClusterError
from pgha.model.postgres.session import SINCE
from pgha.model.sql import TEMPORARY_MARK, literal, name_of
from pgha.operations.sessions.importing import address, catalog, obstacles, owners
from pgha.operations.sessions.importing.catalog import Relation, Server
from pgha.operations.sessions.importing.move import EXEMPTIONS, Move, Side
from pgha.operations.sessions.psql import Session
from pgha.operations.util.wait import within

# A commit that flushes the WAL before it, and that no subscriber receives: it changes no table.
MARK = "SELECT to_jsonb(pg_current_wal_insert_lsn()) FROM lo_unlink(lo_create(0))"
OWNER = """
SELECT pg_get_userbyid(subowner) FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
WHERE subname = '{}' AND datname = current_database()"""
RELEASED_SECONDS = 60


def publish(side: Side) -> None:
    """Publish all tables. FOR ALL TABLES would need a superuser."""
    tables = catalog.replicated_tables(side.session)
    if problem := next(obstacles.of_tables(tables), None):
        raise ClusterError(f"cannot replicate all tables of {side}", problem)
    rows = side.session.rows(f"SELECT * FROM pg_publication_tables WHERE pubname = '{side.name}'")
    published = {(row["schemaname"], row["tablename"]) for row in rows}
    if not side.session.value(f"SELECT true FROM pg_publication WHERE pubname = '{side.name}'"):
        side.session.run(f"CREATE PUBLICATION {side.name}")
    new = [f"ONLY {table.sql}" for table in tables if (table.schema, table.name) not in published]
    if new:
        side.session.run(f"ALTER PUBLICATION {side.name} ADD TABLE {', '.join(new)}")


def create_slot(side: Side, is_trial: bool = False) -> None:
    """Keep all changes from now on. This waits for the server's open transactions."""
    if slot(side) is None:
        # If this side's replicas copy slots, the replication survives its failovers.
        copies = side.session.value("SELECT current_setting('sync_replication_slots', true)::bool")
        failover = ", failover => true" if copies and not is_trial else ""
        side.session.run(
            f"SELECT pg_create_logical_replication_slot('{side.name}', 'pgoutput'{failover})"
        )


def slot(side: Side) -> dict[str, int] | None:
    """Return how many bytes of WAL the slot `retains`, and how many are `unconfirmed`."""
    rows = side.session.rows(
        "SELECT pg_current_wal_lsn() - restart_lsn AS retains,"
        " pg_current_wal_lsn() - confirmed_flush_lsn AS unconfirmed FROM pg_replication_slots"
        f" WHERE slot_name = '{side.name}' AND restart_lsn IS NOT NULL"
    )
    return rows[0] if rows else None


def drop_slot(side: Side) -> None:
    own = f"FROM pg_replication_slots WHERE slot_name = '{side.name}'"

    def is_dropped() -> bool:
        side.session.run(f"SELECT pg_drop_replication_slot(slot_name) {own} AND NOT active")
        return not side.session.value(f"SELECT true {own}")

    if not within(is_dropped, RELEASED_SECONDS):
        raise ClusterError(
            f"could not drop the replication slot {side.name} in {side}: it is in use",
            "End its process (active_pid in pg_replication_slots), and run the same command again.",
        )


def unpublish(side: Side) -> None:
    drop_slot(side)
    side.session.run(f"DROP PUBLICATION IF EXISTS {side.name}")


def subscribe(side: Side, login: Mapping[str, str], copies: bool) -> None:
    """Create the subscription, disabled. This shows that the side can connect to the other one.

    + copies: the rows that exist already
    """
    # synchronous_commit stays off. One process applies all commits, and could not follow a busy
    # source if each one waited for a replica. So a failover can lose rows of the copy, which the
    # comparison before each switch finds. The switch waits for all WAL before it is saved.
    options = f"enabled = false, create_slot = false, copy_data = {copies}"
    if side.session.value("SELECT current_setting('server_version_num')::int >= 160000"):
        # `has_applied` relies on transactions that arrive one after the other.
        options += ", streaming = off"
    side.session.run_secret(
        f"CREATE SUBSCRIPTION {side.name} CONNECTION {literal(address.conninfo(login))}"
        f" PUBLICATION {side.name} WITH ({options})"
    )


def is_subscribed(side: Side) -> bool:
    query = f"SELECT true FROM pg_subscription WHERE subname = '{side.name}'"
    return bool(side.session.value(query))


def confine(move: Move, side: Side) -> None:
    """Let the subscription apply changes with the rights of the tables' owners, or refuse.

    If it cannot change to the owner of each table, it runs as its own owner. That becomes a role
    with no other rights, if the user can create one.
    """
    server, tables = catalog.server(side.session), catalog.replicated_tables(side.session)
    is_old, role = server["version"] < 16, owners.applier(side, tables)
    owners.require_confined(move, side, tables, role)
    alter = f"ALTER SUBSCRIPTION {side.name}"
    statements = [] if is_old else [f"{alter} SET (run_as_owner = {bool(role)})"]
    if not role:
        statements.append(f"{alter} OWNER TO CURRENT_USER")
        # With the database's parameter `role`, it would start as an owner, who can undo that.
        if not owners.own_roles(server):
            statements.append(f"{_alter_user(side)} SET role = none")
    elif role != server["user"]:
        statements += _prepare_role(side, role, tables, server)
        statements += _give_subscription(side, role, server)
    side.session.run(";".join(["BEGIN", *statements, "COMMIT"]))


def _prepare_role(side: Side, role: str, tables: Sequence[Relation], server: Server) -> list[str]:
    """Return the statements for a role with the rights of the tables' owners.

    An existing role is dropped at once, unless it owns the subscription. Any role with CREATEROLE
    could have created it, and would keep ADMIN OPTION on it.
    """
    statements = []
    if side.session.value(OWNER.format(side.name)) != role:
        owners.drop_role(side.session, role)
        statements.append(f"CREATE ROLE {role}")
    bypass = "BYPASSRLS" if any(table.has_row_security for table in tables) else "NOBYPASSRLS"
    # An owner's code can give the role a password, but cannot make that valid.
    statements.append(f"ALTER ROLE {role} LOGIN {bypass} VALID UNTIL '-infinity'")
    statements.append(owners.grants(side, role, tables))
    if _is_superuser(side):
        statements.append(f"ALTER ROLE {role} SET {TEMPORARY_MARK}")
    parameters = {**EXEMPTIONS, "lc_monetary": "C"}  # as the other side writes
    for name, value in parameters.items():
        if server["version"] >= SINCE.get(name, 0):
            statements.append(f"ALTER ROLE {role} SET {name} = {literal(value)}")
    return statements


def _give_subscription(side: Side, role: str, server: Server) -> list[str]:
    """Return the statements that make an ordinary role the owner of the subscription."""
    alter = f"ALTER SUBSCRIPTION {side.name}"
    give = f"{alter} OWNER TO {role}"
    if server["version"] < 16:  # only a superuser can get a subscription
        return [f"ALTER ROLE {role} SUPERUSER", give, f"ALTER ROLE {role} NOSUPERUSER"]
    if _is_superuser(side):
        return [f"{alter} SET (password_required = false)", give]
    return [f"GRANT {role} TO CURRENT_USER WITH INHERIT TRUE, SET TRUE", give]


def _is_superuser(side: Side) -> bool:
    return bool(side.session.value("SELECT rolsuper FROM pg_roles WHERE rolname = current_user"))


def unconfine(side: Side) -> None:
    """Remove what the subscription has needed."""
    owners.drop_role(side.session, owners.role_of(side.name))
    if "none" in owners.own_roles(catalog.server(side.session)):
        side.session.run(f"{_alter_user(side)} RESET role")


def _alter_user(side: Side) -> str:
    return f"ALTER ROLE CURRENT_USER IN DATABASE {name_of(side.database)}"


def enable(side: Side) -> None:
    side.session.run(f"ALTER SUBSCRIPTION {side.name} ENABLE")


def unsubscribe(side: Side) -> None:
    """Drop the subscription, also if the other side is unreachable. Its slot stays."""
    if is_subscribed(side):
        alter = f"ALTER SUBSCRIPTION {side.name}"
        side.session.run(
            f"{alter} DISABLE; {alter} SET (slot_name = NONE); DROP SUBSCRIPTION {side.name}"
        )


def copied_tables(side: Side) -> tuple[int, int]:
    """Return how many tables the subscription has copied, and how many it has."""
    (row,) = side.session.rows(
        "SELECT count(*) FILTER (WHERE srsubstate = 'r') AS copied, count(*) AS all FROM"
        " pg_subscription_rel JOIN pg_subscription s ON s.oid = srsubid"
        f" WHERE subname = '{side.name}'"
    )
    return row["copied"], row["all"]


def mark(session: Session) -> str:
    """Return a position in the WAL that is behind every commit so far."""
    return str(json.loads(session.run(MARK)))


def has_applied(side: Side, position: str) -> bool:
    """Return whether every commit before a mark is visible on this side.

    The subscription applies each transaction before it receives anything of the next one.
    """
    return bool(
        side.session.value(
            f"SELECT bool_or(received_lsn > '{position}') FROM pg_stat_subscription"
            f" WHERE subname = '{side.name}' AND relid IS NULL"
        )
    )


def catch_up(writer: Side, follower: Side, seconds: float) -> bool:
    """Return whether the follower has applied all commits until now in time."""
    position = mark(writer.session)
    return within(lambda: has_applied(follower, position), seconds)
