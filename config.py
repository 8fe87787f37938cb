"""Settings of pyinfra itself, which loads this file first from the repository root."""

import signal

import click
from pyinfra import config, state

from operations import run
from operations.preflight import hosts
from operations.procedures.leaving import connections
from operations.util import connection, patches

connection.configure(config)

if context := click.get_current_context(silent=True):
    run.start(context.params)
    patches.after_inventory(patches.remember_group_data)
    patches.after_inventory(run.keep_text)
    if screen := context.obj:  # of the command `pgha`
        patches.after_inventory(lambda: state.add_callback_handler(screen))
    if run.task().name == "remove":
        patches.after_inventory(connections.choose)
    if run.tasks():
        patches.after_inventory(hosts.choose)
    if run.task().is_partial:
        config.FAIL_PERCENT = 100
    # Without any host, pyinfra does not even run deploy.py, and exits with status 0. So a --limit
    # without a match, or a misspelt inventory, has to fail here.
    context.call_on_close(run.finish)
    signal.signal(signal.SIGINT, run.interrupt)  # pyinfra's own handler exits with status 0
