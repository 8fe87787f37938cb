"""Print the members of the cluster, how to connect, and the last backup. This changes nothing.

pyinfra inventory.py day2/status.py -y
"""

from pgha.operations import preflight, status

if node := preflight.enter_if_fit(status.requests):
    status.check_applications(node=node)
    status.print_status(node=node, conditions=preflight.survey().conditions)
