"""The list of accidents: its lines, and the command that undoes one."""

import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from itertools import groupby
from shlex import join

from pgha.agents.accidents.detection import Accident
from pgha.agents.common.wal import format_lsn
from pgha.model.procedures.restore import names
from pgha.model.procedures.restore.pitr import HistoryEntry
from pgha.model.procedures.restore.targets import accident_id
from pgha.model.procedures.times import local
from pgha.model.sql import DRILL_TABLE, IMPORT_PREFIX
from pgha.model.text import count, printable, table

LINES_PER_TRANSACTION = 5


def is_own(accident: Accident) -> bool:
    """Return whether an import, a drill or pg_repack has dropped one of its own objects."""
    database, schema, name, *_ = (accident["database"], *accident["name"], "", "")
    if schema == "repack" and re.fullmatch(r"(table|log)_\d+", name):
        return True
    return name == DRILL_TABLE or any(part.startswith(IMPORT_PREFIX) for part in (database, schema))


def concerns(accident: Accident, tables: Sequence[str], database: str | None) -> bool:
    known = [accident["name"], accident["name_today"], *accident["other_names"]]
    return (database or accident["database"]).strip().lower() == accident["database"].lower() and (
        not tables or any(names.matches(text, name) for text in tables for name in known)
    )


def id_of(accident: Accident, history: Sequence[HistoryEntry]) -> str:
    timeline = max(entry.timeline for entry in history if entry.begin <= accident["stop"])
    return accident_id(accident["xid"], timeline, accident["stop"])


def document(accident: Accident, history: Sequence[HistoryEntry]) -> dict[str, object]:
    """Return an accident for JSON."""
    name, is_schema = accident["name"], accident["action"] == "DROP SCHEMA"
    return {
        "time": datetime.fromtimestamp(accident["time"], UTC).isoformat(),
        "action": accident["action"],
        "database": accident["database"],
        "schema": name[0] if is_schema or name[1:] else None,
        "table": names.written(name) if name and not is_schema else None,
        "rows": accident["rows"],
        "rows_are_estimated": accident["is_estimate"],
        "transaction": id_of(accident, history),
        "xid": accident["xid"],
        "lsn": format_lsn(accident["stop"]),
    }


def lines(accidents: Sequence[Accident], history: Sequence[HistoryEntry]) -> list[str]:
    rows = [("time", "database", "action", "table", "rows", "transaction")]
    for transaction, group in groupby(accidents, lambda each: id_of(each, history)):
        parts = [*group]
        for each in parts[:LINES_PER_TRANSACTION]:
            about = "~" if each["is_estimate"] else ""
            number = "" if each["rows"] is None else f"{about}{each['rows']:,}"
            rows.append((
                local(each["time"])[:19], printable(each["database"]), each["action"],
                printable(names.written(each["name"])), number or "-", transaction,
            ))  # fmt: skip
        if more := parts[LINES_PER_TRANSACTION:]:
            rows.append(("", "", "", f"and {count(len(more), 'more table')}", "", ""))
    return table(rows)


def undo(
    parts: Sequence[Accident], history: Sequence[HistoryEntry], keyed: Callable[[], list[list[str]]]
) -> str:
    """Return pgha's arguments for the accidents of one transaction. Drops come before lost rows.

    + keyed: returns the live tables with a primary key, as database, schema and name
    """
    database = parts[0]["database"]
    drops = [each for each in parts if each["action"].startswith("DROP")]
    live = [] if drops else keyed()
    by_rows = all([database, *each["name_today"]] in live for each in parts)
    schemas = [each["name"] for each in drops if each["action"] == "DROP SCHEMA"]
    tables = [f"{names.written(schema)}.{names.ALL}" for schema in schemas]
    others = (each["name"] for each in drops or parts if each["name"][:1] not in ([], *schemas))
    tables += dict.fromkeys(map(names.written, others))
    options = ["--database", database, "--before", id_of(parts[0], history)]
    way = "--lost-rows" if by_rows else "--put-back"
    return printable(join(["restore-table", *tables, *options, way]))
