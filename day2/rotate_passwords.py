"""Change all passwords, or some of them, while the cluster runs.

    pyinfra inventory.py day2/rotate_passwords.py -y
    pyinfra inventory.py day2/rotate_passwords.py -y --data secrets=replication,app

This is a deploy with new passwords. The passphrase of the backups and the CA do not change:
day2/rotate_passphrase.py and day2/rotate_certificates.py rotate them. If the secrets come from a
command, change them there first; this run deploys what the command prints. Give the application its
new password yourself: new sessions need it as soon as this run has set it. Existing sessions
continue, but pooled ones can fail when they need another connection to PostgreSQL.

Why this cannot lock anybody out, even if the run is interrupted: the secrets file has the new
passwords before any host does, and no step needs an old password. PostgreSQL takes passwords over
its local socket; for etcd, every host keeps a working user until the new one exists. So the next
run, or a deploy of all hosts and phases, completes the change.

In etcd, a new password comes with a new user, so the old one works until every host has switched. A
PostgreSQL role has only one password: a replica that reconnects between ALTER ROLE and its reload
is rejected, and retries for about ten seconds. The primary does not wait for it, and its
replication slot retains the WAL.
"""

from pyinfra import local

from pgha.operations import run

names = run.options().secrets
local.include(run.DEPLOY, data={"rotate": "all" if names is None else names})
