"""Load a whole database of the copy into the cluster, under its own name or a new one."""

from contextlib import closing
from itertools import accumulate

import click

from pgha.model.errors import ClusterError
from pgha.model.sql import DATABASE_ACL, IS_UNFINISHED, UNFINISHED, literal, name_of
from pgha.model.text import printable, size
from pgha.operations.sessions import clients
from pgha.operations.sessions.copies.copy import Database, sql
from pgha.operations.sessions.put_back import definitions, owners, tables
from pgha.operations.sessions.put_back.owners import PER_TRANSACTION
from pgha.operations.util.screen import Line, show, step

DROP_UNFINISHED = f"""
SELECT format('DROP DATABASE %I (FORCE)', datname) FROM pg_database WHERE {IS_UNFINISHED} \\gexec
"""
# A grantor comes before the roles that have the privilege from it.
MAY_CONNECT = f"""
SELECT role, format('SET ROLE %s; GRANT CONNECT ON DATABASE %I TO %I %s; SET ROLE NONE;',
    grantor::regrole, datname, role, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) AS again
FROM pg_database, {DATABASE_ACL} WITH ORDINALITY,
    coalesce(pg_get_userbyid(nullif(grantee, 0)), 'public') role
WHERE datname = current_database() AND privilege_type = 'CONNECT' ORDER BY ordinality
"""
PROPERTIES = """
SELECT datconnlimit, shobj_description(oid, 'pg_database') AS comment, pg_database_size(oid) AS size
FROM pg_database WHERE datname = {}
"""
RELATIONS = """
SELECT oid::int8 AS id, oid::regclass::text AS name, pg_get_userbyid(relowner) AS owner
FROM pg_class WHERE relkind IN ('r', 'S') AND relpersistence <> 't' AND oid >= 16384
"""


def make_room(live: Database) -> None:
    """Drop what an interrupted run has left, and refuse to replace any other database."""
    with closing(live.other().session) as session:
        session.run(DROP_UNFINISHED)
        if session.rows(PROPERTIES.format(literal(live.name))):
            raise ClusterError(
                f"cannot put back the database {live.name}: it exists",
                "Name the tables to put back, or use --load for a copy with another name. If it"
                " was created again after the accident, rename it first.",
            )


def load(copy: Database, live: Database) -> None:
    name, shared = name_of(live.name), live.other().session
    left_out = _leave_out(
        copy, shared.value("current_setting('cron.database_name', true)") == live.name
    )
    (old,) = copy.session.rows(PROPERTIES.format(literal(copy.name)))
    copy.session.close()
    # pg_dump --create takes all of this from the copy.
    with closing(copy.other("template1").session) as session:
        if copy.name != live.name:
            session.run(f"ALTER DATABASE {name_of(copy.name)} RENAME TO {name}")
        session.run(_properties(name, 0, UNFINISHED))
    renamed = copy.other(live.name)
    with step("load the database") as line, closing(renamed.session):
        reopen = _fill(renamed, live, line)
    with step("analyze"), closing(live.session):
        live.session.run("ANALYZE")  # PostgreSQL itself changes to each table's owner for this
    shared.run(_properties(name, old["datconnlimit"], old["comment"], reopen))
    what = "is back" if copy.name == live.name else f"is loaded as {live.name}"
    click.echo(f"\nThe database {copy.name} {what}, with {size(old['size'])}.")
    show("Left out:", map(printable, left_out))


def _fill(copy: Database, live: Database, line: Line) -> str:
    """Create the database, and return the SQL that lets clients in."""
    copy.session.run(sql("owners"))
    sections = ("--section=pre-data", "--section=post-data")
    dump = definitions.Dump(copy, "--create", "--no-subscriptions", *sections)
    before, after = dump.around_rows([*dump.entries.values()])
    with closing(live.other().session) as session:
        session.feed(dump.database(), line)
    grants = live.session.rows(MAY_CONNECT)
    clients.keep_out(live.session, live.name, {each["role"] for each in grants})
    live.session.run(_properties(name_of(live.name), -1, UNFINISHED))

    def run(steps: list[owners.Step]) -> None:
        while steps:  # each transaction needs a login of its own
            sizes = accumulate(each.size for each in steps)
            number = sum(total <= PER_TRANSACTION for total in sizes)
            with owners.logged_in(copy, live) as login:
                login.run(steps[:number])
                login.commit()
            steps = steps[number:]

    run(before)
    relations = copy.session.rows(f"{RELATIONS} ORDER BY relowner")
    for start in range(0, len(relations), PER_TRANSACTION):
        with owners.logged_in(copy, live) as login:
            for own in tables.by_owner(relations[start : start + PER_TRANSACTION]):
                tables.become_owner(copy, login, own)
                login.session.feed(definitions.rows(copy, [each["name"] for each in own]), line)
            login.commit()
    large_objects = copy.command("pg_dump", "--section=data", "--exclude-table-data=*.*")
    live.session.feed(copy.output(large_objects), line)
    run(after)
    return "".join(each["again"] for each in grants)


def _properties(name: str, limit: int, comment: str | None, grants: str = "") -> str:
    return (
        f"BEGIN; {grants} ALTER DATABASE {name} CONNECTION LIMIT {limit};"
        f" COMMENT ON DATABASE {name} IS {literal(comment or '')}; COMMIT"
    )


def _leave_out(copy: Database, may_have_cron: bool) -> list[str]:
    """Remove from the copy what the new database cannot have; return all that it will lack."""
    query = """
        SELECT format('subscription %I, which would take changes from its publisher', subname) line
        FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
        WHERE datname = current_database()
        UNION ALL SELECT format('the rows of %s: backups have no unlogged rows', oid::regclass)
        FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'
    """
    lines = [row["line"] for row in copy.session.rows(query)]
    cron = "SELECT true FROM pg_extension WHERE extname = 'pg_cron'"
    if not may_have_cron and copy.session.value(cron):
        objects = (
            "SELECT DISTINCT pg_describe_object(classid, objid, 0) line FROM pg_depend,"
            " pg_identify_object(classid, objid, 0) WHERE schema NOT IN ('cron', 'pg_toast')"
            " AND classid IN ('pg_class'::regclass, 'pg_proc'::regclass)"
        )
        copy.session.run(f"CREATE TEMP TABLE old AS {objects}; DROP EXTENSION pg_cron CASCADE")
        lines.append("pg_cron and its jobs, which only one database of a cluster can have")
        dropped = copy.session.rows(f"TABLE old EXCEPT {objects}")
        lines += [f"{row['line']}, which needs pg_cron" for row in dropped]
    return lines
