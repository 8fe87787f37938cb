"""Return from a major upgrade to the old version. This discards all writes since the upgrade.

    pyinfra inventory.py day2/upgrade_undo.py --dry
    pyinfra inventory.py day2/upgrade_undo.py -y --data confirm=<cluster name>

It says first which writes these are. It continues without a lost member. If a run is interrupted,
the same command continues it.
"""

from pgha.operations.procedures.upgrade import major
from pgha.operations.procedures.upgrade.major import planning

node, secrets = planning.check()

major.undo(node, secrets, planning.plan_undo(node))
