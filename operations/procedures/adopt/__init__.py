"""Take over a running PostgreSQL: the phases of a deploy, around one restart."""

from pyinfra import host

from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.operations import (
    etcd,
    firewall,
    haproxy,
    keepalived,
    packages,
    pgbackrest,
    pgbouncer,
    postgresql,
    run,
    ssh_trust,
)
from pgha.operations.patroni import members, parameters
from pgha.operations.pgbackrest import place
from pgha.operations.procedures.adopt import steps, trial
from pgha.operations.procedures.adopt.steps import Adoption
from pgha.operations.secrets import save_secrets
from pgha.operations.tls import certificates, company


def prepare(node: Node, secrets: Secrets, part: Adoption) -> None:
    """Do everything that the clients of the old service do not notice."""
    save_secrets(node, secrets)
    trial.try_packages(node)
    run.barrier("save the old setup")
    steps.install_script(node, part)
    if part.role == "primary":
        steps.step(title="Create Patroni's roles, and pause the old one", argument="begin")
    steps.step(title="Set the old files aside", argument="set-aside")
    run.barrier("packages")
    packages.deploy(node)
    if node.is_postgres:
        steps.require_packaged_patroni(node=node)
    firewall.configure(node=node, closes=False)
    run.barrier("certificates")
    certificates.issue(node=node, secrets=secrets, renew=False)
    company.before_first_start(node, secrets)
    run.barrier("pgbackrest")
    if node.uses_pgbackrest:
        pgbackrest.configure(node, secrets)
    if node.has_backup_peers and node.cluster.pgbackrest.transport == "ssh":
        ssh_trust.remove_unfiltered(node=node)
    run.barrier("etcd")
    if node.is_etcd:
        etcd.deploy(node, secrets)
    if node.is_postgres:
        parameters.test(node=node)


def take_over(node: Node, secrets: Secrets, part: Adoption) -> None:
    """Restart the primary before any other member starts, so that no other one can lead."""
    run.barrier("restart the primary")
    if part.role == "primary":
        steps.restart(node=node, secrets=secrets)
    run.barrier("haproxy")
    if node.is_haproxy:  # an old HAProxy cannot check the new Patroni
        haproxy.deploy(node)
        keepalived.deploy(node)
    run.barrier("open the primary")
    if part.role == "primary":
        members.wait_healthy(node=node)
        pgbouncer.grant_auth_query(node=node)
        postgresql.set_system_passwords(node=node, secrets=secrets)
        steps.step(title="Allow replicas", argument="replicated")
    run.barrier("pgbouncer")
    if node.is_haproxy:
        pgbouncer.deploy(node)
    run.barrier("restart the replicas")
    for member in host.loop(list(node.cluster.postgres_members)):
        if member.name == node.name and part.role == "replica":
            steps.restart(node=node, secrets=secrets)
            members.wait_healthy(node=node)
    run.barrier("end the adoption")
    if place.is_here(node):
        steps.renew_backup(node=node)
    steps.step(title="Allow deploys", argument="done")
