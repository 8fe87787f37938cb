"""Put whole tables back into the live database, in one transaction."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from typing import Any

import click

from pgha.model.errors import ClusterError
from pgha.model.sql import array, literal
from pgha.model.systems.platforms import version_of
from pgha.model.text import count, printable, some
from pgha.operations.sessions.copies.copy import Database, naming_search_path, sql
from pgha.operations.sessions.put_back import choice, definitions, large_objects
from pgha.operations.sessions.put_back.definitions import Definitions
from pgha.operations.util.screen import show, step, warn

# Other sessions wait behind a lock that is not granted yet.
LOCK_TIMEOUT = "SET LOCAL lock_timeout = '30s'"
# The default privileges of postgres would add privileges that the tables did not have. So a role
# without any creates them. It ends with the transaction, and no other session ever sees it.
CREATOR = "pgha_put_back"
MOST_LINES = 15


def put_back(copy: Database, live: Database, texts: Sequence[str], stamp: str) -> None:
    with step("read the definitions"):
        named, schemas = choice.tables(copy, live, texts), choice.schemas(copy, texts)
        copy.session.run(sql("objects"))
        live.session.run(sql("objects") + sql("set_aside"))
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
    live.session.run(
        f"BEGIN; {LOCK_TIMEOUT}; CREATE ROLE {CREATOR} SUPERUSER;"
        f" SELECT pg_temp.set_aside({present}, {array(taken)}, 'replaced_{stamp}')"
    )
    _create(copy, live, plan, tables)
    live.session.run(
        "INSERT INTO problems SELECT 'index ' || name, 'is new, because the parent needs it'"
        f" FROM unnest(pg_temp.relation_names({present})) name"
        f" WHERE name <> ALL ({array(taken)})"
    )
    objects = large_objects.put_back(copy, live, oids)
    live.session.run(f"RESET ROLE; REASSIGN OWNED BY {CREATOR} TO postgres; DROP ROLE {CREATOR}")
    live.session.run("COMMIT")
    tops = [table for table in tables if table["is_top"]]
    with step("analyze"):
        live.session.run("".join(f"ANALYZE {table['name']};" for table in tops))
    _report(copy, live, tops, plan, objects)


@naming_search_path()
def _create(copy: Database, live: Database, plan: Definitions, tables: Sequence[Any]) -> None:
    session, names = live.session, [table["name"] for table in tables]
    with step("load the rows") as line:
        if any(name.startswith("public.") for name in names):
            session.run("CALL pg_temp.create_public()")
        session.run(f"SET ROLE {CREATOR}; {plan.before}")
        for table in (table for table in tables if table["direct_query"]):
            copy.send(table["direct_query"], session, table["name"], line)
            names.remove(table["name"])
        if names:  # without any, pg_dump would take all tables
            session.feed(_dump_rows(copy, names), line)
    with step("create indexes and keys"):
        session.run(f"{LOCK_TIMEOUT}; SET ROLE {CREATOR}; {plan.after}")
        links, attempts = (
            literal(json.dumps([*map(asdict, each)])) for each in (plan.links, plan.attempts)
        )
        session.run(f"CALL pg_temp.reconnect({links}, {attempts}, '{CREATOR}')")


def _dump_rows(copy: Database, names: Sequence[str]) -> Iterator[bytes]:
    dump = copy.command("pg_dump", "--data-only", "--strict-names")
    if version_of(copy.tools.bin) < 17:  # without --filter
        return copy.output(f"xargs -0 {dump}", "".join(f"--table={name}\0" for name in names))
    patterns = (name.replace("\\", "\\\\").replace("\n", "\\n") for name in names)
    return copy.output(f"{dump} --filter=-", "".join(f"include table {p}\n" for p in patterns))


def _report(
    copy: Database, live: Database, tops: list[Any], plan: Definitions, objects: int
) -> None:
    lines = []
    for table in tops:
        rows = count(copy.session.value(f"SELECT count(*) FROM {table['name']}"), "row")
        lines.append(f"{table['name']}: {rows}{table['remark']}")
    problems = {row["object"]: row["problem"] for row in live.session.rows("TABLE problems")}
    for each in definitions.missing(live, plan.expected):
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
    kept = [row["line"] for row in live.session.rows("TABLE kept")]
    for heading, items in (("Tables:", lines), ("Also put back:", others)):
        more = [f"and {len(items) - MOST_LINES} more"] if len(items) > MOST_LINES else []
        show(heading, [*map(printable, items[:MOST_LINES]), *more])
    show("Kept under another name, until you drop it:", map(printable, kept))
    show("Not brought back as it was:", (printable(" ".join(each)) for each in problems.items()))
