"""Make this cluster a copy of another one, from that cluster's repository, at any point in time.

    pyinfra clusters/copy/inventory.py day2/clone.py --dry --data target=latest
    pyinfra clusters/copy/inventory.py day2/clone.py -y --data target=... --data confirm=copy

Deploy both clusters first, with `clone_source` here and `clone_readers` there: see "Clone a
cluster" in docs/clone.md. The targets are those of day2/restore.py, and an interrupted run
continues in the same way. The old database of this cluster is kept aside; its host names, passwords
and archive do not change.
"""

from pgha.operations import preflight
from pgha.operations.procedures import restore
from pgha.operations.procedures.restore import prepare, source

node, secrets = preflight.check_running("the members of a clone need its own passwords")
plan = prepare.plan_of_run(node, lambda: source.clone_source(node))

restore.follow_plan(node, secrets, plan)
