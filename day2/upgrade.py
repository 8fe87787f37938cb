"""Install the minor releases of all components, one host at a time, with one switchover.

    pyinfra inventory.py day2/upgrade.py --dry
    pyinfra inventory.py day2/upgrade.py -y
    pyinfra inventory.py day2/upgrade.py -y --data reboot=yes

With reboot=yes, it also upgrades the kernel and all other packages, and reboots the hosts that need
it. It refuses to start unless the cluster is healthy. If a run is interrupted, the same command
continues it.
"""

from pgha.model.tasks import command
from pgha.operations import checks, preflight, status
from pgha.operations.procedures import upgrade
from pgha.operations.procedures.upgrade import planning

node, secrets = preflight.check_running("a switchover needs the password of Patroni's REST API")
steps = planning.plan_upgrade(node)

if steps:
    upgrade.take_steps(node, secrets, steps)
    checks.check_changed_cluster(node, secrets)
    status.print_note(
        f"Now run {command('deploy')}: it updates extensions, and uses what new versions offer."
    )
