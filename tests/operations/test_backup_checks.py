"""The results of the checks of WAL archiving and of the scheduled checks of backups."""

from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest
import yaml

from pgha.facts.archive import ArchiveBacklog
from pgha.facts.files import UnitState
from pgha.facts.pgbackrest import Backup, Repository, ScheduledCheckResult
from pgha.facts.services import UnitRun
from pgha.model.cluster import Cluster
from pgha.model.procedures.restore.pitr import Archive
from pgha.operations.checks import archive, backups
from pgha.operations.checks.result import CheckResult
from pgha.operations.pgbackrest.hosts import create_stanza
from tests.support import harness
from tests.support.cases import FOLDER
from tests.support.clusters import OFFSITE, SECRETS, cluster_with
from tests.support.results import expect

DAY, NOW = 86400, 1736200000
CLUSTER = cluster_with()


def wal_queue(**changes: Any) -> ArchiveBacklog:
    base = ArchiveBacklog(
        is_primary=True, bytes=16 << 20, seconds=5, failing="", error="", limits=[]
    )
    return {**base, **changes}  # type: ignore[typeddict-item]


REPLICA = wal_queue(is_primary=False, bytes=0)
KEEP_MORE = {"wal_keep_size": "1GB"}


def backlog(
    cluster: Cluster, primary: ArchiveBacklog | None, other: ArchiveBacklog = REPLICA
) -> CheckResult | None:
    return archive.archive_backlog(cluster, {"node1": primary, "node2": other})


def test_only_a_member_with_a_problem_is_faulty(cluster: Cluster) -> None:
    down = backlog(cluster, wal_queue(), {**REPLICA, "bytes": None})
    waiting = backlog(cluster, wal_queue(bytes=1 << 40))
    assert [each and each.faulty for each in (down, waiting)] == [["node2"], ["node1"]]


@pytest.mark.parametrize(
    ("settings", "limit"),
    [
        ({"postgresql_parameters": {"max_wal_size": "256MB"}}, 256),
        ({"postgresql_parameters": {"wal_keep_size": 0}}, 128),
        ({"verify_max_archive_backlog_mib": 4096}, 512),
        ({"verify_max_archive_backlog_mib": 900, "postgresql_parameters": KEEP_MORE}, 900),
    ],
)
def test_the_backlog_must_fit_into_what_replicas_keep(settings: dict[str, Any], limit: int) -> None:
    waiting = wal_queue(bytes=limit + 1 << 20)
    expect(backlog(cluster_with(**settings), waiting), "failed", f"limit {limit} MiB")


def test_a_small_backlog(cluster: Cluster) -> None:
    expect(backlog(cluster, wal_queue()), "ok", "16 MiB of WAL are waiting on node1")
    at_limit = wal_queue(bytes=512 << 20, seconds=10 * 60 + 59)
    expect(backlog(cluster, at_limit), "ok", "512 MiB")


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"bytes": 528 << 20}, "528 MiB of WAL are waiting on node1, limit 512 MiB"),
        ({"seconds": 660}, "WAL has been waiting on node1 for 11 min, limit 10 min"),
        ({"seconds": 660, "failing": "0A"}, "archiving 0A fails there"),
        ({"seconds": 660, "failing": "0A", "error": "Password expired"}, "there: Password expired"),
        ({"bytes": None}, "PostgreSQL on node1 does not answer"),
        ({"limits": ["/etc/a.conf", "b"]}, "archive-push-queue-max is set in /etc/a.conf, b"),
    ],
)
def test_a_large_or_old_backlog_and_a_limit_that_drops_wal(
    cluster: Cluster, changes: Any, problem: str
) -> None:
    expect(backlog(cluster, wal_queue(**changes)), "failed", problem)


def test_a_limit_that_drops_wal_on_a_replica(cluster: Cluster) -> None:
    other = wal_queue(is_primary=False, limits=["/etc/pgbackrest.conf"])
    expect(backlog(cluster, wal_queue(), other), "failed", "pgBackRest on node2 may drop WAL")


def test_the_backlog_of_a_former_primary_is_ignored(cluster: Cluster) -> None:
    other = wal_queue(is_primary=False, bytes=999 << 20, seconds=99999)
    expect(backlog(cluster, wal_queue(), other), "ok", "node1")


