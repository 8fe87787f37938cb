"""Show the rows that one transaction has deleted or changed, and put back only these.

Two copies differ by exactly that transaction: one from before its commit, and one from after it. A
row's version is the transaction that wrote it (xmin), which all copies share with the primary. So a
live row with another version than after the accident was changed later, even to the same value.
If a rewrite has given all rows new versions, their values count instead.
"""

import csv
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from pgha.agents.common.wal import format_lsn
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.targets import Target
from pgha.model.sql import array, literal
from pgha.model.text import count, printable, table
from pgha.operations.procedures.restore.source import BackupSource
from pgha.operations.sessions.copies.copy import Database, naming_search_path, restored, sql
from pgha.operations.sessions.put_back import choice, large_objects
from pgha.operations.sessions.put_back.tables import LOCK_TIMEOUT
from pgha.operations.util.screen import ask, step, tell

VERSIONS = "row-versions"  # a folder that stays between both copies
SHOWN_KEYS, KEYS_PER_QUERY = 5, 50_000
# The states in templates/put_back/rows.sql.
OPEN = ("deleted", "changed")


@naming_search_path()
def undo(
    source: BackupSource,
    live: Database,
    target: Target,
    texts: Sequence[str],
    puts_back: bool,
    file: Path,
) -> None:
    """Print the lost rows, and put them back on request.

    + file: gets the keys of all rows, if they do not fit the screen
    """
    live.session.run(sql("rows"))
    after = Target("lsn", format_lsn(target.lsn), lsn=target.lsn)
    with restored(source, after, live.name, "restore a copy: after") as copy:
        tables = _save_versions(copy, live, texts)
    with restored(source, target, live.name, "restore a copy: before") as copy:
        sources = _load_lost_rows(copy, live, tables)
        if not puts_back:
            live.session.run("CALL pg_temp.compare()")
            if not (waiting := _show(live, file)):
                return
            if ask(f"Put back {count(waiting, 'row')}? [y/N]").lower() not in ("y", "yes"):
                click.echo("Nothing was changed. To put these rows back, add --put-back.")
                return
        live.session.run(f"BEGIN; {LOCK_TIMEOUT}")
        large_objects.put_back(copy, live, sources)
        with step("put the rows back"):
            live.session.run("CALL pg_temp.put_back(); COMMIT")
    _show(live, file)


def _save_versions(copy: Database, live: Database, texts: Sequence[str]) -> list[Any]:
    """Write the key and the version of each row to files; return the tables."""
    named = choice.tables(copy, live, texts)
    copy.session.run(sql("rows"))
    tables = []
    for each in copy.session.value(f"ARRAY(SELECT pg_temp.compared({array(named, 'oid')}))"):
        if not (problem := live.session.value(f"pg_temp.obstacle({literal(json.dumps(each))})")):
            tables.append(each)
        elif each["id"] in named:
            raise ClusterError(
                f"cannot find the lost rows of {each['name']}: {problem}",
                "Use --put-back instead of --lost-rows for the whole table, or --load for a copy.",
            )
        elif each["is_only_read"]:
            tell(f"Warning: cannot find keys of {each['name']} that were used again: {problem}.")
        else:
            tell(f"Warning: a foreign key may have changed {each['name']}, too, but {problem}.")
    folder = f"{copy.folder}/{VERSIONS}"
    copy.tools.run(copy.where, f"rm -rf {folder} && mkdir -m 700 {folder}")
    with step("read the keys"):
        for each in tables:
            is_rewritten = live.session.value(f"pg_temp.is_rewritten({literal(json.dumps(each))})")
            digest = "pg_temp.digest(ROW(t.*)::text)" if is_rewritten else "NULL::text"
            rows = f"SELECT {each['key']}, t.xmin, {digest} FROM {each['source']} t"
            copy.session.run(f"COPY ({rows}) TO '{folder}/{each['id']}' (FORMAT binary)")
    return tables


def _load_lost_rows(copy: Database, live: Database, tables: Sequence[Any]) -> list[int]:
    """Give the primary's session the old rows; return the OIDs of their tables in the copy."""
    folder, sources = f"{copy.folder}/{VERSIONS}", []
    copy.session.run(sql("rows"))
    with step("compare the copies") as line:
        for oid, is_only_read in ((each["id"], each["is_only_read"]) for each in tables):
            lost = copy.session.value(f"pg_temp.find_lost({oid}, '{folder}/{oid}')")
            if lost:
                lost["is_only_read"] = is_only_read
                query = live.session.value(f"pg_temp.stage({literal(json.dumps(lost))})")
                copy.send(query, live.session, f"lost_{oid}", line)
                if not is_only_read:
                    sources.append(lost["copy"])
    copy.tools.run(copy.where, f"rm -rf {folder}")
    return sources


def _show(live: Database, file: Path) -> int:
    """Print the rows by their state; return how many can still be put back."""
    groups = live.session.rows(f"SELECT * FROM pg_temp.summary({SHOWN_KEYS})")
    if not groups:
        click.echo("\nThis transaction has deleted or changed no row of these tables.")
        return 0
    lines = [("table", "rows", "state", "keys")]
    for group in groups:
        keys = printable(group["keys"]) + (" …" if group["rows"] > SHOWN_KEYS else "")
        lines.append((printable(group["name"]), f"{group['rows']:,}", group["state"], keys))
    click.echo("\n".join(["", *table(lines), ""]))
    if any(group["rows"] > SHOWN_KEYS for group in groups):
        _write_keys(live, file)
        click.echo(f"All keys: {file}")
    return sum(group["rows"] for group in groups if group["state"].partition(";")[0] in OPEN)


def _write_keys(live: Database, file: Path) -> None:
    live.session.run(
        "BEGIN; DECLARE keys CURSOR FOR"
        " SELECT jsonb_agg(ARRAY[name, state, key] ORDER BY ordinality)"
        f" FROM pg_temp.all_keys() WITH ORDINALITY GROUP BY ordinality / {KEYS_PER_QUERY}"
    )
    with file.open("w", newline="", encoding="utf-8") as output:
        writer = csv.writer(output)
        writer.writerow(("table", "state", "key"))
        while rows := live.session.run("FETCH keys"):
            writer.writerows(json.loads(rows))
    live.session.run("COMMIT")
