"""deploy.py as one step of a user's own script, which may have other steps and other hosts."""

from functools import cache
from pathlib import Path
from types import CodeType
from typing import Any

import click
from pyinfra import host, inventory, state
from pyinfra.api import Host
from pyinfra.api.exceptions import DeployError
from pyinfra.api.state import BaseStateCallback
from typing_extensions import override

from operations import operation, preview, run, status
from operations.secrets import save_passwords
from operations.util import connection, reading, screen
from operations.util.run_state import once, per_run

CALL_HINT = (
    "\n    HINT: Call it once, for all hosts, outside of conditions and loops."
    " It changes only the hosts of the cluster."
)
# Whatever the user has configured, all hosts run each operation together, and stop if it fails.
IN_STEP = {
    "_ignore_errors": False, "_continue_on_error": False, "_serial": False, "_run_once": False,
    "_parallel": 0,
}  # fmt: skip

_calls = per_run(dict[Host, str])
"""By host, the first operation of its call. Hosts that call from the same line have the same."""
_early_readers = per_run(set[str])
"""The hosts that have got a password before their call."""


def deploy_cluster() -> None:
    """Run deploy.py for a host of the cluster. Any other host waits for its end."""
    if host in _calls():
        raise DeployError(f"deploy_cluster() was called twice for {host.name}{CALL_HINT}")
    arguments: Any = host.current_deploy_kwargs  # of each operation, until this call returns
    if arguments["_if"]:  # a host could skip the step that saves the secrets, or a restart
        raise DeployError(f"cannot call deploy_cluster() with the condition _if{CALL_HINT}")
    arguments.update(connection.AS_ROOT | IN_STEP)
    wait_for_all()
    _calls()[inventory.get_host(host.name)] = host.op_hash_order[-1]
    if host.name in run.other_hosts():
        _report_without_cluster()
    else:
        exec(_deploy_script(), {"__file__": run.DEPLOY})  # noqa: S102  # as pyinfra runs a script
    wait_for_all()


def hand_out_password() -> None:
    """Have the passwords saved before a step can use one. The deploy does that for later steps."""
    if state.is_executing:
        save_passwords()
    elif host not in _calls():
        _early_readers().add(host.name)


@cache
def _deploy_script() -> CodeType:
    """Return deploy.py. pyinfra's `local.include` would drop the arguments of the call."""
    return compile(Path(run.DEPLOY).read_bytes(), run.DEPLOY, "exec")


@operation(screen.WAIT_FOR_ALL)
def wait_for_all() -> None:
    """Separate pgha's operations from the user's, on all hosts. See `run.barrier`."""
    connection.keep_alive()
    steps = (each.operation_meta for ops in state.ops.values() for each in ops.values())
    if any(step.is_complete() and step.did_change() for step in steps):
        reading.forget()  # it was read before those steps ran
    host.noop("all hosts are ready")


@once
def _report_without_cluster() -> None:
    """End a run that has only other hosts with its changes, as deploy.py would."""
    if run.active_hosts():
        return
    if run.is_preview():
        preview.report()
    else:
        run.report_at_end(status.changes_text)


# --- failures ---------------------------------------------------------------------------------


def begin() -> None:
    """Guard a run of a user's script. Its own configuration is complete by now."""
    state.add_callback_handler(_Guard())
    if run.is_preview():
        # The plan is printed after pyinfra has disconnected, also with -y.
        state.check_for_changes |= run.task().name != "drift"
        run.report_at_end(_check_preview)


class _Guard(BaseStateCallback):
    @override
    def operation_start(self, state: Any, op_hash: str) -> None:  # type: ignore[override]
        if problem := _missing_call():
            raise DeployError(problem)
        if _early_readers():
            save_passwords()


def _check_preview() -> str:
    """Refuse instead of the other results, since a preview starts no operation."""
    if run.has_completed() and (problem := _missing_call()):
        raise click.ClickException(problem)
    return ""


def _missing_call() -> str:
    """Return an error unless all hosts share one call: only then do they wait for each other."""
    calls = {each.name: _calls().get(each) for each in inventory.get_active_hosts()}
    if missing := sorted(name for name, call in calls.items() if call is None):
        return f"deploy_cluster() was not called for {', '.join(missing)}{CALL_HINT}"
    if len({*calls.values()}) > 1:
        return f"deploy_cluster() was called from several places{CALL_HINT}"
    return ""
