"""The inspection of backups remembers what was intact. tests/oracle/ tries each kind of damage."""

from contextlib import suppress

import pytest

from pgha.agents.inspection import memory
from pgha.agents.inspection.repository import Damage, Repository


@pytest.fixture(autouse=True)
def backup(tmp_path, monkeypatch):
    monkeypatch.setattr(memory, "SPOOL", str(tmp_path))
    (tmp_path / "backup/bundle").mkdir(parents=True)
    (tmp_path / "backup/bundle/1").write_text("pages")


def is_inspected(directory, is_damaged=False):
    calls: list[str] = []

    def inspect():
        calls.append("inspect")
        if is_damaged:
            raise Damage

    remembered = memory.Memory(Repository("pgha", "1", str(directory)))
    with suppress(Damage):
        remembered.require("backup", inspect)
    remembered.save()
    return bool(calls)


def test_an_intact_backup_is_inspected_again_after_a_change(tmp_path):
    assert [is_inspected(tmp_path), is_inspected(tmp_path)] == [True, False]
    (tmp_path / "backup/bundle/1").write_text("")
    assert is_inspected(tmp_path)


def test_a_damaged_backup_is_inspected_each_time(tmp_path):
    assert is_inspected(tmp_path, is_damaged=True)
    assert is_inspected(tmp_path)


def test_a_backup_in_a_bucket_is_inspected_again_if_its_listing_changes(monkeypatch):
    listing = {"bundle/1": {"size": 16, "time": 1}}
    monkeypatch.setattr(Repository, "listing", lambda *_: listing)
    assert [is_inspected(""), is_inspected("")] == [True, False]
    listing["bundle/1"]["time"] = 2
    assert is_inspected("")
    listing.clear()  # as for a single file
    assert [is_inspected(""), is_inspected("")] == [True, True]


@pytest.mark.parametrize("spool", ["missing", "."])
def test_a_lost_or_damaged_memory_only_costs_time(tmp_path, monkeypatch, spool):
    monkeypatch.setattr(memory, "SPOOL", str(tmp_path / spool))
    (tmp_path / "pgha-intact-1").write_bytes(b"\xff")
    assert is_inspected(tmp_path)
