"""Accidents under pgbench and across a failover are found, and restores stop just before them."""

import json
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.restores import WORK, fail_over
from tests.e2e.support.upgrading import pgha
from tests.support.accidents import FIRST, SECOND, SETUP, plant

pytestmark = [pytest.mark.backup, pytest.mark.long]


def sql(script: str) -> str:
    return bed.sql(bed.primary(), f"\\c app\n{script}")


def listed(*arguments: str) -> list[dict[str, Any]]:
    output = pgha("accidents", "--json", *arguments)
    result = json.JSONDecoder().raw_decode(output, output.index("{"))[0]
    assert result["warnings"] == []
    return [*result["accidents"]]


@contextmanager
def pgbench() -> Iterator[None]:
    host, done = bed.primary(), "SELECT count(*) FROM pgbench_history"
    start = int(sql(done))
    bed.on(host, "systemd-run -Gu load --uid postgres pgbench -n -c 2 -R 100 -T 300 app")
    bed.wait_until("load", lambda: int(sql(done)) > start + 100, deadlines.SERVICE_BACK)
    yield
    bed.on(host, "systemctl stop load")


@pytest.fixture(scope="module")
def planted(deployed: None) -> list[str]:
    bed.on(bed.primary(), "pgbench -qi app", user="postgres")
    sql(SETUP)
    with pgbench():
        first = plant(FIRST, sql)
    fail_over()
    with pgbench():
        second = plant(SECOND, lambda text: sql(f"CHECKPOINT; SET wal_compression = lz4; {text}"))
        sql("CREATE TABLE marks AS SELECT 1 n; DROP DATABASE doomed; INSERT INTO marks VALUES (2)")
    return second + first


def test_each_accident_is_found_to_the_transaction(planted: list[str]) -> None:
    database, *others = listed()
    assert (database["action"], database["database"]) == ("DROP DATABASE", "doomed")
    lines = [f"{a['xid']} {a['action']} {a['table'] or a['schema']} {a['rows']}" for a in others]
    assert lines == planted
    assert "accidents" not in bed.on("pgbackrest", f"ls {WORK}")


def test_the_list_is_narrowed_by_table_and_time(planted: list[str]) -> None:
    newer, older = listed("New_Name")
    assert (newer["table"], older["table"]) == ("public.new_name", "public.old_name")
    assert listed("--since", older["time"], "--until", newer["time"]) == [newer, older]


def test_a_search_names_where_its_wal_begins(planted: list[str]) -> None:
    output = pgha("accidents", "no_such_table", "--since", "300d")
    assert "No accident since 2" in output
    assert "(the start of the archived WAL)." in output


def test_a_dropped_table_is_back_after_two_commands(planted: list[str]) -> None:
    (command,) = (line for line in pgha("accidents", "sales").splitlines() if "--put-back" in line)
    pgha(*shlex.split(command)[1:])
    assert sql("SELECT count(*) FROM sales") == "100"


def test_a_restore_stops_before_a_database_loses_its_files(planted: list[str]) -> None:
    (line,) = (line for line in pgha("accidents").splitlines() if "DROP DATABASE" in line)
    pgha("restore", "--before", line, "--confirm", "pgha")
    assert sql("TABLE marks;\n\\c doomed\nSELECT count(*) > 0 FROM pg_class").split() == ["1", "t"]
    assert listed("--database", "doomed") == []
