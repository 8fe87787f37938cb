"""Give all repositories a new passphrase, while the cluster runs.

    pyinfra inventory.py day2/rotate_passphrase.py -y

This is a deploy with a new passphrase. Each repository continues in a new folder, and gets a full
backup there. The old backups can be restored until their retention ends, and are then removed.

The secrets have both passphrases before any host changes. So the next run, or a deploy, completes
an interrupted one. See "Rotate the passphrase" in docs/secrets.md.
"""

from pyinfra import local

from pgha.operations import run

local.include(run.DEPLOY, data={"new_passphrase": "yes"})
