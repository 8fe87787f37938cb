"""The SQL that pg_dump writes for a schema, as an entry for each object."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from pgha.model.errors import ClusterError
from pgha.model.text import some

# pg_dump's comment above each object, and the parameters that it sets for this and later ones.
HEADING = re.compile(
    r"^(?:SET default_table_access_method = .*\n\n)?--\n"
    r"-- Name: (.*); Type: ([A-Z ]+); Schema: (.*); Owner: (.*)\n--\n"
    r"|^--\n-- PostgreSQL database dump complete\n",
    re.MULTILINE,
)
# A heading inside a string, a name or a function's body is none: its text must not become SQL.
TOKEN = re.compile(rf"""{HEADING.pattern}|--.*|'[^']*'|"[^"]*"|(\$\w*\$)(?s:.*?)\5""", re.MULTILINE)
OWNED = re.compile(r'\nALTER ((?:"[^"]*"|[^";])*) OWNER TO (?:"[^"]*"|[^";])*;\s*\Z')
# Some releases, such as 17.12, keep pg_attver among the options of each column, and their pg_dump
# leaves it out. Releases from before that, such as 18.6, dump it and then refuse it.
ATTVER = re.compile(
    r'^ALTER (?:FOREIGN )?TABLE (?:"[^"]*"|[^";])* SET \(pg_attver=\d+\);\n'
    r"|(?:pg_attver=\d+, |, pg_attver=\d+)(?=.*\);$)",
    re.MULTILINE,
)
ERROR = re.compile(r"^psql:<stdin>:(\d+): [^:]+: +(?!0[01])([0-9A-Z]{5}): (.*)", re.MULTILINE)
WORDS = {"ACL": "privileges on", "COMMENT": "comment on", "FK CONSTRAINT": "foreign key"}


@dataclass(frozen=True)
class Entry:
    """An object with the SQL that creates it; without a `kind`, SQL that belongs to no object."""

    sql: str
    kind: str = ""
    schema: str = "-"
    name: str = ""
    owner: str = ""

    def __str__(self) -> str:
        place = "" if self.schema == "-" else f" in {self.schema}"
        return some([f"{WORDS.get(self.kind, self.kind.lower())} {self.name}{place}"])


@dataclass(frozen=True)
class Failure:
    """An entry that PostgreSQL has refused; `code` is the SQLSTATE."""

    entry: Entry
    code: str
    message: str

    def __str__(self) -> str:
        return f"{self.entry}: {self.message}" if self.entry.kind else self.message


def parse(dump: str) -> list[Entry]:
    """Return the entries of a dump without rows. Together, they are its complete SQL."""
    dump = ATTVER.sub("", dump)
    headings = [token for token in TOKEN.finditer(dump) if HEADING.match(token[0])]
    starts = [*(heading.start() for heading in headings), len(dump)]
    entries = [Entry(dump[: starts[0]])]
    for heading, end in zip(headings, starts[1:], strict=True):
        name, kind, schema, owner, _ = heading.groups("")
        if "; Type: " in name or "; Owner: " in schema:  # it could pass for a superuser's object
            raise ClusterError(
                f"cannot tell the kind and owner of {some([name])} in {some([schema])}",
                'Rename what has "; Type: " or "; Owner: " in its name.',
            )
        entries.append(Entry(dump[heading.start() : end], kind, schema, name, owner))
    return entries


def text(entries: Iterable[Entry]) -> str:
    return "".join(f"{entry.sql}\n" for entry in entries)


def failures(entries: Sequence[Entry], output: str) -> Iterator[Failure]:
    """Yield the first error of each entry, from what psql has printed for their `text`."""
    by_line = [entry for entry in entries for _ in range(entry.sql.count("\n") + 1)]
    last = None
    for line, code, message in ERROR.findall(output):
        entry = by_line[int(line) - 1]
        if entry is not last:
            yield Failure(entry, code, message)
        last = entry
