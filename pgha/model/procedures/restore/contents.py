"""Choose the entries of a dump that put tables back into a database that has other objects."""

import re
from collections.abc import Callable, Iterable, Mapping, Set
from dataclasses import dataclass, replace

Object = tuple[int, int]
"""The OID of a catalog, and that of a row in it."""
PUBLIC = (2615, 2200)
ENTRY = re.compile(r"^(\d+); (\d+) (\d+) (.*)(?:\n;\tdepends on:(.*))?", re.MULTILINE)
# These refer to other objects, which may have changed. A policy does, too, but it protects rows.
OPTIONAL = ("FK CONSTRAINT ", "TRIGGER ", "RULE ", "STATISTICS ")
# These run no code of an owner, which often could not run them.
WITHOUT_CODE = ("ACL ", "DEFAULT ACL ", "PUBLICATION ", "BLOB", "LARGE OBJECT")
# These check the rows of the tables that they need.
CHECKS = ("FK CONSTRAINT ", "CHECK CONSTRAINT ", "TABLE ATTACH ")
PG_CLASS = 1259


@dataclass(frozen=True)
class Entry:
    """A line of `pg_restore --list`.

    + object: without a catalog for a detail of the first entry in `needs`, such as its privileges
    + title: begins with the kind of the entry
    """

    number: int
    object: Object
    title: str
    needs: tuple[int, ...]

    @property
    def must_be_named(self) -> bool:
        """Return whether creating this would do harm: a table would be there without its rows."""
        return self.title.startswith(("TABLE ", "PUBLICATION - ", "EVENT TRIGGER "))

    @property
    def is_grant_in_schema(self) -> bool:
        """Return whether these are the privileges of an object in a schema."""
        return self.title.startswith("ACL ") and not self.title.startswith("ACL - ")


@dataclass(frozen=True)
class Plan:
    """Entries in the order of the dump.

    + last: these attach a partition to a live table, which would otherwise create its indexes twice
    + optional: an object with its details each
    """

    required: list[Entry]
    last: list[Entry]
    optional: list[list[Entry]]


def parse(listing: str) -> dict[int, Entry]:
    entries = {
        int(number): Entry(
            int(number), (int(catalog), int(oid)), title, (*map(int, needs.split()),)
        )
        for number, catalog, oid, title, needs in ENTRY.findall(listing)
    }
    for number, entry in entries.items():
        # The schema public may have no entry. Its privileges then take its place.
        if entry.title.startswith("ACL - SCHEMA public ") and not entries.keys() & entry.needs:
            entries[number] = replace(entry, object=PUBLIC)
        # A view that needs a primary key is first created with only NULLs. This rule is its query.
        if entry.title.startswith("RULE ") and " _RETURN " in entry.title:
            title = "VIEW " + entry.title.removeprefix("RULE ").replace(" _RETURN ", " ")
            for view in (each for each in entries.values() if each.title == title):
                entries[number] = replace(entry, object=(0, 0), needs=(view.number,))
    return entries


def subjects(entries: Mapping[int, Entry], entry: Entry) -> list[tuple[int, int, bool]]:
    """Return the objects that an entry works on, its own first, and whether it reads their rows."""
    if entry.title.startswith(WITHOUT_CODE):
        return []
    needs = [entries[need].object for need in entry.needs if need in entries]
    catalog, oid = entry.object
    own = [(catalog or PG_CLASS, oid)] if oid else needs[:1]
    if entry.title.startswith(CHECKS):
        return [(*each, True) for each in own + [need for need in needs if need[0] == PG_CLASS]]
    return [(*each, entry.title.startswith("MATERIALIZED VIEW ")) for each in own]


def related(entries: Mapping[int, Entry], objects: Set[Object]) -> list[Object]:
    """Return the objects that have an entry, and all that these need."""
    start = (entry for entry in entries.values() if entry.object in objects)
    numbers = _with_needs(entries, start, lambda entry: all(entry.object))
    return [entries[number].object for number in numbers]


def plan(
    entries: Mapping[int, Entry], own: Set[Object], dependents: Set[Object], missing: Set[Object]
) -> Plan:
    """Return what to create.

    + own: the tables with their indexes, constraints and other parts
    + dependents: what DROP … CASCADE would drop with them
    + missing: what the live database does not have
    """

    def is_created(entry: Entry) -> bool:
        return entry.object in missing and not entry.must_be_named

    parts = [entry for entry in entries.values() if entry.object in own]
    essential = (entry for entry in parts if not entry.title.startswith(OPTIONAL))
    dropped = [each for each in entries.values() if each.object in dependents and is_created(each)]
    required = _with_needs(entries, essential, is_created)
    wanted = _with_needs(entries, parts + dropped, is_created) - required
    result = Plan([], [], [])
    groups = {number: [entry] for number, entry in entries.items() if number in wanted}
    for number, entry in entries.items():
        owner = entry.needs[0] if entry.needs and not entry.object[0] else None
        if entry.title.startswith("INDEX ATTACH "):  # its first need may be of a table above both
            owner = next((need for need in entry.needs if need in required), owner)
        others = (entries[need] for need in entry.needs if need in entries and need not in required)
        outside = any(other.title.startswith("TABLE ") for other in others)
        if number in required or (owner in required and not outside):
            result.required.append(entry)
        elif owner in required and not entry.title.startswith("INDEX ATTACH "):
            result.last.append(entry)
        elif owner in groups:
            groups[owner].append(entry)
    result.optional.extend(groups.values())
    return result


def _with_needs(
    entries: Mapping[int, Entry], start: Iterable[Entry], accepts: Callable[[Entry], bool]
) -> set[int]:
    queue = [*start]
    numbers = {entry.number for entry in queue}
    for entry in queue:
        for need in entry.needs:
            if need not in numbers and need in entries and accepts(entries[need]):
                numbers.add(need)
                queue.append(entries[need])
    return numbers