def test_an_unknown_backlog(cluster: Cluster) -> None:
    expect(backlog(cluster, None), "failed", "could not read the archive backlog of node1")
    expect(
        archive.archive_backlog(cluster, {"node2": REPLICA}), "skipped", "no primary in this run"
    )


def test_the_check_does_not_wait_for_an_unreachable_repository() -> None:
    found = repository() | {"errors": {2: "Connection refused"}}
    node: Any = SimpleNamespace(cluster=cluster_with(pgbackrest_repositories=[OFFSITE]))
    with (
        patch.object(archive, "switch_wal", return_value="0A"),
        patch("pgha.operations.run.includes_host", return_value=True),
        patch.object(archive, "read", side_effect=[found, "0A-sum.zst"]),
    ):
        segment, missing, seconds, _, error = archive.collect_archiving(node, SECRETS)
    assert (segment, missing, error) == ("0A", ["offsite"], "Connection refused")
    assert seconds < 1


def names(timeline: int, *numbers: int) -> list[str]:
    """Return the names of WAL segments."""
    return [f"{timeline:08X}{n // 256:08X}{n % 256:08X}" for n in numbers]


OLDEST = names(1, 1)[0]  # the second repository keeps more WAL than the first


def repository(*first: str) -> Repository:
    """Return backups that begin with these segments, and one in a second repository."""
    backups = [
        Backup(repository=1, label=f, type="full", stopped=1, size=1, first_wal=f, damage=False)
        for f in first
    ]
    second = Backup(
        repository=2, label="x", type="full", stopped=1, size=1, first_wal=OLDEST, damage=False
    )
    backups.append(second)
    return Repository(stanza=True, errors={}, unreadable="", version="18", backups=backups)


def gaps(segments: list[str] | None, *first: str) -> CheckResult:
    listing = None if segments is None else Archive(frozenset(segments), {})
    return archive.wal_gaps(CLUSTER, repository(*(first or names(1, 254))), {"main": listing})


def test_an_archive_without_a_gap() -> None:
    expect(gaps(names(1, 254, 255, 256, 257)), "ok", "no gap in 4 segments")


def test_a_timeline_begins_with_the_last_segment_of_its_parent_or_the_next_one() -> None:
    for begin in (256, 257):
        found = gaps(names(1, 254, 255, 256) + names(2, begin, 258))
        expect(found, "failed" if begin == 256 else "ok")
    expect(gaps(names(1, 254, 255) + names(3, 255, 256)), "ok", "no gap in 4 segments")


def test_an_abandoned_timeline_is_no_gap() -> None:
    expect(gaps(names(1, 254, 255, 256) + names(2, 255) + names(3, 257)), "ok")


@pytest.mark.parametrize(
    ("segments", "problem"),
    [
        (names(1, 254, 257), "2 missing before 000000010000000100000001"),
        (names(1, 256), "2 missing before 000000010000000100000000"),
        (names(1, 254) + names(2, 256), "1 missing before 000000020000000100000000"),
        ([], "0000000100000000000000FE and all after it are missing"),
        (None, "could not read the archived WAL"),
    ],
)
def test_gaps(segments: list[str] | None, problem: str) -> None:
    expect(gaps(segments), "failed", problem)


def test_wal_that_no_backup_needs_may_be_missing() -> None:
    later = names(1, 256)[0]
    second = names(2, 256)
    expect(gaps(names(1, 300) + second, *second), "ok", "no gap in 1 segments")
    expect(gaps(names(1, 3, 256, 257), later, names(1, 300)[0]), "ok", f"since {later}")


def test_each_repository_is_checked_for_gaps() -> None:
    main, offsite = names(1, 254, 255), [OLDEST, *names(1, 3)]
    archives: dict[str, Archive | None] = {
        name: Archive(frozenset(segments), {})
        for name, segments in {"main": main, "offsite": offsite}.items()
    }
    found = repository(*names(1, 254))
    expect(archive.wal_gaps(CLUSTER, found, archives), "failed", "offsite: 1 missing before")
    archives["offsite"] = Archive(frozenset(names(1, 1, 2, 3)), {})
    expect(
        archive.wal_gaps(CLUSTER, found, archives),
        "ok",
        "main: no gap in 2",
        "offsite: no gap in 3",
    )
    archives["offsite"], found["errors"] = None, {2: "Connection refused"}
    expect(
        archive.wal_gaps(CLUSTER, found, archives),
        "failed",
        "offsite: could not read the archived WAL: Connection refused",
    )


