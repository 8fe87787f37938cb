"""`--lost-rows` returns exactly the old rows, or its report names those that it has left.

The product's Python and SQL run against a real server. Copies of a database, which keep all OIDs
and row versions, take the place of restores. PGHA_SEED and PGHA_CASES choose other or more cases.
"""

import csv
import json
import os
import subprocess
from contextlib import closing, contextmanager
from multiprocessing.pool import ThreadPool
from typing import Any, cast
from unittest.mock import Mock

import pytest

from operations import sessions
from operations.procedures.psql import Tools
from operations.procedures.put_back import rows
from operations.procedures.put_back.copy import Database
from pgha.procedures.restore.targets import Target
from tests.oracle import cases
from tests.oracle.cases import PARENTS, TABLES
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = needs_postgres
SEED, CASES = int(os.environ.get("PGHA_SEED") or 1), int(os.environ.get("PGHA_CASES") or 60)
BATCH = 20  # cases that share their copies
TRY = (
    "DO $$BEGIN {}; EXCEPTION WHEN integrity_constraint_violation OR active_sql_transaction"
    " THEN END$$;"
)


@pytest.fixture(scope="module")
def server():
    with running_server() as running:
        yield running


def happen(server, setup, accident, later):
    """Create the database live, and its copies from before and after an accident."""
    names = ("live", "before", "after", "later")
    server.sql("".join(f"DROP DATABASE IF EXISTS {name} (FORCE);" for name in names))
    server.sql("CREATE DATABASE live STRATEGY file_copy")
    for statements, copy in zip((setup, accident, later), names[1:], strict=True):
        server.sql(statements, database="live")
        server.sql(f"CREATE DATABASE {copy} TEMPLATE live STRATEGY file_copy")


@pytest.fixture
def undo(server, monkeypatch, tmp_path):
    """A function that puts rows back, and returns their states by table and key."""

    def database(name):
        return Database(Tools("here", str(server.bin)), name, str(server.home), server.port, name)

    @contextmanager
    def restored(_, target, *__):
        copy = database("before" if target.kind == "before" else "after")
        with closing(copy.session):
            yield copy

    def start(_, words, **streams):
        return subprocess.Popen(
            words, user="postgres", cwd="/", env={}, stdin=subprocess.PIPE, **streams
        )

    def run(*tables):
        live, file, source = database("live"), tmp_path / "keys.csv", cast(Any, None)
        with closing(live.session):
            rows.undo(source, live, Target("before", "", lsn=1), tables, True, file)
        lines = csv.DictReader(file.read_text().splitlines())
        return {(line["table"].split(".")[1], line["key"]): line["state"] for line in lines}

    monkeypatch.setattr(sessions, "start", start)
    monkeypatch.setattr(rows, "restored", restored)
    monkeypatch.setattr(rows, "_show", rows._write_keys)
    with ThreadPool(2) as threads:  # gevent has not patched this process, so greenlets would block
        monkeypatch.setattr("operations.procedures.psql.gevent", Mock(spawn=threads.apply_async))
        yield run


def contents(server, database, batch):
    """Return for each schema its rows by table and key, with the name of each row's parent."""
    queries = [
        f"SELECT json_build_array('{schema}', '{table}', to_jsonb(t) || jsonb_build_object('owner',"
        f" (SELECT name FROM {schema}.{PARENTS.get(table, table)} p"
        f" WHERE p.{case.referenced} = t.parent AND {table in PARENTS}))) FROM {schema}.{table} t;"
        for schema, case in batch.items()
        for table in TABLES
    ]
    result: dict[str, Any] = {schema: {} for schema in batch}
    for line in server.sql("".join(queries), database=database).splitlines():
        schema, table, row = json.loads(line)
        result[schema][table, f"({row['id']})"] = row
    return result


def problems(case, states, before, after, later, live):
    def without(row, column):
        return row and row | {column: None}

    # Without TRUNCATE, a table that is not named has changed only through its foreign key.
    is_all_named = all(
        "TRUNCATE" not in statement and any(table in statement for table in case.named)
        for statement in case.accident
    )
    for key in sorted({*before, *later, *live}):
        state, old, now = states.get(key, ""), before.get(key), live.get(key)
        is_lost = old and without(old, "owner") != without(after.get(key), "owner")
        if state.endswith("put back"):
            if now != old:
                yield f"{key} is listed as put back, but is {now} and was {old}"
            if later.get(key) and later[key]["amount"] > 1:
                yield f"{key} has lost its later change"
        elif without(now, "parent") != without(later.get(key), "parent"):  # that may cascade
            yield f"{key} is listed as {state!r}, but has changed from {later.get(key)} to {now}"
        elif is_lost and not state and (key[0] in case.named or is_all_named):
            yield f"{key} is lost, and not listed"
        elif is_lost and is_all_named and not case.later and "SET id" not in str(case.accident):
            yield f"{key} is listed as {state!r}, although nothing has happened since"


@pytest.mark.parametrize("first", range(0, CASES, BATCH))
def test_generated_accidents(server, undo, first):
    batch = {f"case{n}": cases.draw(SEED, n) for n in range(first, first + BATCH)}
    setup = accident = later = ""
    for schema, case in batch.items():
        path = f"SET search_path = {schema};"
        setup += f"CREATE SCHEMA {schema}; {path} {';'.join(case.setup)};"
        accident += f"{path} BEGIN; {''.join(map(TRY.format, case.accident))} COMMIT;"
        later += path + "".join(map(TRY.format, case.later))
    happen(server, setup, accident, later)
    states = {s: undo(*(f"{s}.{table}" for table in case.named)) for s, case in batch.items()}
    times = [contents(server, name, batch) for name in ("before", "after", "later", "live")]
    wrong = [
        f"{schema}: {problem}, after {case.accident}"
        for schema, case in batch.items()
        for problem in [*problems(case, states[schema], *(each[schema] for each in times))][:1]
    ]
    assert not wrong, "\n".join(wrong)
    assert "put back" in str(states)


def test_one_refused_row_does_not_cost_a_subtransaction_for_each_other_row(server, undo):
    happen(
        server,
        "CREATE TABLE users (id int PRIMARY KEY, mail int UNIQUE);"
        " INSERT INTO users SELECT n, n FROM generate_series(1, 2000) n",
        "DELETE FROM users",
        "INSERT INTO users VALUES (0, 700)",
    )
    assert [key for key, state in undo("users").items() if "refuses" in state] == [
        ("users", "(700)")
    ]
    result = server.sql(
        "SELECT count(*), count(DISTINCT xmin::text) < 20 FROM users", database="live"
    )
    assert result == "2000|t"


def test_a_temporal_primary_key(server, undo):
    if int(server.sql("SHOW server_version_num")) < 180000:
        pytest.skip("PostgreSQL 18 has added such keys")
    happen(
        server,
        "CREATE EXTENSION btree_gist;"
        " CREATE TABLE rooms (id int, days int4range, PRIMARY KEY (id, days WITHOUT OVERLAPS));"
        " INSERT INTO rooms VALUES (1, '[1,3)'), (1, '[3,5)')",
        "DELETE FROM rooms",
        "INSERT INTO rooms VALUES (1, '[4,9)')",
    )
    assert sorted(undo("rooms").values()) == [
        "deleted: a constraint refuses the old row",
        "deleted: put back",
    ]
