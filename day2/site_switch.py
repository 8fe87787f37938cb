"""Make this site the one that accepts writes. The other one then follows, and no write is lost.

    pyinfra lyon/inventory.py day2/site_switch.py -y

Sessions end at both sites. If this run is interrupted, the sites complete the change themselves.
"""

from pgha.operations import haproxy, preflight, run, status
from pgha.operations.procedures import site_roles

node, secrets = preflight.check_running("the check of the writes needs a password")
site_roles.require_switch(node)

site_roles.forget_standbys(node=node)
site_roles.request(node=node)
site_roles.wait_writing(node=node, until_followed=True)
run.barrier("check the cluster")
if node.is_haproxy:
    haproxy.check_writes(node=node, secrets=secrets)
status.show(node)
