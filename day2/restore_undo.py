"""Put back the data from before a restore, or cancel a restore that is not finished.

    pyinfra inventory.py day2/restore_undo.py --dry
    pyinfra inventory.py day2/restore_undo.py -y --data target=20260301T143000Z \\
        --data confirm=<cluster name>

The target selects <data directory>.before-<target>; an unfinished restore needs none. Exactly one
host's old data must have been shut down as the primary, since only that has every commit. The data
that runs now is kept in the same way, so an undo can be undone. If a run is interrupted, the same
command continues it.
"""

from pgha.operations import preflight
from pgha.operations.procedures import restore
from pgha.operations.procedures.restore import undo

node, secrets = preflight.check_running("the members of a cluster need its passwords")
plan = undo.plan_of_run(node)

if plan.host:
    restore.follow_plan(node, secrets, plan)
else:
    restore.cancel(node, secrets)
