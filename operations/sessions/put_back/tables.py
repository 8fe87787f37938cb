"""Put whole tables back into the live database, in one transaction."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby
from typing import Any

import click

from pgha.model.errors import ClusterError
from pgha.model.sql import array
from pgha.model.text import count, printable, some
from pgha.operations.sessions.copies.copy import Database, naming_search_path, sql
from pgha.operations.sessions.psql import Session
from pgha.operations.sessions.put_back import choice, definitions, large_objects, owners
from pgha.operations.sessions.put_back.definitions import Definitions
from pgha.operations.sessions.put_back.owners import SUPERUSER, Login, Step
from pgha.operations.util.screen import Line, show, step, warn

MOST_LINES = 15


def put_back(copy: Database, live: Database, texts: Sequence[str], stamp: str) -> None:
    with step("read the definitions"):
        named, schemas = choice.tables(copy, live, texts), choice.schemas(copy, texts)
        copy.session.run(sql("objects") + sql("owners"))
        live.session.run(sql("objects"))
        tables = copy.session.rows(f"SELECT * FROM pg_temp.family({array(named, 'oid')})")
        oids, names = [table["id"] for table in tables], [table["name"] for table in tables]
        plan = definitions.of(copy, live, oids, [*schemas.values()])
        present = f"ARRAY(SELECT to_regclass(n) FROM unnest({array(names)}) n)::oid[]"
        replaced = live.session.rows(f"SELECT * FROM pg_temp.family({present})")
    for table in (*tables, *replaced):
        if table["manager"]:
            raise ClusterError(
                f"cannot put back {table['name']}: it belongs to {table['manager']}",
                "Use --load without a table, and copy the rows from the new database.",
            )
    if replaced:
        warn(
            f"This replaces {some(table['name'] for table in replaced if table['is_top'])}."
            " Queries wait until it is done, and later changes are only in the kept table"
        )
    taken = copy.session.value(f"SELECT pg_temp.relation_names({array(oids, 'oid')})")
    owners.disarm(copy)
    with owners.logged_in(copy, live) as login:
        session = login.session
        session.run(f"{sql('objects')}{sql('set_aside')} SELECT pg_temp.lock({present})")
        users = [Step(**row, is_live=True) for row in session.rows("TABLE users")]
        login.run([Step(**row) for row in session.rows("TABLE detachments")])
        login.become(SUPERUSER)
        session.run(f"CALL pg_temp.set_aside({array(taken)}, 'replaced_{stamp}')")
        _create(copy, login, plan, tables, users, bool(replaced))
        session.run(
            "INSERT INTO problems SELECT 'index ' || name, 'is new, because the parent needs it'"
            f" FROM unnest(pg_temp.relation_names({present})) name"
            f" WHERE name <> ALL ({array(taken)})"
        )
        objects = large_objects.put_back(copy, session, oids)
        problems = {row["object"]: row["problem"] for row in session.rows("TABLE problems")}
        kept = [row["line"] for row in session.rows("TABLE kept")]
        login.commit()
    tops = [table for table in tables if table["is_top"]]
    with step("analyze"):  # PostgreSQL itself changes to each table's owner for this
        live.session.run("".join(f"ANALYZE {table['name']};" for table in tops))
    _report(copy, live, tops, plan, objects, problems, kept)


@naming_search_path()
def _create(
    copy: Database, login: Login, plan: Definitions, tables: Sequence[Any], users: list[Step],
    replaces: bool,
) -> None:  # fmt: skip
    with step("load the rows") as line:
        if any(table["name"].startswith("public.") for table in tables):
            login.session.run("CALL pg_temp.create_public()")
        login.run(plan.before)
        for own in by_owner(tables):
            become_owner(copy, login, own)
            _load(copy, login.session, own, line)
    with step("create indexes and keys"):
        login.run(plan.after)
        # After a failure, the parent would lose a partition that it has now.
        links = [replace(link, description="") for link in plan.links] if replaces else plan.links
        attempts, problems = [*links, *users, *plan.attempts], []
        for attempt, error in zip(attempts, login.run(attempts), strict=True):
            if error:
                problems.append([attempt.description, _fall_back(login, attempt, error)])
        login.become(SUPERUSER)
        login.session.run(
            "INSERT INTO problems SELECT p ->> 0, p ->> 1"
            f" FROM jsonb_array_elements({owners.as_json(problems)}) p; CALL pg_temp.finish()"
        )


def _fall_back(login: Login, attempt: Step, error: str) -> str:
    """Run the fallback of a step that has failed, and return the problem that remains."""
    if not attempt.fallback:
        return f"could not be created: {error}"
    if login.run([replace(attempt, statement=attempt.fallback)]) != [None]:
        return f"could not be created: {error}. It was: {attempt.fallback}"
    return (
        "is NOT VALID, because some rows refer to missing ones."
        " Correct them, then run VALIDATE CONSTRAINT"
    )


def by_owner(tables: Sequence[Any]) -> list[list[Any]]:
    ordered = sorted(tables, key=lambda table: str(table["owner"]))
    return [[*own] for _, own in groupby(ordered, lambda table: table["owner"])]


def become_owner(copy: Database, login: Login, tables: Sequence[Any]) -> None:
    """Take the rights for filling some tables of one owner, which may be unable to reach them."""
    objects = copy.session.value(
        "SELECT jsonb_agg(pg_temp.object('pg_class'::regclass, id, 2))"
        f" FROM unnest({array([table['id'] for table in tables], 'oid')}) id"
    )
    role = login.role_for(tables[0]["owner"])
    owners.refuse_code(role, login.code(role, objects))
    login.become(role, objects)


def _load(copy: Database, session: Session, tables: Sequence[Any], line: Line) -> None:
    for table in (table for table in tables if table["direct_query"]):
        copy.send(table["direct_query"], session, table["name"], line)
    if names := [table["name"] for table in tables if not table["direct_query"]]:
        session.feed(definitions.rows(copy, names), line)


def _report(
    copy: Database, live: Database, tops: list[Any], plan: Definitions, objects: int,
    problems: dict[str, str], kept: list[str],
) -> None:  # fmt: skip
    lines = []
    for table in tops:
        rows = count(copy.session.value(f"SELECT count(*) FROM {table['name']}"), "row")
        lines.append(f"{table['name']}: {rows}{table['remark']}")
    if not live.session.value("to_regproc('pg_temp.has')"):  # a failed cleanup ends the session
        live.session.run(sql("objects"))
    for each in definitions.missing(live.session, plan.expected):
        problems.setdefault(each["description"], "is missing")
    others = [other for other in plan.others if other not in problems]
    if objects:
        others.append(count(objects, "large object"))
    published = live.session.value(
        "SELECT array_agg(DISTINCT pubname) FROM pg_publication_tables WHERE coalesce("
        "pg_partition_root(format('%I.%I', schemaname, tablename)), format('%I.%I', schemaname,"
        f" tablename)::regclass) = ANY ({array([table['name'] for table in tops], 'regclass')})"
    )
    for name in published or ():
        problems[f"publication {name}"] = "has subscribers that need a new copy of the table"
    click.echo(f"\nThe database {live.name} has {count(len(tops), 'table')} back.")
    for heading, items in (("Tables:", lines), ("Also put back:", others)):
        more = [f"and {len(items) - MOST_LINES} more"] if len(items) > MOST_LINES else []
        show(heading, [*map(printable, items[:MOST_LINES]), *more])
    show("Kept under another name, until you drop it:", map(printable, kept))
    show("Not brought back as it was:", (printable(" ".join(each)) for each in problems.items()))