@pytest.mark.parametrize("found", [None, repository()])
def test_gaps_are_unknown_without_a_backup(found: Any) -> None:
    outcome = archive.wal_gaps(CLUSTER, found, {"main": Archive(frozenset(names(1, 1)), {})})
    expect(outcome, "failed", "could not read which WAL the backups need")


def results(**changes: Any) -> dict[str, ScheduledCheckResult]:
    base = ScheduledCheckResult(
        passed=True, seconds=12, finished=NOW - 2 * DAY, backup="B", recovered_to=1736125230
    )
    found: Any = {**base, **changes}
    return {"verify": found, "restore-test": found}


SCHEDULED_CHECKS = {"backup_verify": backups.backup_verify, "restore_test": backups.restore_test}


def test_scheduled_checks_that_passed(cluster: Cluster) -> None:
    outcome = backups.restore_test(cluster, results(), NOW)
    expect(
        outcome, "ok",
        "B restored in 12 s and recovered to 2025-01-06 01:00:30 UTC, 2 d 0 h ago",
    )  # fmt: skip
    expect(backups.backup_verify(cluster, results(), NOW), "ok", "2 d 0 h ago")


def test_each_repository_is_verified_on_its_own_schedule() -> None:
    without = OFFSITE | {"verify_schedule": ""}
    monthly = OFFSITE | {"name": "monthly", "verify_schedule": "monthly"}
    cluster = cluster_with(pgbackrest_repositories=[without, monthly])
    expect(
        backups.backup_verify(cluster, results(), NOW), "warning", "verify-monthly has never run"
    )
    found = results() | {"verify-monthly": results(finished=NOW - 3 * DAY)["verify"]}
    expect(backups.backup_verify(cluster, found, NOW), "ok", "3 d 0 h ago")


def test_no_repository_is_verified() -> None:
    cluster = cluster_with(pgbackrest_verify_schedule="", pgbackrest_repositories=[OFFSITE])
    expect(backups.backup_verify(cluster, {}, NOW), "skipped", "no repository")


@pytest.mark.parametrize("name", SCHEDULED_CHECKS)
def test_scheduled_checks_that_failed_are_too_old_or_never_ran(cluster: Cluster, name: str) -> None:
    evaluate = SCHEDULED_CHECKS[name]
    expect(evaluate(cluster, results(passed=False), NOW), "failed", "failed 2 d 0 h ago")
    expect(evaluate(cluster, results(finished=NOW - 9 * DAY), NOW), "ok")
    outcome = evaluate(cluster, results(finished=NOW - 9 * DAY - 1), NOW)
    expect(outcome, "failed", "last passed 9 d 0 h ago, limit 9 d")
    expect(evaluate(cluster, {}, NOW), "warning", "has never run")
    expect(evaluate(cluster, None, NOW), "failed", "could not read")


@pytest.mark.parametrize(
    ("log", "cause"),
    [
        (["P00  ERROR: [082]: timeout", "P00   INFO: end"], "failed: [082]: timeout"),
        (["the restore test failed: no backup"], "failed: the restore test failed: no backup"),
        ([], "failed"),
    ],
)
def test_a_failed_unit_names_its_cause(log: list[str], cause: str) -> None:
    name = "pgbackrest-backup@full.service"
    unit = UnitState(load="loaded", active="failed", enabled="static", started=0)
    last = UnitRun(running=False, failed=True, log=log)
    node: Any = SimpleNamespace(cluster=CLUSTER)
    with (
        patch("pgha.operations.run.active_hosts", return_value=["pgbackrest"]),
        patch.object(backups, "read", return_value=None),
        patch.object(backups, "read_if_up", side_effect=[{"units": {name: unit}}, last]),
    ):
        outcome = backups.backup(CLUSTER, *backups.collect(node, SECRETS))
    assert f"{name} {cause}" in outcome.evidence.split("; ")


def test_a_failed_first_backup_ends_the_run_with_an_error(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Also if everything after it succeeds."""
    status: list[int] = []
    monkeypatch.setattr("pgha.operations.run._exit_status", status)
    case = FOLDER / "pgbackrest.hosts.create_stanza" / "backup-fails.yaml"
    harness.run(create_stanza, yaml.safe_load(case.read_text()))
    assert status == [1]
    text = capsys.readouterr().out
    assert "pgbackrest-backup@full.service failed on pgbackrest" in text
    assert "ERROR: the disk is full" in text
