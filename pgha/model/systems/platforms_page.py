"""Write the tables of releases and versions into docs/platforms.md.

python -m pgha.model.systems.platforms_page
"""

from collections.abc import Iterable

from pgha import PROJECT
from pgha.model.systems.platforms import RELEASES
from pgha.model.systems.versions import TESTED, Feature, Program
from pgha.model.text import listed

END = "<!-- end -->"
PAGE = PROJECT / "docs" / "platforms.md"


def page(text: str) -> str:
    for name, table in (("releases", _releases()), ("versions", _versions())):
        before, mark, after = text.partition(f"<!-- {name}: written by `make reference` -->\n")
        text = before + mark + table + END + after.partition(END)[2]
    return text


def _releases() -> str:
    rows = list[tuple[str, ...]]()
    for release in RELEASES.values():
        notes = [release.note] if release.note else []
        if not release.has_pgbouncer_exporter:
            notes.append("no metrics of PgBouncer's pools")
        postgresql = f"PostgreSQL {release.postgresql}" if release.postgresql else "no"
        rows.append((release.name, f"**{release.support}**", postgresql, "; ".join(notes)))
    return _table(("System", "State", "Runs without PGDG", "Notes"), rows)


def _versions() -> str:
    rows = list[tuple[str, ...]]()
    for program in Program:
        newer = (f"{version} for PostgreSQL {major}" for major, version in program.newer.items())
        limits = (
            f"Before {listed(feature.since)}: {feature.without}"
            for feature in Feature
            if feature.program is program
        )
        oldest = "; ".join((program.oldest, *newer))
        rows.append((program.title, oldest, TESTED.get(program, ""), "<br>".join(limits)))
    return _table(("Program", "Oldest version", "Newest tested", "What older versions lack"), rows)


def _table(header: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    lines = [header, tuple("---" for _ in header), *rows]
    return "\n" + "".join(f"| {' | '.join(line)} |\n" for line in lines) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(PAGE.read_text()))
