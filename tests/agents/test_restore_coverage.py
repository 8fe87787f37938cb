"""What a real copy does with data that a backup lacks, or that pg_amcheck would skip."""

import os
from collections.abc import Iterator
from dataclasses import replace

import pytest

from pgha.agents.restore import checks, dump, tools
from pgha.agents.restore.copy import Copy
from pgha.operations.pgbackrest.restore_test import copy_settings
from tests.support.clusters import cluster_with
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]


@pytest.fixture
def copy(monkeypatch) -> Iterator[Copy]:
    with running_server() as server:
        monkeypatch.setenv("PATH", f"{server.bin}:{os.environ['PATH']}")
        monkeypatch.setenv("PGPORT", str(server.port))
        yield replace(copy_settings(cluster_with()), work_dir=str(server.home))


def test_damage_in_a_closed_database_fails_the_restore_test(copy: Copy) -> None:
    copy.sql("-c", "CREATE DATABASE closed")
    copy.sql("-d", "closed", "-c", "CREATE TABLE t AS SELECT 1 AS n; CREATE INDEX ON t (n)")
    checks.require_no_damage(copy, "backup")
    index = copy.sql("-d", "closed", "-c", "SELECT pg_relation_filepath('t_n_idx')")
    (copy.data / index).unlink()
    copy.sql("-c", "ALTER DATABASE closed ALLOW_CONNECTIONS false")
    with pytest.raises(tools.Failure, match="pg_amcheck found damage"):
        checks.require_no_damage(copy, "backup")


def test_an_unlogged_table_is_not_dumped_as_an_empty_one(copy: Copy, capfd) -> None:
    copy.sql("-c", "CREATE UNLOGGED TABLE cache (n int); CREATE TABLE kept (n int)")
    dump.write(copy, copy.work / "kept.dump", "postgres", "restored_1", ["kept"])
    with pytest.raises(tools.ProgramFailure):
        dump.write(copy, copy.work / "cache.dump", "postgres", "restored_2", ["cache"])
    assert "cannot restore cache: backups have no rows" in capfd.readouterr().err
    assert [file.name for file in copy.work.glob("*.dump")] == ["kept.dump"]
