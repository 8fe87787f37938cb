"""Make a major upgrade final: the member with the old data becomes a replica of the new version.

    pyinfra inventory.py day2/upgrade_keep.py -y

If a run is interrupted, the same command continues it.
"""

from pgha.operations.procedures.upgrade import major
from pgha.operations.procedures.upgrade.major import planning

node, secrets = planning.check()

major.keep(node, secrets, planning.plan_keep(node))
