"""The deploy benchmarks without containers: counting, refusals and the generated page."""

import sys
from collections import Counter
from collections.abc import Callable
from io import StringIO
from typing import Any
from unittest.mock import MagicMock

import pytest
from pyinfra.api import StringCommand
from pyinfra.connectors.ssh import SSHConnector

from tests.bench import counting, deploy, tables
from tests.bench.deploy import BenchError
from tests.bench.tables import Figures, Run


@pytest.fixture
def ssh_library(monkeypatch: pytest.MonkeyPatch) -> MagicMock:
    """Records what the connector sends, while it counts as in a measured run."""
    library = MagicMock()
    library.exec_command.side_effect = lambda *_, **__: _successful_command()
    monkeypatch.setattr(SSHConnector, "get_file_transfer_connection", lambda _: library)
    monkeypatch.setattr(counting, "COUNTS", Counter())
    for name in counting.SENDING_METHODS:
        monkeypatch.setattr(SSHConnector, name, counting.counted(getattr(SSHConnector, name)))
    return library


def _successful_command() -> tuple[MagicMock, MagicMock, MagicMock]:
    stdout, stderr = MagicMock(), MagicMock()
    stdout.channel.recv_exit_status.return_value = 0
    for buffer in (stdout, stderr):
        buffer.__iter__.return_value = iter(())
    return MagicMock(), stdout, stderr


@pytest.mark.parametrize("sudo", [False, True])
@pytest.mark.parametrize(
    "send",
    [
        lambda ssh, **options: ssh.run_shell_command(StringCommand("true"), **options),
        lambda ssh, **options: ssh.put_file(StringIO("x"), "/etc/x", "staged", **options),
        lambda ssh, **options: ssh.get_file("/etc/x", StringIO(), "staged", **options),
    ],
    ids=["command", "upload", "download"],
)
def test_each_command_and_transfer_is_counted_once(
    ssh_library: MagicMock, send: Callable[..., Any], sudo: bool
) -> None:
    host = MagicMock(connector_data={}, print_prefix="")
    host.name = "node1"
    connector = SSHConnector(MagicMock(), host)
    connector.client = ssh_library
    send(connector, _sudo=sudo)
    calls = (ssh_library.exec_command, ssh_library.putfo, ssh_library.getfo)
    sent = sum(call.call_count for call in calls)
    assert sent >= 1
    assert Counter(node1=sent) == counting.COUNTS


def test_a_deploy_with_nothing_to_do_must_not_change_a_host(monkeypatch):
    run = Run(1, "This deploy changed\n  Configure etcd  node1", {}, {})
    monkeypatch.setattr(deploy, "pgha", lambda *_: run)
    with pytest.raises(BenchError, match="changed a host"):
        deploy.deploy_unchanged("inventory.py")


def test_error_shows_the_last_lines_of_the_command(capsys: pytest.CaptureFixture[str]) -> None:
    script = "import sys; print('early\\n' * 50, 'no such host', file=sys.stderr); sys.exit(3)"
    assert not deploy.attempt(lambda: deploy.run("it", [sys.executable, "-c", script]))
    lines = capsys.readouterr().err.splitlines()
    assert len(lines) == deploy.LAST_LINES + 1
    assert lines[-2].strip() == "no such host"
    assert lines[-1] == "error: it failed with exit status 3"


def test_error_shows_why_health_checks_failed() -> None:
    script = "echo 'hosts ok'; echo 'etcd FAILED no leader'; exit 1"
    with pytest.raises(BenchError) as error:
        deploy.run("it", ["sh", "-c", script])
    assert error.value.last_lines == ["etcd FAILED no leader"]


def test_periods_that_overlap_are_counted_once() -> None:
    assert counting.total([(5.0, 6.0), (0.0, 2.0), (1.0, 3.0), (1.5, 2.5)]) == 4.0


def test_the_page_compares_medians_and_lists_the_large_steps():
    small, large = Figures(idle={"etcd": 4}), Figures(idle={"etcd": 5, "postgres": 1})
    for what in tables.QUICK:
        small.runs[what] = [Run(10, "", {"node1": 9}, {"Connect": 9.9, "Tiny": 0.1})]
        large.runs[what] = [Run(n, "", {"a": 2, "b": 3}, {"Connect": n}) for n in (4, 25, 99)]
    small.runs[tables.FIRST] = small.runs[tables.STATUS]
    instead = dict.fromkeys(tables.INSTEAD, (2.0,))
    page = tables.page({tables.SMALL: small, tables.LARGE: large}, instead, {1: [1.0], 4: [1.5]})
    assert "| `pgha status` | 10.0 s | `patronictl list` over ssh | 2.0 s |" in page
    assert "| `pgha check` | 10.0 s | 25.0 s (2.5 times) |" in page
    assert "| 4.0 % | 6.0 % (1.5 times) |" in page
    assert "| 1.0 s | 1.5 s (1.5 times) |" in page
    profile = tables.profile({tables.SMALL: small, tables.LARGE: large})
    assert "| Connect | 9.9 | 25.0 |\n| All others | 0.1 | 0.0 |" in profile
    assert "on the host with most | 9 | 3 |" in profile
