"""Let PostgreSQL judge the source's schema: create it with its roles, and roll that back."""

from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from typing import NamedTuple

from pgha.model.sql import name_of
from pgha.model.text import count
from pgha.operations.sessions.importing import roles, schema
from pgha.operations.sessions.importing.move import Move
from pgha.operations.sessions.importing.obstacles import Survey
from pgha.operations.sessions.importing.script import Entry, Failure

# SQLSTATE. The class 42 has unknown names and missing privileges.
NO_SCHEMA, NO_MEMORY, NAMES = "3F000", "53200", "42"
NO_FUNCTION, NO_TABLE, NO_OBJECT, NO_COLUMN = "42883", "42P01", "42704", "42703"
UNDEFINED = (NO_SCHEMA, NO_FUNCTION, NO_TABLE, NO_OBJECT, NO_COLUMN)
REFRESH = "REFRESH OF THE MATERIALIZED VIEW"
MOST_SHOWN = 10


class Verdict(NamedTuple):
    """The entries that an import has to leave out, with the reason, and what prevents it."""

    left_out: dict[str, str]
    refusals: list[str]


def run(move: Move, survey: Survey) -> Verdict:
    entries = schema.of_source(move, "--schema-only")
    unwanted = {str(entry): why for entry in entries if (why := _why_unwanted(entry, survey))}
    entries = [entry for entry in entries if str(entry) not in unwanted]
    statements = roles.create(survey.roles, survey.cluster["roles"], {}, move.state.heir)
    new_roles = [Entry(f"{sql};") for sql in statements]
    steps = [schema.begin(entries), *new_roles, *entries, *_refreshes(entries, survey)]
    # An empty copy that exists is the better judge: pg_cron works only in the database of its name.
    with (
        nullcontext(move.state.database)
        if move.primary.has_database(move.state.database)
        else schema.temporary_database(move.primary, survey.locale)
    ) as database:
        verdict = judge(schema.attempt(move, database, [*steps, Entry("ROLLBACK;")]))
    return Verdict(unwanted | verdict.left_out, verdict.refusals)


def _why_unwanted(entry: Entry, survey: Survey) -> str:
    if entry.kind == "EVENT TRIGGER" and entry.name in survey.source["foreign_event_triggers"]:
        return "only a superuser may own an event trigger and its function"
    if (entry.kind, entry.schema) == ("ACL", "pg_catalog"):
        return "PostgreSQL's own objects keep their default privileges"
    return ""


def _refreshes(entries: Sequence[Entry], survey: Survey) -> Iterator[Entry]:
    filled = {(r.schema, r.name) for r in survey.relations if r.is_populated}
    yield Entry("SET row_security = on; SET statement_timeout = '2s';")  # for foreign tables
    for view in entries:
        if view.kind == "MATERIALIZED VIEW" and (view.schema, view.name) in filled:
            sql = f"REFRESH MATERIALIZED VIEW {name_of(view.schema)}.{name_of(view.name)};"
            yield Entry(sql, REFRESH, view.schema, view.name)


def judge(failures: Sequence[Failure]) -> Verdict:
    """Decide which failures prevent the import."""
    left_out, fatal = {}, []
    for failure in failures:
        entry, code = failure.entry, failure.code
        if entry.kind in ("ACL", "COMMENT") and code in UNDEFINED:
            left_out[str(entry)] = (
                "the object is excluded, or the extension's version here lacks it"
            )
        elif entry.kind in ("FK CONSTRAINT", "EVENT TRIGGER") and code == NO_SCHEMA:
            left_out[str(entry)] = "it needs an excluded schema"
        elif entry.kind != REFRESH or code.startswith(NAMES):  # empty tables cause other errors
            fatal.append(failure)
    return Verdict({}, [*_refusals(fatal)]) if fatal else Verdict(left_out, [])


def _refusals(failures: Sequence[Failure]) -> Iterator[str]:
    if failures[0].code == NO_MEMORY:
        yield (
            f"The schema is too large for one transaction: {failures[0].message}. Raise"
            " max_locks_per_transaction in postgresql_parameters, and deploy."
        )
        return
    yield from (f"The cluster refuses the {failure}." for failure in failures[:MOST_SHOWN])
    if more := len(failures[MOST_SHOWN:]):
        yield f"It refuses {count(more, 'more object')}, which may only depend on these."
    yield (
        "Change or drop these objects at the source, or leave them out with --exclude-schema or"
        " --exclude-extension. What is copied cannot use what is excluded."
    )
