"""What a person has added to a real data directory."""

import os
import shutil

import pytest

from pgha.facts.additions import DataAdditions
from pgha.operations.patroni import additions
from tests.support.clusters import cluster_with
from tests.support.local_facts import read
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = needs_postgres


@pytest.fixture(scope="module")
def members():
    with running_server() as server:
        shutil.copy(server.data / "postgresql.conf", server.data / "postgresql.base.conf")
        shutil.chown(server.data / "postgresql.base.conf", "postgres")
        untouched = read(DataAdditions(), data_dir=str(server.data))
        server.sql("ALTER SYSTEM SET search_path = 'secret'")
        with (server.data / "postgresql.base.conf").open("a") as file:
            file.write("  work_mem='secret'\n")
        (server.data / "größe 1.txt").touch()
        (server.data / os.fsdecode(b"old\xff")).mkdir()
        (server.data / "base/7").symlink_to("/ssd/7")
        (server.data / "pg_tblspc/8").symlink_to("/ssd/8")
        (server.data / "pg_wal").rename(server.home / "wal")
        (server.data / "pg_wal").symlink_to("/ssd/wal/own")
        edited = read(DataAdditions(), data_dir=str(server.data))
        absent = read(DataAdditions(), data_dir=str(server.home / "absent"))
        return {"untouched": untouched, "edited": edited, "absent": absent, "down": None}


@pytest.fixture
def loss(members, monkeypatch):
    monkeypatch.setattr(additions, "read_if_up", lambda _, name, **__: members[name])
    return lambda name, **settings: additions.loss(cluster_with(**settings), name, "untouched")


def test_the_files_of_postgresql_are_no_additions(loss):
    assert loss("untouched") == loss("absent") == ""


def test_files_links_and_parameters_are_named_without_values(members, loss):
    assert loss("edited") == (
        "edited may lose what was added to /data/pgdata: base/7 -> /ssd/7, pg_wal -> /ssd/wal/own,"
        " größe 1.txt, old, search_path of ALTER SYSTEM and work_mem in postgresql.base.conf."
        " To keep the WAL on another disk, first set postgresql_wal_dir, and deploy"
    )
    assert "secret" not in str(members)


def test_the_link_of_postgresql_wal_dir_is_no_addition(loss):
    assert "pg_wal" not in loss("edited", postgresql_wal_dir="/ssd/wal")


def test_what_cannot_be_read_is_not_called_empty(loss):
    assert "could not list it" in loss("down")
