"""The SQL that creates tables again, with what was dropped together with them.

pg_dump writes all of it. Its table of contents says which object needs which other one.
"""

import json
import re
import secrets
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any

from pgha.model.procedures.restore import contents
from pgha.model.procedures.restore.contents import Entry
from pgha.model.sql import array, literal
from pgha.model.systems.platforms import version_of
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.sessions.psql import Session
from pgha.operations.sessions.put_back.owners import (
    PER_TRANSACTION,
    Step,
    as_json,
    refuse_same_names,
)

DUMP = "data/pgha-schema.dump"  # it is removed with the copy
PG_EXTENSION = 3079
# A foreign key that was renamed still has the OID that it has in the copy.
KEYS = "SELECT tableoid::int8 AS class, oid::int8 AS id FROM pg_constraint WHERE contype = 'f'"
# Before PostgreSQL 17, only the login of a superuser can change to the grantor in this way.
GRANTOR = r"(?m)^SET SESSION AUTHORIZATION (.+\n(?:GRANT .+\n)+)RESET SESSION AUTHORIZATION;$"


@dataclass(frozen=True)
class Definitions:
    """What to run before and after the rows are loaded.

    + links: attach partitions to a live table, whose default partition may have rows of their range
    + expected: all objects that depended on the tables, as `described` in objects.sql returns them
    + others: the objects beside the tables that are created, by their description
    """

    before: list[Step]
    after: list[Step]
    links: list[Step]
    attempts: list[Step]
    expected: list[Any]
    others: list[str]


class Dump:
    """The definitions in a database of the copy, whose session needs owners.sql."""

    def __init__(self, copy: Database, *options: str) -> None:
        dump = copy.command("pg_dump", "-Fc", "--encoding=UTF8", "-f", DUMP, *options)
        listing, end = copy.tools.command("pg_restore", "--list", DUMP), secrets.token_hex()
        script = f"{dump} && {listing} --verbose && echo {end} && {listing} --section=post-data"
        whole, late = _output(copy, script).split(end)
        self.entries, self._late, self._copy = contents.parse(whole), contents.parse(late), copy

    def database(self) -> Iterator[bytes]:
        """Yield the script that creates the empty database. The dump needs --create."""
        own = ("DATABASE ", "COMMENT - DATABASE ", "SECURITY LABEL - DATABASE ", "ACL - DATABASE ")
        numbers = [
            f"{each.number}\n" for each in self.entries.values() if each.title.startswith(own)
        ]
        restore = self._copy.tools.command("pg_restore", "--create", "-f", "-")
        script = f"cd {self._copy.folder} && {restore} -L <(cat) {DUMP}"
        return self._copy.output(script, "".join(numbers))

    def around_rows(self, entries: Sequence[Entry]) -> tuple[list[Step], list[Step]]:
        """Return the steps before and after the rows. An owner may have revoked its own INSERT."""
        early = [each for each in entries if each.number not in self._late]
        grants = [each for each in early if each.is_grant_in_schema]
        late = [each for each in entries if each.number in self._late]
        first = [each for each in early if not each.is_grant_in_schema]
        before, after = ([*self._by_owner(part)] for part in (first, grants + late))
        steps = self.steps(before + after)
        return steps[: len(before)], steps[len(before) :]

    def _by_owner(self, entries: Sequence[Entry]) -> Iterator[list[Entry]]:
        subjects = self.subjects(entries)
        for _, same in groupby(entries, lambda each: subjects[each.number]["owner"]):
            group = [*same]
            for start in range(0, len(group), PER_TRANSACTION):
                yield group[start : start + PER_TRANSACTION]

    def steps(self, groups: Sequence[Sequence[Entry]]) -> list[Step]:
        """Return a step for each group, for the owner of its first entry."""
        subjects = self.subjects([entry for group in groups for entry in group])
        steps = []
        for group, text in zip(groups, self._statements(groups), strict=True):
            objects = [each for entry in group for each in subjects[entry.number]["objects"] or ()]
            steps.append(Step(subjects[group[0].number]["owner"], text, objects, size=len(group)))
        return steps

    def subjects(self, entries: Sequence[Entry]) -> Mapping[int, Any]:
        """Return the owner and the objects of each entry, by its number."""
        wanted = [[each.number, contents.subjects(self.entries, each)] for each in entries]
        rows = self._copy.session.rows(f"""
            SELECT e -> 0 AS number,
                pg_temp.owner((e #>> '{{1,0,0}}')::oid, (e #>> '{{1,0,1}}')::oid) AS owner,
                (SELECT jsonb_agg(pg_temp.object(class, id, (o -> 2)::bool::int))
                FROM jsonb_array_elements(e -> 1) o, CAST(o ->> 0 AS oid) class,
                    CAST(o ->> 1 AS oid) id WHERE pg_temp.owner(class, id) IS NOT NULL) AS objects
            FROM jsonb_array_elements({as_json(wanted)}) e
        """)
        return {row["number"]: row for row in rows}

    def _statements(self, groups: Sequence[Sequence[Entry]]) -> Iterator[str]:
        """Yield the SQL of each group for EXECUTE, which does not accept psql's commands."""
        lines = [" ".join(str(entry.number) for entry in group) + "\n" for group in groups]
        end, restore = secrets.token_hex(), self._copy.tools.command("pg_restore", "-f", "-")
        script = (
            f"while read -r numbers; do {restore} -L <(printf '%s\\n' $numbers) {DUMP}"
            f" || exit; echo {end}; done"
        )
        for text in _output(self._copy, script, "".join(lines)).split(end)[:-1]:
            text = re.sub(r"(?m)^\\(un)?restrict \w+$", "", text)
            text = re.sub(GRANTOR, r"SET ROLE \1SET ROLE NONE;", text)
            yield text.replace("SET lock_timeout = 0;", "", 1)


