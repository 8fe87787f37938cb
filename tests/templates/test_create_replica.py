"""pgha-create-replica: restores from the repository, unless that has another database system."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from agents.common import origin
from operations.util import files
from tests.support.archive_get import HISTORY, SEGMENT, UNREACHABLE, Archive

RUNNING = "7712443352580702735"
PATRONI = (
    "--scope=pgha",
    "--role=replica",
    "--connstring=dbname=postgres user=replicator host=10.0.0.11",
    "--keep_data=True",
)


class Member:
    """The script with a fake psql and a fake pgbackrest that log their calls."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.log = folder, folder / "log"
        self.set_source("0/5000028")
        self.set_archived(RUNNING)
        self.fake("curl", '{"ttl": 20}')
        text = files.render(
            "pgbackrest/pgha-create-replica.j2",
            wal_script="",
            psql=folder / "psql",
            stanza="pgha",
            socket_dir=folder,
            other=None,
            goal=origin.GOAL,
            curl="curl",
            rest_url="https://10.0.0.12:8008",
        )
        (folder / "create").write_text(text)

    def fake(self, name: str, output: str, status: int = 0) -> None:
        program = self.folder / name
        program.write_text(
            f"#!/bin/sh\necho \"{name} $*\" >>{self.log}\necho '{output}'\nexit {status}\n"
        )
        program.chmod(0o755)

    def set_source(self, position: str, is_in_recovery: bool = False) -> None:
        """Let psql answer for the member that holds the lock."""
        (self.folder / "psql").write_text(f"""#!/bin/sh
echo "psql $*" >>{self.log}
for argument; do case $argument in
    IDENTIFY_SYSTEM) echo '{RUNNING}|1|{position}|' ;;
    'SHOW in_hot_standby') echo {"on" if is_in_recovery else "off"} ;;
esac; done
""")
        (self.folder / "psql").chmod(0o755)

    def set_archived(self, *systems: str) -> None:
        """Let the repository hold these database systems, from old to new."""
        databases = [{"id": n, "system-id": int(system)} for n, system in enumerate(systems, 1)]
        info = [{"backup": [], "db": databases, "name": "pgha"}]
        self.fake("pgbackrest", json.dumps(info, separators=(",", ":")))

    def create(self) -> subprocess.CompletedProcess[str]:
        path = f"{self.folder}:{os.environ['PATH']}"
        return subprocess.run(
            ["/bin/sh", self.folder / "create", f"--datadir={self.folder}", *PATRONI],
            env={"PATH": path}, capture_output=True, text=True, timeout=30,
        )  # fmt: skip

    @property
    def is_restored(self) -> bool:
        return "pgbackrest --stanza=pgha --delta --type=standby restore" in self.log.read_text()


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
    assert after.get(SEGMENT) == 1, "it tries the primary first, which sends its history"
    assert [after.get(HISTORY), after.get(HISTORY)] == [1, 0]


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
