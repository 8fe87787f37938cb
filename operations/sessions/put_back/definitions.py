"""The SQL that creates tables again, with what was dropped together with them.

pg_dump writes all of it. Its table of contents says which object needs which other one.
"""

import json
import re
import secrets
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from pgha.model.procedures.restore import contents
from pgha.model.procedures.restore.contents import Entry
from pgha.model.sql import array, literal
from pgha.operations.sessions.copies.copy import Database

DUMP = "data/pgha-schema.dump"  # it is removed with the copy


@dataclass(frozen=True)
class Attempt:
    """An object without which the tables are still put back.

    + fallback: what to run if `statement` fails
    """

    description: str
    statement: str
    fallback: str | None


@dataclass(frozen=True)
class Definitions:
    """What to run before and after the rows are loaded.

    + links: attach partitions to a live table, whose default partition may have rows of their range
    + expected: all objects that depended on the tables, as `described` in objects.sql returns them
    + others: the objects beside the tables that are created, by their description
    """

    before: str
    after: str
    links: list[Attempt]
    attempts: list[Attempt]
    expected: list[Any]
    others: list[str]


def of(
    copy: Database, live: Database, tables: Sequence[int], schemas: Sequence[int]
) -> Definitions:
    dump = copy.command("pg_dump", "-Fc", "--schema-only", "--encoding=UTF8", "-f", DUMP)
    listing = copy.tools.command("pg_restore", "--list", "--verbose", DUMP)
    entries = contents.parse(_output(copy, f"{dump} && {listing}"))
    parts = copy.session.rows(f"SELECT * FROM pg_temp.parts({array(tables, 'oid')})")
    own = {(part["class"], part["id"]) for part in parts}
    expected = copy.session.rows(
        f"SELECT d.* FROM pg_temp.dependents({array(tables, 'oid')}, {array(schemas, 'oid')}) o,"
        " pg_temp.described(o.class, o.id, o.sub) d"
    )
    dependents = {(each["class"], each["id"]) for each in expected if not each["sub"]}
    related = literal(json.dumps(contents.related(entries, own | dependents)))
    described = {
        (each["class"], each["id"]): each
        for each in copy.session.rows(
            f"SELECT d.* FROM jsonb_array_elements({related}) o,"
            " pg_temp.described((o -> 0)::int8, (o -> 1)::int8, 0) d"
        )
    }
    lacking = {(each["class"], each["id"]) for each in missing(live, [*described.values()])}
    plan = contents.plan(entries, own, dependents, lacking)
    before, after, *rest = _statements(copy, plan)
    # These run through EXECUTE, which does not accept psql's commands.
    statements = (re.sub(r"(?m)^\\(un)?restrict \w+$", "", text) for text in rest)
    needed = [described[entry.object] for entry in plan.required if entry.object in described]
    links, attempts = [], []
    for entry in plan.last:
        table = described[entries[entry.needs[0]].object]["description"]
        links.append(Attempt(f"the link of {table} to its parent", next(statements), None))
    for group, statement in zip(plan.optional, statements, strict=True):
        first = described[group[0].object]
        statement += first["content"]
        attempts.append(Attempt(first["description"], statement, first["fallback"]))
    created = [entry.object for entry in (*plan.required, *(group[0] for group in plan.optional))]
    others = [
        described[key]["description"] for key in created if key in described and key not in own
    ]
    content = "".join(each["content"] for each in needed)
    return Definitions(before, after + content, links, attempts, expected, others)


def missing(live: Database, objects: Sequence[Any]) -> list[Any]:
    """Return those objects of the copy that the live database does not have."""
    query = f"SELECT o FROM jsonb_array_elements({literal(json.dumps(objects))}) o"
    return [row["o"] for row in live.session.rows(f"{query} WHERE NOT pg_temp.has(o)")]


def _statements(copy: Database, plan: contents.Plan) -> list[str]:
    """Return the SQL before and after the rows, of each last entry, and of each optional group."""

    def line(group: Sequence[Entry], option: str = "--schema-only") -> str:
        return " ".join([option, *(str(entry.number) for entry in group)]) + "\n"

    lines = [line(plan.required, f"--section={name}") for name in ("pre-data", "post-data")]
    lines += map(line, (*([entry] for entry in plan.last), *plan.optional))
    end, restore = secrets.token_hex(), copy.tools.command("pg_restore", "-f", "-")
    script = (
        f"while read -r option numbers; do {restore} $option -L <(printf '%s\\n' $numbers) {DUMP}"
        f" || exit; echo {end}; done"
    )
    texts = _output(copy, script, "".join(lines)).split(end)[:-1]
    return [text.replace("SET lock_timeout = 0;", "", 1) for text in texts]


def _output(copy: Database, script: str, stdin: str = "") -> str:
    return b"".join(copy.output(f"cd {copy.folder} && {script}", stdin)).decode()
