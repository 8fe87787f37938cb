"""Reboot a host, and wait until the cluster is healthy again. The primary switches over first.

    pyinfra inventory.py day2/reboot.py -y --data reboot_host=node3

It refuses to start unless the other hosts are healthy; --data anyway=yes overrides that.
"""

from pgha.operations import preflight, status
from pgha.operations.procedures import upgrade
from pgha.operations.procedures.upgrade import planning

node, secrets = preflight.check_running("a switchover needs the password of Patroni's REST API")

upgrade.take_steps(node, secrets, planning.plan_reboot(node))
status.show(node)
