"""What has to happen before pyinfra connects. A config.py starts this: ours, or a project's."""

import signal

import click
from pyinfra import config, state

from operations import failed_hosts, packaged, run
from operations.preflight import hosts
from operations.procedures.leaving import connections
from operations.util import connection, patches
from pgha import tasks


def begin(context: click.Context) -> None:
    """Configure pyinfra for the run whose options the context has."""
    connection.configure(config)
    run.start(context.params)
    patches.after_inventory(patches.remember_group_data)
    patches.after_inventory(run.keep_text)
    if screen := context.obj:  # of the command `pgha`
        patches.after_inventory(lambda: state.add_callback_handler(screen))
    if run.task().name == "remove":
        patches.after_inventory(connections.choose)
    if run.tasks():
        patches.after_inventory(hosts.choose)
    # Without any host, pyinfra does not even run deploy.py, and exits with status 0. So a --limit
    # without a match, or a misspelt inventory, has to fail here.
    context.call_on_close(run.finish)
    if tasks.own_script:
        patches.after_inventory(packaged.begin)
    if any(name.endswith(".py") for name in context.params["operations"]):
        patches.after_inventory(failed_hosts.begin)
    signal.signal(signal.SIGINT, run.interrupt)  # pyinfra's own handler exits with status 0