def of(
    copy: Database, live: Database, tables: Sequence[int], schemas: Sequence[int]
) -> Definitions:
    dump = Dump(copy, "--schema-only")
    entries = dump.entries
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
    lacking = {(each["class"], each["id"]) for each in missing(live.session, [*described.values()])}
    plan = contents.plan(entries, own, dependents, lacking)
    before, after = dump.around_rows(plan.required)
    filled = [each for each in plan.required if described.get(each.object, {}).get("content")]
    for entry, subject in zip(filled, dump.subjects(filled).values(), strict=True):
        after.append(Step(subject["owner"], described[entry.object]["content"], subject["objects"]))
    steps = iter(dump.steps([*([entry] for entry in plan.last), *plan.optional]))
    links, attempts = [], []
    for entry in plan.last:
        table = described[entries[entry.needs[0]].object]["description"]
        links.append(replace(next(steps), description=f"the link of {table} to its parent"))
    keys = {(each["class"], each["id"]) for each in live.session.rows(KEYS)}
    for group, step in zip(plan.optional, steps, strict=True):
        first = described[group[0].object]
        statement = step.statement + first["content"]
        attempt = Step(step.owner, statement, step.objects, first["description"], first["fallback"])
        is_live = group[0].object not in lacking or group[0].object in keys
        attempts.append(replace(attempt, is_live=is_live))
    created = [entry.object for entry in (*plan.required, *(group[0] for group in plan.optional))]
    refuse_same_names(copy, live, [oid for catalog, oid in created if catalog == PG_EXTENSION])
    others = [
        described[key]["description"] for key in created if key in described and key not in own
    ]
    return Definitions(before, after, links, attempts, expected, others)


def missing(live: Session, objects: Sequence[Any]) -> list[Any]:
    """Return those objects of the copy that the live database does not have."""
    query = f"SELECT o FROM jsonb_array_elements({literal(json.dumps(objects))}) o"
    return [row["o"] for row in live.rows(f"{query} WHERE NOT pg_temp.has(o)")]


def rows(copy: Database, names: Sequence[str]) -> Iterator[bytes]:
    """Yield the script that fills some tables. Without any, pg_dump would take all."""
    dump = copy.command("pg_dump", "--data-only", "--strict-names")
    if version_of(copy.tools.bin) < 17:  # without --filter
        return copy.output(f"xargs -0 {dump}", "".join(f"--table={name}\0" for name in names))
    patterns = (name.replace("\\", "\\\\").replace("\n", "\\n") for name in names)
    return copy.output(f"{dump} --filter=-", "".join(f"include table {p}\n" for p in patterns))


def _output(copy: Database, script: str, stdin: str = "") -> str:
    return b"".join(copy.output(f"cd {copy.folder} && {script}", stdin)).decode()
