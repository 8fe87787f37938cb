"""Remove hosts from the running cluster, or from one of its groups. They may be down.

    pyinfra inventory.py day2/remove.py --dry --data leaving=node4
    pyinfra inventory.py day2/remove.py -y --data leaving=node4,node5
    pyinfra inventory.py day2/remove.py -y --data leaving=node3 --data leaving_group=postgres

The inventory may still list these hosts, or not. What remains of it has to be a valid cluster. If a
run is interrupted, the same command continues it.
"""

from pyinfra import local

from pgha.operations import run
from pgha.operations.procedures.leaving import remove

node, secrets, plan = remove.check()

remove.begin(node, plan)
remove.move_primary(node, secrets, plan)
remove.stop(node, plan)
if plan.stays(node.name):
    local.include(run.DEPLOY)  # closes firewalls, pg_hba.conf and SSH to the hosts that leave
remove.finish(node, plan)
