"""Each kind of state that a client can leave in a session, and how to find it."""

from typing import Any

from psycopg import Connection

OBJECTS = """
CREATE SEQUENCE numbers;
CREATE FUNCTION has_number() RETURNS bool LANGUAGE plpgsql AS
    'BEGIN RETURN lastval() > 0;
    EXCEPTION WHEN object_not_in_prerequisite_state THEN RETURN false; END';
CREATE FUNCTION tenant() RETURNS text IMMUTABLE LANGUAGE plpgsql AS
    $$BEGIN RETURN current_setting('app.tenant', true); END$$;
CREATE FUNCTION planned_tenant() RETURNS text LANGUAGE plpgsql AS
    'BEGIN RETURN (SELECT public.tenant()); END'
"""
SLOW_TO_RESET = """
DO $$BEGIN
    FOR n IN 1..1500 LOOP EXECUTE format('CREATE TEMP TABLE t%s (a int)', n); END LOOP;
END$$;
SET statement_timeout = 50
"""
OWN_LOCKS = "pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"
# By the statements that DISCARD ALL stands for, as its page in PostgreSQL's manual lists them.
# PgBouncer itself tracks some parameters, and which ones depends on both versions.
KINDS = {
    "CLOSE ALL": {"DECLARE held CURSOR WITH HOLD FOR SELECT": "pg_cursors WHERE is_holdable"},
    "SET SESSION AUTHORIZATION DEFAULT": {
        "SET ROLE app": "current_setting('role') role WHERE role = 'app'"
    },
    "RESET ALL": {
        "SET app.tenant = 'a'": "current_setting('app.tenant', true) tenant WHERE tenant = 'a'",
        "SET lock_timeout = '7s'": "current_setting('lock_timeout') time WHERE time = '7s'",
        "SET search_path = a, public": "current_setting('search_path') path WHERE path ~ '^a'",
        "SET TIME ZONE 'Asia/Tokyo'": "current_setting('TimeZone') zone WHERE zone ~ 'Tokyo'",
    },
    "DEALLOCATE ALL": {"PREPARE own AS SELECT": "pg_prepared_statements WHERE from_sql"},
    "UNLISTEN *": {"LISTEN news": "pg_listening_channels()"},
    "SELECT pg_advisory_unlock_all()": {"SELECT pg_advisory_lock(7)": OWN_LOCKS},
    "DISCARD PLANS": {"SELECT planned_tenant()": "planned_tenant() tenant WHERE tenant = 'a'"},
    "DISCARD TEMP": {
        "CREATE TEMP TABLE kept ()": "pg_class WHERE relnamespace = pg_my_temp_schema()"
    },
    "DISCARD SEQUENCES": {"SELECT nextval('numbers')": "has_number() WHERE has_number"},
}
SOURCES = {statement: source for kind in KINDS.values() for statement, source in kind.items()}


def leave(client: Connection[Any]) -> int:
    """Leave all kinds in one transaction, and return the process that has run it."""
    cursor = client.execute(";".join(["SELECT pg_backend_pid()", *SOURCES]).encode())
    return int(cursor.fetchall()[0][0])


def find(client: Connection[Any]) -> tuple[int, set[str]]:
    """Return the process of a client's next transaction, and the statements that affect it."""
    columns = ", ".join(f"EXISTS (SELECT FROM {source})" for source in SOURCES.values())
    ((pid, *results),) = client.execute(f"SELECT pg_backend_pid(), {columns}".encode())
    return pid, {statement for statement, is_left in zip(SOURCES, results, strict=True) if is_left}
