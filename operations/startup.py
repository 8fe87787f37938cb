"""What has to happen before pyinfra connects. A config.py starts this: ours, or a project's."""

import gc
import signal

import click
from pyinfra import config, inventory, state

from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS
from pgha.operations import failed_hosts, packaged, run
from pgha.operations.internals import patches
from pgha.operations.preflight import history, hosts
from pgha.operations.procedures.leaving import connections
from pgha.operations.util import connection, invocation
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import once


def begin(context: click.Context) -> None:
    """Configure pyinfra for the run whose options the context has."""
    gc.freeze()  # or Python would search all imported modules for garbage, also at its exit
    _prepare_logins()
    run.start(context.params)
    patches.after_inventory(patches.remember_group_data)
    patches.after_inventory(run.keep_text)
    if screen := context.obj:  # of the command `pgha`
        patches.after_inventory(lambda: state.add_callback_handler(screen))
    else:
        history.command = invocation.describe(context, "pyinfra", run.task().options.split())
    if tasks.own_script:
        patches.after_inventory(packaged.begin)
    patches.after_inventory(lambda: state.add_callback_handler(history.AtFirstOperation()))
    if run.task().name == "remove":
        patches.after_inventory(connections.choose)
    if run.tasks():
        patches.after_inventory(hosts.choose)
    if "." in context.params["operations"][0]:  # a script or a function
        patches.after_inventory(failed_hosts.begin)
    # Without any host, pyinfra does not even run deploy.py, and exits with status 0. So a --limit
    # without a match, or a misspelt inventory, has to fail here.
    context.call_on_close(_finish)
    signal.signal(signal.SIGINT, run.interrupt)  # pyinfra's own handler exits with status 0


def _finish() -> None:
    try:
        run.finish()
    finally:
        history.end()


@once
def _prepare_logins() -> None:
    connection.configure(config)


def wait_for_call(context: click.Context) -> None:
    """Leave a run of the user's script alone, except that it logs in to a cluster as pgha does."""

    def prepare() -> None:
        groups = {group for each in inventory for group in each.groups}
        chosen = {
            group for each in filter(state.is_host_in_limit, inventory) for group in each.groups
        }
        if groups >= {"postgres", "etcd"} and chosen & {*GROUPS}:
            _prepare_logins()

    for name in ("inventory", "data", "serial", "no_wait"):
        run.command_line[name] = context.params[name]
    patches.after_inventory(prepare)


@once
@report_errors()
def begin_at_call(context: click.Context) -> None:
    """Make this a run of pgha, unless it is one. pyinfra has connected, but changed nothing."""
    if state.is_executing:
        raise ClusterError("cannot call deploy_cluster() in an operation", packaged.CALL_HINT)
    if not tasks.own_script:
        raise ClusterError(
            "cannot call deploy_cluster() in this run of one of pgha's scripts",
            "Run your script by itself.",
        )
    if run.has_started():
        return
    for each in state.failed_hosts:
        if not each.connected:
            connection.give_up(each, "its error is printed above")
    begin(context)
    failed_hosts.catch_up()
