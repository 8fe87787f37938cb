"""The names of tables, as people type them and as pgha prints them."""

import re
from collections.abc import Collection, Sequence

from pgha.model.errors import ClusterError
from pgha.model.sql import name_of
from pgha.model.text import some

Name = tuple[str, ...]
"""A schema and a table, or one of both."""
ALL = "*"
PART = re.compile(r'\s*(?:"((?:[^"]|"")+)"|([^".]*[^".\s]))\s*(?:\.|$)')


def parse(text: str, folds: bool = True) -> Name:
    """Return the parts of a name. As in SQL, those without quotes are folded to lower case."""
    parts = [*PART.finditer(text)]
    if len(parts) not in (1, 2) or "".join(part[0] for part in parts) != text:
        raise ClusterError(
            f"{text!r} is not the name of a table",
            """Write it as in SQL, such as public.orders or '"Order lines"'.""",
        )
    return tuple(
        quoted.replace('""', '"') if quoted else plain.lower() if folds else plain
        for quoted, plain in (part.groups() for part in parts)
    )


def split(arguments: Sequence[str]) -> list[str]:
    """Return the names in arguments, also between commas; raises ClusterError for a wrong one."""
    texts = [
        text.strip()
        for argument in arguments
        for text in re.findall(r'(?:"[^"]*"|[^,])+', argument.strip()) or [argument]
    ]
    return [text for text in texts if parse(text)]


def written(name: Sequence[str]) -> str:
    """Return a name with the quotes that it needs."""
    return ".".join(p if re.fullmatch(r"[a-z_][a-z0-9_]*", p) else name_of(p) for p in name)


def matches(text: str, name: Sequence[str]) -> bool:
    """Return whether a text can mean a table, in any letter case."""
    wanted, parts = [part.lower() for part in parse(text)], [part.lower() for part in name]
    return wanted in (parts, parts[1:], [*parts[:1], ALL])


def choose(text: str, tables: Collection[Name]) -> list[Name]:
    """Return the one table that a text means, or all of `schema.*`; empty if there is none."""
    candidates = [name for name in tables if matches(text, name)]
    for exact in (parse(text), parse(text, folds=False)):
        for wanted in (exact, ("public", *exact)):
            if chosen := [name for name in candidates if wanted in (name, (name[0], ALL))]:
                return chosen
    if len(candidates) > 1:
        raise ClusterError(
            f"{text} can mean {some(map(written, sorted(candidates)))}",
            "Name the table with its schema.",
        )
    return candidates
