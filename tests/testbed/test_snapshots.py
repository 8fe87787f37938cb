"""When a snapshot may be used again, without containers."""

import time

import pytest

from tests.testbed import containers, snapshots
from tests.testbed.hosts import hosts


@pytest.fixture(autouse=True)
def taken(tmp_path, monkeypatch):
    (tmp_path / "pgha-test").mkdir()
    monkeypatch.setattr(snapshots, "STATE", tmp_path)
    monkeypatch.setattr(snapshots, "docker", lambda *_, **__: "sha256:own")
    monkeypatch.setattr(containers, "remove", lambda _: None)
    snapshots.take("pgha-test", "deployed", "old", hosts("pgha-test"))
    assert snapshots.exists("pgha-test", "deployed", "old")


def test_not_for_another_version_of_the_product():
    assert not snapshots.exists("pgha-test", "deployed", "new")


def test_not_when_its_backups_are_old(monkeypatch):
    later = time.time() + snapshots.MAX_AGE_SECONDS + 1
    monkeypatch.setattr(time, "time", lambda: later)
    assert not snapshots.exists("pgha-test", "deployed", "old")


@pytest.mark.parametrize("ids", ["", "sha256:other"])
def test_not_when_its_images_were_removed_or_replaced(monkeypatch, ids):
    monkeypatch.setattr(snapshots, "docker", lambda *_, **__: ids)
    assert not snapshots.exists("pgha-test", "deployed", "old")
