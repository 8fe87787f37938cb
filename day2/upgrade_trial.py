"""Test a major upgrade on a restored copy on the repository host. The cluster does not change.

    pyinfra inventory.py day2/upgrade_trial.py -y --data major=19

It reports how long pg_upgrade takes, extensions and parameters that the new version lacks, and the
statements of pg_stat_statements whose plan changes.
"""

from pgha.operations.procedures.upgrade import major
from pgha.operations.procedures.upgrade.major import planning

node, _ = planning.check()

major.try_on_copy(node, planning.target_version(node))
