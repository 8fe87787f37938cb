"""Return from an adoption to the old services, with all data that was written since.

    pyinfra inventory.py day2/adopt_undo.py -y --data confirm=<cluster name>

It also ends an adoption that has failed. If a run is interrupted, the same command continues it.
"""

from pgha.operations import run
from pgha.operations.procedures.adopt import planning, steps

node, part = planning.check_undo()
is_primary = part.role == "primary"

run.barrier("stop the replicas")
steps.install_script(node, part)
steps.step(title="Refuse deploys", argument="undo")
if not is_primary:
    steps.step(title="Stop the replica", argument="stop")
run.barrier("stop the primary")
if is_primary:
    steps.step(title="Stop the primary", argument="stop")
run.barrier("put the files back")
steps.step(title="Put the old files back", argument="restore")
run.barrier("start the primary")
if is_primary:
    steps.step(title="Start the old primary", argument="start")
run.barrier("start the replicas")
if not is_primary:
    steps.step(title="Start the old replica", argument="start")
run.barrier("clean up")
steps.step(title="Remove what would mislead another adoption", argument="clean")
if is_primary and not run.is_preview():
    steps.report_undo()
