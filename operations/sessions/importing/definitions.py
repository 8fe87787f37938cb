"""Compare the definitions of all objects on both sides, as pg_dump writes them."""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import zip_longest

from pgha.model.text import some
from pgha.operations.sessions.importing import catalog, owners, schema, script
from pgha.operations.sessions.importing.move import Move
from pgha.operations.sessions.importing.script import Entry

Definitions = dict[str, tuple[str, ...]]
# With owners and privileges, which access.py compares: they confine the code of a restored schema.
OPTIONS = ("--schema-only",)
# Since PostgreSQL 18, these constraints have names, which an older side cannot have.
NOT_NULL_NAME = re.compile(r'CONSTRAINT (?:(?:"[^"]*")+|\S+) (?=NOT NULL)')
WIDTH = 80


class Schemas:
    """The schemas of both sides at one time."""

    def __init__(self, move: Move) -> None:
        self._move = move
        self._source = schema.of_source(move, *OPTIONS)
        self._copy = schema.in_cluster(move, move.state.database, *OPTIONS)
        # A deploy adds the extensions and schemas of the settings.
        source = of(self._source)
        added = {str(e) for e in self._copy if e.kind in ("EXTENSION", "SCHEMA")} - source.keys()
        self.definitions = source, {k: v for k, v in of(self._copy).items() if k not in added}

    def differences(self) -> Iterator[str]:
        """Yield a line for each object that differs.

        Another version of PostgreSQL prints the same view in other words, and even the same version
        does so for some expressions once they were restored. So what looks different is restored in
        the cluster, and compared again.
        """
        source, copy = self.definitions
        names = [name for name in source | copy if source.get(name) != copy.get(name)]
        if names:
            owners.require_restorable(self._move)
            source = self._restored(self._source)
            names = [name for name in names if source.get(name) != copy.get(name)]
        if any(name in source and name in copy for name in names):
            copy = self._restored(self._copy)
            names = [name for name in names if source.get(name) != copy.get(name)]
        return (describe(name, source.get(name), copy.get(name)) for name in names)

    def _restored(self, entries: Sequence[Entry]) -> Definitions:
        move, quick = self._move, Entry("SET synchronous_commit = off;")
        locale = catalog.server(move.copy.session)["locale"]
        with schema.temporary_database(move.primary, locale) as database:
            failures = schema.attempt(move, database, [quick, *entries])
            restored = of(schema.in_cluster(move, database, *OPTIONS))
        return restored | of(failure.entry for failure in failures)


def of(entries: Iterable[Entry]) -> Definitions:
    """Return the lines that define each object."""
    definitions: Definitions = {}
    for entry in filter(_is_compared, entries):
        sql = script.OWNED.sub("", script.HEADING.sub("", entry.sql, count=1))
        lines = sql.strip().splitlines()
        if entry.kind in ("TABLE", "FOREIGN TABLE"):  # a subscription finds columns by their names
            lines = sorted(NOT_NULL_NAME.sub("", line).rstrip(",") for line in lines if line)
        elif entry.kind == "USER MAPPING":  # it has a password, which only some users can read
            lines = []
        definitions[str(entry)] = (*definitions.get(str(entry), ()), *lines)
    return definitions


def _is_compared(entry: Entry) -> bool:
    """Return False for what follows the version of PostgreSQL, or of an extension."""
    if entry.kind == "COMMENT":
        return not (entry.name.startswith("EXTENSION ") or entry.name == "SCHEMA public")
    is_public = (entry.kind, entry.name) == ("SCHEMA", "public")
    return entry.kind not in ("", "ACL", "DEFAULT ACL") and not is_public


def describe(name: str, source: Sequence[str] | None, copy: Sequence[str] | None) -> str:
    """Return which side lacks an object, or the first lines that differ."""
    if source is None or copy is None:
        return f"Only in the {'source' if copy is None else 'cluster'}: {name}"
    only = [line for line in source if line not in copy], [x for x in copy if x not in source]
    if not any(only):
        return f"The {name} has the same lines in another order or number"
    old, new = (
        some((f"`{_excerpt(line, others)}`" for line in lines), 3) or "nothing"
        for lines, others in (only, only[::-1])
    )
    return f"The {name} has {old} in the source, but {new} in the cluster"


def _excerpt(line: str, others: Sequence[str]) -> str:
    """Return a line, or the part of a long one where it begins to differ from the others."""
    if len(line) <= WIDTH:
        return line.strip()
    same = [next(n for n, (a, b) in enumerate(zip_longest(line, x)) if a != b) for x in others]
    start = max(max(same, default=0) - WIDTH // 2, 0)
    before = "…" if start else ""
    after = "…" if len(line) > start + WIDTH else ""
    return f"{before}{line[start:][:WIDTH].strip()}{after}"
