"""Return from an adoption to the old services, with all data that was written since.

    pyinfra inventory.py day2/adopt_undo.py -y --data confirm=<cluster name>

It also ends an adoption that has failed. If a run is interrupted, the same command continues it.
"""

from operations import run
from operations.patroni import takeover
from operations.preflight import adoption

node, part = adoption.check_undo()
is_primary = part.role == "primary"

run.barrier("stop the replicas")
takeover.install_script(node, part)
takeover.step(title="Refuse deploys", argument="undo")
if not is_primary:
    takeover.step(title="Stop the replica", argument="stop")
run.barrier("stop the primary")
if is_primary:
    takeover.step(title="Stop the primary", argument="stop")
run.barrier("put the files back")
takeover.step(title="Put the old files back", argument="restore")
run.barrier("start the primary")
if is_primary:
    takeover.step(title="Start the old primary", argument="start")
run.barrier("start the replicas")
if not is_primary:
    takeover.step(title="Start the old replica", argument="start")
run.barrier("clean up")
takeover.step(title="Remove what would mislead another adoption", argument="clean")
if is_primary and not run.is_preview():
    takeover.report_undo()
