"""Make this site the one that accepts writes, because the other one is lost. Writes can be lost.

    pyinfra lyon/inventory.py day2/site_promote.py --dry
    pyinfra lyon/inventory.py day2/site_promote.py -y --data confirm=lyon

It says how many seconds of writes are lost, and asks for this cluster's name. It needs neither the
hosts nor the folder of the other site, which follows when it returns.
"""

from pgha.model.safety import has_replica
from pgha.operations import haproxy, preflight, run, status
from pgha.operations.patroni import durability
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures import site_roles

node, secrets = preflight.check_running("the check of the writes needs a password")

if not site_roles.require_sites(node.cluster).own.primary:
    if run.first_of(node.cluster.hosts):
        require_confirmation(node.cluster.general.name, site_roles.promotion_lines(node))
    is_alone = node.cluster.is_strict_by_default and not has_replica(preflight.survey().members)
    if is_alone and run.first_of(node.cluster.postgres_members):
        durability.suspend(node=node)
    site_roles.forget_standbys(node=node)
    site_roles.promote(node=node)
site_roles.wait_writing(node=node, until_followed=False)
run.barrier("check the cluster")
if node.cluster.is_strict_by_default and run.first_of(node.cluster.postgres_members):
    durability.enforce(node=node)
if node.is_haproxy:
    haproxy.check_writes(node=node, secrets=secrets)
status.show(node)
