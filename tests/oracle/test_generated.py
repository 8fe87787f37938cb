"""Generated accidents are found, and their undo is exact or names what it has left.

--seed and --cases choose other or more cases.
"""

import json
import os
from collections import Counter, defaultdict
from typing import Any

import pytest

from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.accidents import concerns
from tests.oracle import cases
from tests.oracle.cases import PARENTS
from tests.support.local_postgres import needs_postgres

pytestmark = [pytest.mark.slow, needs_postgres]
SEED, CASES = int(os.environ.get("PGHA_SEED") or 1), int(os.environ.get("PGHA_CASES") or 60)
BATCH = 20  # cases that share their copies
TRY = (
    "DO $$BEGIN {}; EXCEPTION WHEN integrity_constraint_violation OR active_sql_transaction"
    " OR undefined_table THEN END$$;"
)
ROWS = r"""
SELECT format('SELECT json_build_array(%L, %L, t) FROM ONLY %s t',
    relnamespace::regnamespace, relname, oid::regclass)
FROM pg_class WHERE relkind = 'r' AND relname ~ '^(customers|orders|items)' \gexec
"""
CONSTRAINTS = """
SELECT connamespace::regnamespace, conname, pg_get_constraintdef(oid) FROM pg_constraint
WHERE conparentid = 0 AND oid > 16383
"""


def contents(scene, database, batch):
    """Return for each schema its rows by table and key, with the name of each row's parent."""
    result = defaultdict[str, dict[Any, Any]](dict)
    for line in scene.sql(ROWS, database).splitlines():
        schema, part, row = json.loads(line)
        # A partition that is not attached can have the same keys as its table.
        key = part if schema not in batch or batch[schema].is_whole else part.partition("_")[0]
        result[schema][key, f"({row['id']})"] = row | {"part": part}
    for schema, case in batch.items():
        rows = result[schema].items() if not case.is_whole else {}.items()
        names = {(table, row[case.referenced]): row["name"] for (table, _), row in rows}
        for (table, _), row in rows:
            row["owner"] = names.get((PARENTS.get(table), row["parent"]))
    return result


def without(row, column):
    return row and row | {column: None}


def missed(schema, listed, before, after):
    """Yield the tables that have lost enough rows for an accident, but are not listed."""
    left = {row["name"]: without(row, "owner") for row in after.values()}
    losses = Counter(
        (row["part"].partition("_")[0], "heir" in row["name"], row["name"] in left)
        for row in before.values()
        if left.get(row["name"]) != without(row, "owner")
    )
    for (table, *_), number in losses.items():
        if number >= 5 and not any(concerns(each, [f"{schema}.{table}"], None) for each in listed):
            yield f"the search has missed {number} rows of {table}"


def wrong_rows(case, states, before, after, later, live):
    states = {(table.partition("_")[0], key): state for (table, key), state in states.items()}
    # Without TRUNCATE, a table that is not named has changed only through its foreign key.
    is_all_named = all(
        "TRUNCATE" not in statement and any(table in statement for table in (*case.named, "events"))
        for statement in case.accident
    )
    for key in sorted({*before, *later, *live}):
        state, old, now = states.get(key, ""), before.get(key), live.get(key)
        is_lost = old and without(old, "owner") != without(after.get(key), "owner")
        if "put back" in state:
            is_doubted = not state.endswith("put back")
            if now != old and not (is_doubted and without(now, "owner") == without(old, "owner")):
                yield f"{key} is listed as put back, but is {now} and was {old}"
            if later.get(key) and later[key]["amount"] > 1:
                yield f"{key} has lost its later change"
            if is_doubted and is_all_named and not case.later:
                yield f"{key} is listed as {state!r}, although nothing has happened since"
        elif without(now, "parent") != without(later.get(key), "parent"):  # that may cascade
            yield f"{key} is listed as {state!r}, but has changed from {later.get(key)} to {now}"
        elif is_lost and not state and (key[0] in case.named or is_all_named):
            yield f"{key} is lost, and not listed"
        elif is_lost and is_all_named and not case.later and "SET id" not in str(case.accident):
            yield f"{key} is listed as {state!r}, although nothing has happened since"


def wrong_tables(case, before, later, live, kept):
    def rows(table_rows, is_named):
        named = tuple(case.named)
        return {k: row for k, row in table_rows.items() if k[0].startswith(named) == is_named}

    if live != rows(before, True) | rows(later, False):
        yield f"the rows are wrong: {live}"
    if kept != rows(later, True):
        yield f"the kept tables have {kept}"


def happen(scene, batch, crashes):
    """Return the transaction of each accident."""
    setup = accident = later = ""
    for schema, case in batch.items():
        path, statements = f"SET search_path = {schema};", "".join(map(TRY.format, case.accident))
        setup += f"CREATE SCHEMA {schema}; {path} {';'.join(case.setup)};"
        accident += f"{path} BEGIN; {statements} SELECT pg_current_xact_id(); COMMIT;"
        later += path + "".join(map(TRY.format, case.later)) + cases.JOB * case.is_busy
    return dict(
        zip(batch, map(int, scene.happen(setup, accident, later, crashes).split()), strict=True)
    )


def undo(scene, schema, case):
    """Return the report, or the error."""
    names = [f"{schema}.{table}" for table in case.named]
    try:
        return scene.put_back(*names) if case.is_whole else scene.lost_rows(*names)
    except ClusterError as error:
        return error


@pytest.mark.parametrize("first", range(0, CASES, BATCH))
def test_generated_accidents(scene, first):
    batch = {f"case{n}": cases.draw(SEED, n) for n in range(first, first + BATCH)}
    xids, accidents = happen(scene, batch, crashes=first % 3 == 1), scene.search()
    reports = {schema: undo(scene, schema, case) for schema, case in batch.items()}
    times = [contents(scene, name, batch) for name in ("before", "after", "later", "live")]
    old, new = ({*scene.sql(CONSTRAINTS, name).splitlines()} for name in ("before", "live"))
    wrong = []
    for schema, case in batch.items():
        report, (before, after, later, live) = reports[schema], (each[schema] for each in times)
        listed = [each for each in accidents if each["xid"] == xids[schema]]
        problems = [*missed(schema, listed, before, after)]
        if isinstance(report, ClusterError):
            problems.append(report.problem)
        elif case.is_whole:
            kept: Any = next(
                (rows for s, rows in times[-1].items() if s.endswith(f"_{schema}")), {}
            )
            problems += wrong_tables(case, before, later, live, kept)
            lost = (line.split("|")[1] for line in old - new if line.startswith(f"{schema}|"))
            problems += [f"{name} is lost, and not listed" for name in lost if name not in report]
        else:
            problems += wrong_rows(case, report, before, after, later, live)
        wrong += [f"{schema}: {problem}, after {case.accident}" for problem in problems[:1]]
    assert not wrong, "\n".join(wrong)
    assert "put back" in str(reports)
