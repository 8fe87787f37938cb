"""deploy.py as one step of a user's own script, which may have other steps and other hosts."""

from functools import cache
from pathlib import Path
from types import CodeType
from typing import Any

from pyinfra import host, inventory, local, state
from pyinfra.api import Host, deploy
from pyinfra.api.state import BaseStateCallback
from typing_extensions import override

from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.inventory import user_files
from pgha.operations import operation, preview, run, status
from pgha.operations.internals import runs, steps
from pgha.operations.util import connection, reading, screen
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import once, per_run

CALL_HINT = (
    "Call it once, for all hosts, outside of conditions and loops."
    " It changes only the hosts of the cluster."
)

_calls = per_run(dict[Host, str])
"""By host, the first operation of its call. Hosts that call from the same line have the same."""


def deploy_cluster() -> None:
    """Run deploy.py for a host of the cluster. Any other host waits for its end."""
    _check_call()
    if host.name in connection.down():
        return
    wait_for_all()
    _calls()[inventory.get_host(host.name)] = steps.last_added(host)
    if host.name in run.other_hosts():
        _report_without_cluster()
    else:
        exec(_deploy_script(), {"__file__": run.DEPLOY})  # noqa: S102  # as pyinfra runs a script
    wait_for_all()
    if run.is_preview():
        preview.pending_operations(host)  # now, while it is connected


@report_errors()
def _check_call() -> None:
    if has_called(host):
        raise ClusterError(f"deploy_cluster() was called twice for {host.name}", CALL_HINT)
    # With a condition, a host could skip the step that saves the secrets, or a restart.
    if steps.arguments_in_force(host)["_if"]:
        raise ClusterError("cannot call deploy_cluster() with the condition _if", CALL_HINT)


def has_called(member: Host) -> bool:
    return member in _calls()


def include_deploy() -> None:
    """Run what `pgha deploy` runs. Only that shows whether a project's script calls pgha."""
    local.include(run.deploy_script())
    if tasks.own_script and not has_called(host):
        _leave_out_script()
        steps.drop(host)
        deploy("pgha")(deploy_cluster)()


@once
def _leave_out_script() -> None:
    screen.tell(f"{tasks.own_script} does not call deploy_cluster(), so it is left out")
    runs.replace_failed(each for each in state.failed_hosts if each.name not in run.other_hosts())


@cache
def _deploy_script() -> CodeType:
    """Return deploy.py. pyinfra's `local.include` would drop the arguments of the call."""
    return compile(Path(run.DEPLOY).read_bytes(), run.DEPLOY, "exec")


@operation(screen.WAIT_FOR_ALL)
def wait_for_all() -> None:
    """Separate pgha's operations from the user's, on all hosts. See `run.barrier`."""
    if steps.has_any_changed():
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


@report_errors()
def begin() -> None:
    """Guard a run of a user's script. Its own configuration is complete by now."""
    user_files.check_hosts(run.inventory_file())
    state.add_callback_handler(_Guard())
    if run.is_preview():
        if run.task().name != "drift":
            runs.detect_changes()  # the plan is printed after pyinfra has disconnected
        run.report_at_end(_check_preview)


class _Guard(BaseStateCallback):
    @override
    def operation_start(self, state: Any, op_hash: str) -> None:  # type: ignore[override]
        with report_errors():
            if problem := _missing_call():
                raise ClusterError(problem, CALL_HINT)


def _check_preview() -> str:
    """Refuse instead of the other results, since a preview starts no operation."""
    if run.has_completed() and (problem := _missing_call()):
        run.refuse_at_end(problem, CALL_HINT)
    return ""


def _missing_call() -> str:
    """Return an error unless all hosts share one call: only then do they wait for each other."""
    calls = {each.name: _calls().get(each) for each in inventory.get_active_hosts()}
    if not _calls():
        return ""
    if missing := sorted(name for name, call in calls.items() if call is None):
        return f"deploy_cluster() was not called for {', '.join(missing)}"
    if len({*calls.values()}) > 1:
        return "deploy_cluster() was called from several places"
    return ""
