"""Make bare hosts a PostgreSQL HA cluster, and keep them so.

    pyinfra inventory.py deploy.py
    pyinfra inventory.py deploy.py --limit haproxy
    pyinfra inventory.py deploy.py --data phases=etcd,patroni

A rotation is a deploy with new secrets: the scripts day2/rotate_*.py run this file.

Keep each call on a line of its own: pyinfra identifies operations by the lines that call them.
`run.begin_phase` comes first in each condition: it also makes all hosts wait for each other.
"""

from pyinfra import host

from pgha.operations import (
    etcd,
    firewall,
    haproxy,
    keepalived,
    monitoring,
    packages,
    patroni,
    pgbackrest,
    pgbouncer,
    preflight,
    preview,
    record,
    run,
    ssh_trust,
    status,
    system,
    tls,
    unfreeze,
)
from pgha.operations.patroni import logins
from pgha.operations.pgbackrest import protection
from pgha.operations.preflight import secrets_id
from pgha.operations.procedures.leaving import remove
from pgha.operations.secrets import save_secrets
from pgha.operations.tls import company

node, steps = preflight.check()  # refuses an unsafe run, and prints what will change

if run.begin_phase("packages"):
    packages.deploy(node)
    pgbouncer.install_fix(node)
if run.begin_phase("system"):
    system.deploy(node)
if run.begin_phase("firewall"):
    firewall.deploy(node)
if run.begin_phase("ssh_trust") and node.has_backup_peers:
    ssh_trust.deploy(node)
if run.includes_phase("patroni"):
    secrets_id.deploy(node)
for secrets in host.loop(steps):  # only a new CA takes more than one step
    save_secrets(node, secrets)
    if run.begin_phase("certificates"):
        tls.deploy(node, secrets)
    if run.begin_phase("pgbackrest") and node.uses_pgbackrest:
        pgbackrest.configure(node, secrets)  # PostgreSQL archives from its first second
    if run.begin_phase("etcd") and node.is_etcd:
        etcd.deploy(node, secrets)
    if run.begin_phase("patroni") and node.is_postgres:
        patroni.deploy(node, secrets)
    if run.begin_phase("pgbackrest") and node.takes_backups:
        pgbackrest.start_backups(node, secrets)
    if run.begin_phase("haproxy"):
        for proxy in host.loop(list(node.cluster.haproxy_hosts)):  # a restart ends sessions
            if proxy.name == node.name:
                haproxy.deploy(node)
                pgbouncer.deploy(node)
                keepalived.deploy(node)
    if run.includes_phase("certificates"):
        company.finish(node, secrets)
    if run.includes_phase("system"):
        unfreeze.configure(node=node)
    if run.begin_phase("monitoring"):
        monitoring.deploy(node)
    if run.options().rotates:
        logins.check(node, secrets)
    if run.includes_phase("etcd") and run.includes_phase("patroni"):
        etcd.delete_old_users(node, secrets)  # every host has the new passwords by now
    record.save_settings(node, secrets)
remove.end_abandoned(node)
protection.finish_deploy(node, steps[-1])
status.show(node, after_deploy=True)
preview.report()
