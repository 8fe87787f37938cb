"""After a break-in, take the backups from the account postgres, and let `clone_readers` read them.

    pyinfra inventory.py day2/quarantine.py -y --data confirm=pgha

This ends all backups of the cluster, and connects only to its repository host. See
docs/break-in.md.
"""

from pgha.operations.pgbackrest import clones
from pgha.operations.procedures import quarantine

node, secrets = quarantine.check()

quarantine.lock_out(node=node)
clones.deploy_readers(node, secrets)
