"""Restore the newest backup into a temporary directory, and check it.

    pyinfra inventory.py day2/restore_test.py -y
    pyinfra inventory.py day2/restore_test.py -y --data repository=offsite

The cluster is not affected, and the restored copy is deleted. A timer runs the same test every
week.
"""

from pgha.operations import preflight
from pgha.operations.checks import backups
from pgha.operations.pgbackrest import place

node = preflight.enter()

if place.is_here(node):
    backups.run_restore_test(node=node)
