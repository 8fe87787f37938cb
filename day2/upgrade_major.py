"""Upgrade PostgreSQL to another major version, in place. One replica keeps the old data.

    pyinfra inventory.py day2/upgrade_major.py --dry --data major=19
    pyinfra inventory.py day2/upgrade_major.py -y --data major=19 --data confirm=<cluster name>

day2/upgrade_trial.py has to pass first. If a run is interrupted, the same command continues it.
Afterwards, run day2/upgrade_keep.py or day2/upgrade_undo.py.
"""

from pgha.operations.procedures.upgrade import major
from pgha.operations.procedures.upgrade.major import planning

node, secrets = planning.check()

major.upgrade(node, secrets, planning.plan_upgrade(node))
