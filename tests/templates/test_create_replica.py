"""pgha-create-replica: restores from the repository, unless that has another database system."""

from pathlib import Path

import pytest

from pgha.agents.common import origin
from tests.support.archive_get import HISTORY, SEGMENT, UNREACHABLE, Archive
from tests.support.create_replica import RUNNING, Member


@pytest.fixture
def member(tmp_path: Path) -> Member:
    return Member(tmp_path)


def test_replica_is_restored_from_the_repository(member: Member) -> None:
    assert member.create().returncode == 0
    assert member.is_restored
    query = "psql -XAtq -d dbname=postgres user=replicator host=10.0.0.11 replication=true"
    assert member.log.read_text().startswith(f"{query} -c ")
    assert (member.folder / "patroni.dynamic.json").read_text() == '{"ttl": 20}\n'


@pytest.mark.parametrize(("is_in_recovery", "goal"), [(False, (1, 0x5000028)), (True, None)])
def test_only_the_position_of_a_primary_becomes_the_goal(member, is_in_recovery, goal) -> None:
    member.set_source("0/5000028", is_in_recovery)
    assert member.create().returncode == 0
    (member.folder / origin.LABEL).write_text("START WAL LOCATION: 0/3000028\nLABEL: pgBackRest")
    assert origin.goal_of(member.folder) == goal


def test_a_replica_keeps_the_old_configuration_if_patroni_does_not_answer(member: Member) -> None:
    member.fake("curl", "", status=22)
    assert member.create().returncode == 0
    assert not (member.folder / "patroni.dynamic.json").exists()


@pytest.mark.parametrize("status", [1, UNREACHABLE])
def test_a_replica_that_is_created_after_a_failover_finds_the_new_timeline(tmp_path, status):
    before = Archive(tmp_path)
    assert [before.get(SEGMENT), before.get(SEGMENT)] == [1, 0]
    before.set_status(status)
    assert before.get(HISTORY) == 1
    assert Member(tmp_path).create().returncode == 0
    after = Archive(tmp_path)
    assert after.get(HISTORY) == 0, "the primary may lack it"
    after.set_status(1)
    assert after.get("00000004.history") == 1
    after.set_status(0)
    assert after.get(SEGMENT) == 1, "it tries the primary first, which sends its newest history"


def test_the_newest_database_system_counts(member: Member) -> None:
    member.set_archived("76", RUNNING)
    assert member.create().returncode == 0
    member.log.unlink()
    member.set_archived(RUNNING, "76")
    assert member.create().returncode != 0
    assert not member.is_restored


def test_another_database_system_is_not_restored(member: Member) -> None:
    member.set_archived("76")
    done = member.create()
    assert done.returncode != 0
    assert done.stderr == f"the repository holds backups of database system 76, not of {RUNNING}\n"
    assert not member.is_restored


def test_a_new_repository_is_not_reported_as_that_of_another_system(member: Member) -> None:
    member.set_archived()
    done = member.create()
    assert done.returncode != 0
    assert done.stderr == "the repository has no backups yet, or could not be read\n"
    assert not member.is_restored


@pytest.mark.parametrize("program", ["psql", "pgbackrest"])
def test_nothing_is_restored_if_a_query_fails(member: Member, program: str) -> None:
    member.fake(program, "", status=1)
    assert member.create().returncode != 0
    assert not member.is_restored
