"""Which backup a restore begins with if some are known to be damaged."""

from types import SimpleNamespace
from typing import Any

import pytest
from pyinfra.api.exceptions import DeployError

from pgha.agents.common.wal import SEGMENT_BYTES, segment_name
from pgha.model.errors import ClusterError
from pgha.model.procedures import times
from pgha.model.procedures.restore.pitr import Archive, Backup, skip_tablespaces
from pgha.model.procedures.restore.targets import parse_target
from pgha.model.settings.bucket_requests import Response
from pgha.model.settings.stores import S3Store
from pgha.model.tasks import TASKS
from pgha.operations import run
from pgha.operations.pgbackrest import inspection, protection
from pgha.operations.procedures.restore.source import BackupSource, choose_path, read_tablespaces
from tests.support import harness
from tests.support.clusters import cluster_with

OLD, NEW, LAST = "20260301-010000F", "20260302-010000F", "20260303-010000F"
BACKUPS: Any = {
    "now": 300,
    "backups": [
        Backup(OLD, 100, 1, 1, SEGMENT_BYTES, SEGMENT_BYTES + 1),
        Backup(NEW, 200, 1, 1, 2 * SEGMENT_BYTES, 2 * SEGMENT_BYTES + 1),
    ],
}
ARCHIVE = Archive(frozenset(segment_name(1, number) for number in (1, 2, 3)), {})
EMPTY, LATE = "bundle/1 is empty", {"repository": "the inspection has not ended"}
UNKNOWN = "cannot tell whether later WAL was deleted"


@pytest.fixture(autouse=True)
def _cluster(monkeypatch) -> None:
    monkeypatch.setattr("pgha.operations.run.cluster", cluster_with)


def chosen(target: str, found: Any, earlier: Any = None, **source: Any) -> tuple[str, str]:
    cluster = cluster_with()
    facts = {"RepositoryDamage": found, "LastInspection": (1, earlier or {}), "ArchiveTime": 250}
    repository = BackupSource("repository main", "pgbackrest", "pgha", **source)
    host = harness.FakeHost("pgbackrest", facts, cluster, harness.Outcome())
    with harness._fake_pyinfra({}, cluster, host):
        path, notes = choose_path(repository, parse_target(target), BACKUPS, ARCHIVE)
    return path.backups[0].label, "".join(notes)


@pytest.mark.parametrize(("found", "earlier"), [({NEW: EMPTY}, {}), (LATE, {NEW: EMPTY})])
def test_the_last_intact_backup_replaces_a_damaged_one(found, earlier) -> None:
    note = f"backup {NEW} is damaged: {EMPTY}; the last intact one, {OLD}, is used instead"
    assert chosen("latest", found, earlier) == (OLD, note)


@pytest.mark.parametrize(
    ("target", "found", "end"),
    [
        (NEW, {NEW: EMPTY}, f"the last intact one is {OLD}"),
        ("name:before the release", {NEW: EMPTY}, f"the last intact one is {OLD}"),
        ("latest", {NEW: EMPTY, OLD: EMPTY}, "no other one is intact"),
    ],
)
def test_a_damaged_backup_without_a_replacement_is_not_refused(target, found, end) -> None:
    label, note = chosen(target, found)
    assert label == NEW
    assert note.startswith(f"backup {NEW} is damaged: {EMPTY}")
    assert note.endswith(end)


@pytest.mark.parametrize(
    ("found", "earlier"), [(LATE, {}), (None, {}), ({OLD: EMPTY}, {}), ({}, {NEW: "repaired"})]
)
def test_what_is_unknown_or_repaired_is_no_damage(found, earlier) -> None:
    assert chosen("latest", found, earlier) == (NEW, "")


def tried(damaged: list[str], unreadable: str = "") -> tuple[list[str], list[str]]:
    """Return the backups in which a restore looks for a transaction, and those that it names."""
    last = Backup(LAST, 250, 1, 1, 3 * SEGMENT_BYTES, 3 * SEGMENT_BYTES + 1)
    backups: Any = {"now": 300, "backups": [*BACKUPS["backups"], last]}
    facts = {
        "RepositoryDamage": dict.fromkeys(damaged, EMPTY),
        "BackupTablespaces": {label: [] for label in (OLD, NEW, LAST) if label != unreadable},
    }
    cluster, repository = cluster_with(), BackupSource("repository main", "pgbackrest", "pgha")
    host = harness.FakeHost("pgbackrest", facts, cluster, harness.Outcome())
    with harness._fake_pyinfra({}, cluster, host):
        path, notes = choose_path(repository, parse_target("xid:734"), backups, ARCHIVE)
        path = skip_tablespaces(path, read_tablespaces(repository, path))
    return [backup.label for backup in path.backups], [note.split()[1] for note in notes]


def test_an_older_damaged_backup_is_named_and_still_tried() -> None:
    assert tried([OLD]) == ([LAST, NEW, OLD], [OLD])
    assert tried([LAST, OLD]) == ([NEW, OLD], [LAST, OLD])


def test_only_the_first_backup_must_be_readable() -> None:
    assert tried([NEW], unreadable=NEW) == ([LAST, OLD], [NEW])
    with pytest.raises(ClusterError, match=f"could not read backup {LAST}"):
        tried([], unreadable=LAST)


