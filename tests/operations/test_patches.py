"""What reaches into pyinfra's internals still works with its installed version."""

import inspect
import sys
from collections.abc import Iterator
from typing import Any

import gevent
import pytest
from gevent.hub import Hub
from pyinfra.api import Config, Host, Inventory, State, StringCommand, connectors, util
from pyinfra.api.arguments import all_global_arguments
from pyinfra.api.exceptions import ConnectError, DeployError, PyinfraError
from pyinfra.connectors.ssh import SSHConnector
from pyinfra.connectors.util import CommandOutput
from pyinfra.context import ctx_inventory, ctx_state

from pgha.operations.internals import patches, runs


@pytest.fixture
def state() -> Iterator[State]:
    hosts = Inventory(([("db1", {"ssh_user": "admin"})], {}))
    state = State(hosts, Config())
    with ctx_state.use(state), ctx_inventory.use(hosts):
        yield state


def test_actions_run_in_their_order_when_the_inventory_is_known(state: State) -> None:
    seen = []
    patches.after_inventory(lambda: seen.append(len(state.inventory)))  # it is known already
    state.initialised = False
    patches.after_inventory(lambda: seen.append(len(state.inventory)))
    patches.after_inventory(lambda: seen.append(0))
    state.init(Inventory((["a", "b"], {})), Config())
    assert seen == [1, 2, 0]


def test_a_function_decides_about_failed_hosts_also_in_the_next_script(state: State) -> None:
    state.config.lock_current_state()
    patches.after_failures(lambda ask: ask())
    state.config.reset_locked_state()
    state.activate_host(state.inventory.get_host("db1"))
    with pytest.raises(PyinfraError, match="Over 0%"):
        state.fail_hosts({Host("db2", state.inventory, [])}, activated_count=2)


def test_a_refusal_prints_no_traceback(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def refuse() -> None:
        raise DeployError("no")

    monkeypatch.setattr(Hub, "NOT_ERROR", Hub.NOT_ERROR)
    patches.hide_tracebacks()
    gevent.spawn(refuse).join()
    assert capsys.readouterr().err == ""


def test_a_function_runs_each_command(state: State) -> None:
    (host,) = state.inventory
    patches.around_commands(host, lambda each, command: (each.name, command()))
    vars(host.connector)["run_shell_command"] = lambda command: f"ran {command}"
    result: object = host.run_shell_command("true")
    assert result == ("db1", "ran true")


@pytest.mark.parametrize("method", ["run_shell_command", "put_file"])
def test_a_closed_connection_is_an_error_that_pyinfra_expects(
    method: str, state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    def close(connector: SSHConnector, command: str) -> None:
        raise EOFError

    for name in ("run_shell_command", "put_file"):
        monkeypatch.setattr(SSHConnector, name, close)
    patches.report_closed_connections()
    (host,) = state.inventory
    with pytest.raises(OSError, match="the connection was closed"):
        getattr(host, method)("true")


def test_the_types_of_the_global_arguments_are_evaluated_once() -> None:
    patches.remember_argument_types()
    assert all_global_arguments() == all_global_arguments()
    assert vars(sys.modules["pyinfra.api.arguments"])["get_type_hints"].cache_info().hits == 1


def test_the_connectors_are_searched_once() -> None:
    patches.remember_connectors()
    assert connectors.get_all_connectors() == connectors.get_all_connectors()
    assert vars(connectors)["entry_points"].cache_info().hits == 1


def test_operations_have_the_same_order_without_the_source_of_their_callers(
    state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(util, "stack", inspect.stack)
    monkeypatch.setattr(util, "getframeinfo", inspect.getframeinfo)
    state.current_deploy_filename, answers = __file__, []
    for _ in ("before", "after"):
        answers.append((util.get_operation_order_from_stack(state), util.get_call_location()))
        patches.skip_source_of_callers()
        monkeypatch.setattr(inspect, "findsource", None)
    monkeypatch.undo()
    assert answers[0] == answers[1]


def test_the_settings_of_groups_are_merged_once(state: State) -> None:
    hosts = state.inventory
    hosts.group_data.update(all={"port": 1, "name": "a"}, postgres={"port": 2})
    patches.remember_group_data()
    merged = hosts.get_groups_data(["all", "postgres"])
    assert merged == {"port": 2, "name": "a"}
    assert merged is hosts.get_groups_data(["all", "postgres"])


def test_an_added_host_has_the_login_of_its_model(state: State) -> None:
    runs.add_host("db2", "192.0.2.2", state.inventory.get_host("db1"))
    added = state.inventory.get_host("db2")
    assert (added.data.ssh_user, added.data.ssh_hostname) == ("admin", "192.0.2.2")
    assert state.ops[added] == {}


def test_a_host_that_is_down_fails_at_once(state: State) -> None:
    host = state.inventory.get_host("db1")
    patches.never_connect(host, "timed out")
    with pytest.raises(ConnectError, match="timed out"):
        host.connect(raise_exceptions=True)


@pytest.mark.parametrize(
    ("options", "rest"),
    [
        ({}, "sh -c id"),
        ({"_sudo_user": "www"}, "-u www sh -c id"),
        ({"_use_sudo_login": True}, "-i sh -c id"),
        ({"_preserve_sudo_env": True}, "-E env -u P sh -c id"),
        ({"_su_user": "www"}, "su www -c 'sh -c id'"),
    ],
)
def test_sudo_gets_the_password_from_stdin(
    options: dict[str, Any], rest: str, state: State, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent = []

    def run(_: object, command: StringCommand, **remaining: Any) -> tuple[bool, CommandOutput]:
        sent.append((command.get_raw_value(), remaining))
        return True, CommandOutput([])

    monkeypatch.setattr(SSHConnector, "run_shell_command", run)
    (host,) = state.inventory
    patches.send_sudo_password(host, "s3cret")
    host.run_shell_command(StringCommand("id"), _sudo=True, _stdin="a", **options)
    ((command, remaining),) = sent
    assert command == f"{patches.ASKPASS} -H {rest}"
    assert remaining["_stdin"] == ["s3cret", "a"]
