"""With which passphrase a restore reads a repository, and which clusters can rotate it."""

from dataclasses import replace

import pytest

from pgha.agents.common.wal import SEGMENT_BYTES, segment_name
from pgha.agents.restore import fetch
from pgha.facts.restorable import ArchiveListing, Restorable
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.pitr import Archive, Backup
from pgha.model.procedures.restore.targets import parse_target
from pgha.model.secrets import overlays
from pgha.operations import run, secrets
from pgha.operations.procedures.restore import passphrases, source, tables
from tests.support.clusters import SECRETS, cluster_with

FIRST, SECOND, THIRD = OVERLAYS = tuple(overlays.path("main", number) for number in (1, 2, 3))
SOURCE = source.BackupSource("repository main", "host", "pgha", overlay=THIRD, passphrases=OVERLAYS)
DAY = 86400


@pytest.fixture
def folders(monkeypatch):
    """By overlay, the days of January 1970 with a backup, and those with a segment of WAL."""
    content = {FIRST: ([2], [2, 3]), SECOND: ([], [4]), THIRD: ([6], [5, 6, 7])}

    def read(fact, host, config, **arguments):
        if content[config] is None:
            return None
        days, segments = content[config]
        if fact is ArchiveListing:
            return Archive(frozenset(segment_name(1, day) for day in segments), {})
        ends = {day: day * SEGMENT_BYTES for day in days}
        backups = [Backup(f"{d}F", (d - 1) * DAY, 1, 1, lsn, lsn + 1) for d, lsn in ends.items()]
        systems = ["7"] * bool(segments)
        return Restorable(
            stanza=bool(segments), system="7", systems=systems, database=1, version=18,
            backups=backups, now=9 * DAY,
        )  # fmt: skip

    monkeypatch.setattr(source, "read", read)
    return content


def chosen(target, start=SOURCE):
    result = passphrases.for_target(start, parse_target(target))
    return result.overlay, *result.later


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ("latest", (THIRD,)),
        ("1970-01-07 12:00+00", (THIRD,)),
        ("1970-01-05 12:00+00", OVERLAYS),  # before the first backup with the present one
        ("0/5000010", OVERLAYS),
        ("1970-01-01 12:00+00", OVERLAYS),  # the refusal names the oldest backup
    ],
)
def test_the_newest_passphrase_with_a_backup_before_the_target(folders, target, expected):
    assert chosen(target) == expected


def test_latest_never_falls_back_to_older_backups_by_itself(folders):
    folders[THIRD] = [], []
    with pytest.raises(ClusterError, match="has no backup with its present passphrase"):
        chosen("latest")
    assert chosen("latest", replace(SOURCE, overlay=FIRST)) == (FIRST, SECOND)


def test_later_wal_that_cannot_be_read_fails_the_restore(folders):
    folders[THIRD], latest = None, parse_target("latest")
    former = passphrases.for_target(replace(SOURCE, overlay=FIRST), latest)
    with pytest.raises(ClusterError, match="could not read the repository"):
        source.read_repository(former, latest)


def test_later_wal_is_read_in_its_own_folder_of_a_view(folders, monkeypatch):
    start = replace(SOURCE, overlay=SECOND, view="/view")
    former = passphrases.for_target(start, parse_target("latest"))
    monkeypatch.setenv(*former.variables[-1].split("=", 1))
    words = ["pgbackrest", former.past, f"--config-include-path={SECOND}"]
    assert fetch.with_later_passphrases(words) == [
        ["pgbackrest", f"--config-include-path={THIRD}", "--repo1-path=/view/passphrase-3"]
    ]


@pytest.mark.parametrize(("systems", "reads_later"), [(["7"], True), (["7", "8"], False)])
def test_a_copy_from_before_an_upgrade_reads_no_later_passphrase(
    folders, monkeypatch, systems, reads_later
):
    """Those folders do not know its database, so pgBackRest would fail for each missing file."""
    target = parse_target("1970-01-03 12:00+00")
    former = passphrases.for_target(SOURCE, target)
    backups, archive = source.read_repository(former, target)
    monkeypatch.setattr(run, "cluster", cluster_with)
    monkeypatch.setattr(
        tables, "read_repository", lambda *_: (backups | {"systems": systems}, archive)
    )
    variables = dict(each.split("=", 1) for each in tables.recovery_to(SOURCE, target).variables)
    assert variables["PGBACKREST_CONFIG_INCLUDE_PATH"] == FIRST
    assert bool(variables["PGHA_LATER"]) == reads_later


def test_a_stanza_is_not_repaired_from_a_time_before_its_rotation(folders, monkeypatch):
    monkeypatch.setattr(passphrases, "read", lambda *_, **__: True)  # it is damaged
    former = replace(SOURCE, overlay=FIRST, as_of="then")
    passphrases.refuse_beyond_repair(former)
    folders[THIRD] = [], []
    with pytest.raises(ClusterError, match="cannot be repaired as of then"):
        passphrases.refuse_beyond_repair(former)


@pytest.mark.parametrize(("folder", "time"), [("", ""), ("/passphrase-2", "then")])
def test_a_clone_does_not_take_the_end_of_a_passphrase_for_the_latest(monkeypatch, folder, time):
    def read(fact, host, past, as_of, **arguments):
        assert as_of == time
        is_used = past in ("--repo1-path=/pgha/passphrase-2", "--repo1-path=/pgha/passphrase-3")
        return Archive(frozenset([segment_name(1, 1)] * is_used), {})

    monkeypatch.setattr(source, "read", read)
    clone = source.BackupSource("shop", "host", "shop", config="/source.conf", as_of=time)
    passphrases.refuse_outdated_clone(clone, "/pgha/passphrase-3")
    with pytest.raises(ClusterError, match="its passphrase was rotated"):
        passphrases.refuse_outdated_clone(clone, f"/pgha{folder}")


def test_the_view_of_a_directory_is_read_in_the_folder_of_the_passphrase():
    views = [replace(SOURCE, view="/view", overlay=each).past for each in (FIRST, THIRD)]
    assert views == ["--repo1-path=/view", "--repo1-path=/view/passphrase-3"]


def test_two_sites_cannot_rotate_it(monkeypatch):
    monkeypatch.setattr(run, "cluster", lambda: cluster_with(cluster_standby="../lyon"))
    with pytest.raises(ClusterError, match="a cluster with two sites"):
        secrets._with_new_passphrases(SECRETS)