@pytest.mark.parametrize(
    ("damaged", "cause", "inherited"),
    [
        ("F", f"the folder of {NEW} is missing", ["F_1I", "F_2I", "F_3D", "F_4I"]),
        ("F_1I", f"{NEW}_1I/bundle/1 is empty", ["F_2I"]),
        ("F", "WAL segment …0000000000000003 is missing", []),
    ],
)
def test_later_backups_inherit_the_damage_of_what_they_build_on(damaged, cause, inherited) -> None:
    cluster, day = cluster_with(), NEW.removesuffix("F")
    labels = [day + each for each in ("F", "F_1I", "F_2I", "F_3D", "F_4I")] + [LAST]
    facts = {"LastInspection": (1, {day + damaged: cause})}
    host = harness.FakeHost("pgbackrest", facts, cluster, harness.Outcome())
    with harness._fake_pyinfra({}, cluster, host):
        damage = inspection.known(cluster, 1, "pgbackrest", 0, labels)
    assert damage == {day + each: cause for each in (damaged, *inherited)}


@pytest.mark.parametrize("source", [{"as_of": "2026-03-02 10:00:00+00"}, {"config": "/source"}])
def test_present_damage_says_nothing_about_other_files(source) -> None:
    assert chosen("xid:734", {NEW: EMPTY}, **source) == (NEW, "")


def test_latest_says_where_the_wal_of_a_bucket_ended_at_an_earlier_time() -> None:
    with pytest.raises(ClusterError, match=UNKNOWN) as refusal:
        chosen("latest", {}, as_of="then")
    assert f"ends at {times.local(250)}" in refusal.value.problem
    assert chosen("0/3000000", {}, as_of="then") == (NEW, "")
    assert chosen("latest", {}, as_of="then", view="/view") == (NEW, "")


def as_of_with(
    monkeypatch, deleted: dict[str, int], status: int = 200, target: str = "latest"
) -> str:
    """Return the notes for a bucket at second 280 of 1970. Its last segment arrived at 250."""
    markers = "".join(
        f"<DeleteMarker><Key>pgha/archive/pgha/18-1/{key}</Key>"
        f"<LastModified>{times.local(at)}</LastModified></DeleteMarker>"
        for key, at in deleted.items()
    )
    response = Response(f"HTTP/1.1 {status}\n\n{markers}</ListVersionsResult>")
    secrets = SimpleNamespace(repositories={"main": {"key": "a", "key_secret": "b"}})
    monkeypatch.setattr(f"{choose_path.__module__}.load_secrets", lambda: secrets)
    monkeypatch.setattr(protection, "sender", lambda *_: lambda _: response)
    store = S3Store(type="s3", bucket="b", endpoint="s3.test", region="r", path="/pgha")
    return chosen(target, {}, as_of=times.local(280), store=store, keys_name="main")[1]


NEXT = f"{segment_name(1, 4)[:16]}/{segment_name(1, 4)}-{'0' * 40}.zst"


@pytest.mark.parametrize("key", [NEXT, "00000002.history"])
def test_latest_is_refused_if_the_last_wal_was_deleted_by_then(monkeypatch, key) -> None:
    with pytest.raises(ClusterError, match="had followed, and was deleted") as refusal:
        as_of_with(monkeypatch, {key: 270})
    assert times.local(269) in refusal.value.hint
    assert as_of_with(monkeypatch, {key: 270}, target="0/3000000") == ""


@pytest.mark.parametrize("deleted", [{}, {NEXT: 281}, {"00000002.history": 240}])
def test_other_deletions_do_not_concern_latest(monkeypatch, deleted) -> None:
    assert as_of_with(monkeypatch, deleted) == ""
    with pytest.raises(ClusterError, match=UNKNOWN):
        as_of_with(monkeypatch, deleted, status=403)


@pytest.mark.parametrize("task", ["restore", "clone", "restore-table", "restore-table --load"])
def test_latest_needs_no_secrets_with_anyway(monkeypatch, task) -> None:
    def refuse() -> None:
        raise DeployError("secrets_command has failed")

    monkeypatch.setattr(f"{choose_path.__module__}.load_secrets", refuse)
    store = S3Store(type="s3", bucket="b", endpoint="s3.test", region="r", path="/pgha")
    bucket = {"as_of": times.local(280), "store": store, "keys_name": "main"}
    monkeypatch.setattr(run, "task", lambda: TASKS[task])
    with pytest.raises(ClusterError, match=UNKNOWN) as refusal:
        chosen("latest", {}, **bucket)
    assert "anyway" in refusal.value.hint
    monkeypatch.setattr(run, "options", lambda: SimpleNamespace(anyway="yes"))
    assert chosen("latest", {}, **bucket) == (NEW, "")


def test_the_search_for_a_restore_point_names_the_backup_that_a_gap_limits_it_to(monkeypatch):
    assert chosen("name:release", {}) == (NEW, "")
    with_gap = Archive(frozenset(segment_name(1, number) for number in (1, 2, 4)), {})
    monkeypatch.setitem(globals(), "ARCHIVE", with_gap)
    assert f"begins with backup {NEW}" in chosen("name:release", {})[1]
