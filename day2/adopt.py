"""Take over a standalone PostgreSQL, or a Patroni cluster of another tool, with one restart.

    pyinfra inventory.py day2/adopt.py --dry                 # prints the difference
    pyinfra inventory.py day2/adopt.py -y --data confirm=<cluster name>
    pyinfra inventory.py deploy.py -y                        # adds replicas, backups and the rest

Packages, parameters and SSH logins are tried before the old services change in any way. The data
stays where it is. If a run is interrupted, the same command continues it. day2/adopt_undo.py
returns to the old service.
"""

from pgha.operations import run
from pgha.operations.procedures import adopt
from pgha.operations.procedures.adopt import planning

node, secrets, part = planning.check()

if not (run.is_preview() or part.is_complete):
    adopt.prepare(node, secrets, part)
    adopt.take_over(node, secrets, part)
