"""Remove the cluster from all its hosts: data, services, files, packages, users, firewall rules.

    pyinfra inventory.py day2/destroy.py --dry
    pyinfra inventory.py day2/destroy.py -y --data confirm=<cluster name>
    pyinfra inventory.py day2/destroy.py -y --data delete_backups=yes \\
        --data confirm="<cluster name> and its backups"

The backups stay unless both options say otherwise. It continues without lost hosts. If a run is
interrupted, the same command continues it.
"""

from pgha.operations.procedures.leaving import destroy

node = destroy.check()

destroy.stop(node)
destroy.clear(node)
