"""Renew all certificates and keys now, or rotate the CA, while the cluster runs.

    pyinfra inventory.py day2/rotate_certificates.py -y

This renews everything, host by host, without restarting a service: etcd reads its certificate for
each connection, Patroni and PostgreSQL reload. A deploy renews certificates by itself when less
than a third of their lifetime is left.

    pyinfra inventory.py day2/rotate_certificates.py -y --data ca=prepare
    pyinfra inventory.py day2/rotate_certificates.py -y --data ca=replace

These rotate the CA, by a deploy for each step. The first command creates the next CA, and every
host trusts both. Then give the new /etc/pgha/ca.crt to every client that verifies the server. The
second command signs all certificates with the new CA and removes the old one. Certificates change
host by host, the primary last. etcd members restart one at a time; all other services reload.

If a run is interrupted, run the same command again. Every step is written to the secrets file
before any host changes, and no step starts before every host has completed the previous one. A
deploy in between keeps the current step. See "Rotate the CA" in docs/secrets.md.
"""

from pyinfra import local

from pgha.operations import run

renewal = {"phases": "certificates", "renew": "certificates"}
local.include(run.DEPLOY, data={} if run.options().ca else renewal)
