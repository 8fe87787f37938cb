"""pgha-repeat-backups: which backups start again, and how often."""

import pytest

from pgha.operations.pgbackrest.repositories import REPEAT
from tests.support.rendered import text_of
from tests.support.stubs import Host

UNIT = "pgbackrest-backup@full.service"


def systemd(host: Host, state: str = "running", turn: int = 3, start: str = "exit 1") -> None:
    answers = f"is-system-running) echo {state} ;; -q) exit {turn} ;; start) {start} ;;"
    host.stub("systemctl", f"case $1 in {answers} esac")


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    host.install(REPEAT, text_of("debian", "pgbackrest", REPEAT))
    host.stub("sleep")
    systemd(host)
    return host


def repeated(host: Host) -> list[str]:
    assert host.run(REPEAT, "repeat").returncode == 0
    return host.calls("^sleep|^systemctl start")


@pytest.mark.parametrize(
    ("result", "status", "state", "is_repeated"),
    [
        pytest.param("success", "0", "running", False, id="success"),
        pytest.param("exit-code", "57", "running", True, id="a failover"),
        pytest.param("exit-code", "28", "running", False, id="a full disk"),
        pytest.param("signal", "TERM", "degraded", False, id="systemctl stop"),
        pytest.param("signal", "TERM", "stopping", True, id="a reboot"),
    ],
)
def test_only_a_backup_that_is_still_wanted_is_repeated(host, result, status, state, is_repeated):
    systemd(host, state)
    host.run(REPEAT, "begin", UNIT)
    host.environment |= {"SERVICE_RESULT": result, "EXIT_STATUS": status}
    host.run(REPEAT, "end", UNIT)
    assert bool(repeated(host)) == is_repeated


def test_after_a_power_failure_it_is_repeated_three_times_at_most(host):
    systemd(host, start=f"{REPEAT} begin $2; exit 1")
    host.run(REPEAT, "begin", UNIT)
    start = f"systemctl start {UNIT}"
    assert repeated(host) == ["sleep 60", start, "sleep 240", start, "sleep 960", start]
    assert repeated(host) == []


def test_a_success_ends_the_repetitions(host):
    systemd(host, start=f"SERVICE_RESULT=success {REPEAT} end $2")
    host.run(REPEAT, "begin", UNIT)
    assert repeated(host) == ["sleep 60", f"systemctl start {UNIT}"]


def test_a_backup_that_the_user_has_taken_meanwhile_is_not_repeated(host):
    host.run(REPEAT, "begin", UNIT)
    host.stub("sleep", f"SERVICE_RESULT=success {REPEAT} end {UNIT}")
    assert repeated(host) == ["sleep 60"]


def test_a_member_takes_another_turn_instead(host):
    systemd(host, turn=0)
    host.run(REPEAT, "begin", UNIT)
    assert repeated(host)[1] == f"systemctl start pgha-turn@{UNIT}"
