"""The deploy benchmarks without containers: counting, refusals and the generated page."""

import json
import sys
from collections import Counter
from collections.abc import Callable
from io import StringIO
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

import pytest
from pyinfra.api import StringCommand
from pyinfra.connectors.ssh import SSHConnector

from tests.bench import counting, deploy, goals, tables
from tests.bench.deploy import BenchError
from tests.bench.failover_page import Record
from tests.bench.tables import Figures, Round, Run

UNCHANGED = Run(3.0, Counter(node1=19, pgbackrest=10), [], {"connections to the hosts": 0.5})
ROUND = Round(1.5, UNCHANGED, 5.0)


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


def _fake_deploy(monkeypatch: pytest.MonkeyPatch, *changes: str) -> None:
    """Replace the deploy by one in which these operations changed a host."""
    operations = [{"names": [name], "success": ["node1"]} for name in changes]
    operations.append({"names": ["Install packages"], "success": []})

    def run(_: str, command: list[str], __: int, tree: deploy.Tree) -> str:
        assert tree == deploy.THIS_TREE
        Path(command[command.index(str(deploy.COUNTING)) + 1]).write_text(
            '{"sent": {"node1": 19}, "spent": {}}'
        )
        return json.dumps({"results": {"operations": operations}})

    monkeypatch.setattr(deploy, "run", run)


def test_deploy_with_nothing_to_do_must_not_change_a_host(monkeypatch: pytest.MonkeyPatch) -> None:
    _fake_deploy(monkeypatch, "Configure etcd", "Restart Patroni on node2")
    with pytest.raises(BenchError, match="changed a host: Configure etcd; Restart Patroni on nod"):
        deploy.deploy_unchanged()


def test_deploy_with_nothing_to_do_returns_what_it_sent(monkeypatch: pytest.MonkeyPatch) -> None:
    _fake_deploy(monkeypatch)
    assert deploy.deploy_unchanged().sent == {"node1": 19}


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


@pytest.mark.parametrize(
    ("arguments", "fails", "is_written"),
    [
        ([], False, True),
        (["--only", *deploy.PARTS], False, True),
        (["--only", "first", "unchanged"], False, False),
        ([], True, False),
    ],
    ids=["all parts", "all parts by name", "some parts", "failed"],
)
def test_only_a_complete_run_replaces_the_page(
    arguments: list[str], fails: bool, is_written: bool, monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path, capsys: pytest.CaptureFixture[str],
) -> None:  # fmt: skip
    def measure(figures: Figures, _: SimpleNamespace) -> None:
        figures.baseline.append(128.4)
        if fails:
            raise BenchError("the deploy failed")

    monkeypatch.setattr(deploy, "measure", measure)
    monkeypatch.setattr(deploy, "run_testbed", lambda _: None)
    monkeypatch.setattr(deploy, "PAGE", tmp_path / "benchmarks.md")
    assert deploy.main(arguments) == (1 if fails else 0)
    assert "128.4" in capsys.readouterr().out
    assert deploy.PAGE.exists() == is_written


def test_benchmark_of_deploys_keeps_the_figures_of_failovers() -> None:
    assert "failover" not in deploy.parser().parse_args([]).only


@pytest.mark.parametrize(
    ("layout", "program"),
    [("testbed/testbed.py", ["testbed/testbed.py"]), ("tests/testbed/x", ["-m", "tests.testbed"])],
    ids=["54d5795", "now"],
)
def test_testbed_of_an_earlier_revision_runs_from_its_own_place(
    layout: str, program: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / layout).parent.mkdir(parents=True)
    (tmp_path / layout).touch()
    commands: list[list[str]] = []
    monkeypatch.setattr(deploy, "run", lambda _, command, *__: commands.append(command))
    deploy.run_testbed("up", tree=deploy.Tree(tmp_path, "pgha-test"))
    assert commands == [[sys.executable, *program, "up"]]


def test_periods_that_overlap_are_counted_once() -> None:
    assert counting.total([(5.0, 6.0), (0.0, 2.0), (1.0, 3.0), (1.5, 2.5)]) == 4.0


def test_goals_compare_medians() -> None:
    figures = Figures([100.0, 120.0], [200.0, 140.0], {3: [ROUND]}, {"etcd": 9.0}, demo=231.0)
    records = [Record("switchover", {"outage": outage}) for outage in (1, 4, 2)]
    page = tables.page(figures) + goals.table(figures, records)
    assert "| 4.6 times only connecting | 2 times | 2.0 times | met |" in page
    assert "| 4 times | 3.3 times | met |" in page
    assert "| 230 s | 231 s | **missed** |" in page
    assert "= 147 s | 170 s | missed: [why](" in page
    assert "| 15 % | 9 % | met |" in page
    assert "| 3 s | 2.0 s | met |" in page
    assert "| ratio | 2.00 | 1.17 | 1.58 |" in page
    assert "| connections to the hosts | 0.50 s |" in page


@pytest.mark.parametrize(
    ("seconds", "speed"),
    [((3.6, 4.2, 6.0), "more slowly than"), ((3.0, 7.0, 15.0), "at least as fast as")],
)
def test_growth_compares_seconds_per_host(seconds: tuple[float, ...], speed: str) -> None:
    rounds = {
        nodes: [Round(1.5, Run(took, UNCHANGED.sent, []), 5.0)]
        for nodes, took in zip(deploy.SIZES, seconds, strict=True)
    }
    assert f"grows {speed} the number" in tables.growth(rounds)
    assert tables.plot(Figures(rounds=rounds)).count('class="bar"') == 9


def test_incomplete_figures_are_shown() -> None:
    page = tables.page(Figures(baseline=[128.4]))
    assert "| install the same packages from a shell | 128.4 | 128.4 |" in page
    assert "met" not in page


def test_comparison_shows_both_trees_and_their_ratio() -> None:
    before, after = Run(4.0, Counter(node1=20), []), Run(5.0, Counter(node1=22, haproxy=5), [])
    text = tables.comparison({"v1": [before] * 3, "this tree": [after] * 3})
    assert "| commands and file transfers to node1 | 20 | 22 |" in text
    assert "| commands and file transfers to haproxy | 0 | 5 |" in text
    assert "this tree / v1 = 1.25." in text
