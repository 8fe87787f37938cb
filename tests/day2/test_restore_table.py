"""restore_table.py on five @fake hosts: what it runs, and what it refuses."""

from pathlib import Path

import pytest

from tests.support.scripts import FAKE, TARGET, Run, data, pyinfra, refused


def restore(*arguments: str, secrets: Path, **options: str) -> Run:
    options["secrets_file"] = str(secrets)
    return pyinfra(FAKE, "day2/restore_table.py", *data(**options), *arguments)


def test_dumps_the_tables_of_a_copy_at_the_target(secrets_file: Path) -> None:
    run = restore("-y", "-vvv", secrets=secrets_file, target=TARGET, tables="orders,items")
    assert run.code == 0, run.stderr
    assert "pgha-restore-test dump /data/pgha-restore-test/dumps/app-" in run.output
    assert "recovery_target_timeline = '\"'\"'current'\"'\"'" in run.output
    assert "recovery_target_time='\"'\"'2026-03-01 11:00:00.000000+00'\"'\"'" in run.output
    assert "104857600 20260301-010000F" in run.output
    assert "Restore of orders, items in app to 2026-03-01 11:00:00+00:00 is done" in run.output
    assert "pg_restore" not in run.output


def test_loads_the_tables_without_showing_the_password(secrets_file: Path) -> None:
    options = {"target": TARGET, "tables": "orders", "load": "yes"}
    run = restore("-y", "-vvv", secrets=secrets_file, **options)
    assert run.code == 0, run.stderr
    assert "IFS= read -r PGPASSWORD" in run.output
    assert "applicationPass5" not in run.output
    assert "  loaded into  schema restored_" in run.output


def test_a_dry_run_restores_nothing(secrets_file: Path) -> None:
    run = restore("--dry", secrets=secrets_file, target=TARGET, tables="orders")
    assert run.code == 0, run.stderr
    assert "is done" not in run.output


def test_the_name_of_a_database_is_neither_a_path_nor_a_connection(secrets_file: Path) -> None:
    run = restore("-y", "-vvv", secrets=secrets_file, target=TARGET, database="../a $b=c")
    assert run.code == 0, run.stderr
    assert "/dumps/___a__b_c-" in run.output
    assert ".dump postgresql:///..%2Fa%20%24b%3Dc restored_" in run.output


REFUSED: dict[str, tuple[dict[str, str], list[str]]] = {
    "no target": ({"tables": "orders"}, ["no recovery target", "a time with its zone"]),
    "in the future": ({"target": "2026-03-01 12:00:01Z", "tables": "x"}, ["is in the future"]),
    "table with capitals": (
        {"target": TARGET, "tables": "Orders"},
        ["cannot restore a table named 'Orders'", "dump the whole database"],
    ),
    "SQL injection": (
        {"target": TARGET, "tables": "x; DROP TABLE y"},
        ["cannot restore a table named"],
    ),
    "load a whole database": (
        {"target": TARGET, "load": "yes"},
        ["cannot load a whole database", "Name tables, or leave load= out"],
    ),
    "load=no": ({"target": TARGET, "load": "no"}, ["load cannot be 'no'"]),
    "an unknown repository": (
        {"target": TARGET, "repository": "offsite"},
        ["there is no repository 'offsite'"],
    ),
    "load into another database": (
        {"target": TARGET, "load": "yes", "tables": "x", "database": "shop"},
        ["cannot load tables into shop", "Leave load= out"],
    ),
}


@pytest.mark.parametrize(("options", "parts"), REFUSED.values(), ids=REFUSED)
def test_refuses(options: dict[str, str], parts: list[str], secrets_file: Path) -> None:
    error = refused(restore("-y", secrets=secrets_file, **options))
    assert [part for part in parts if part not in error] == []
