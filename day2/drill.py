"""Cause a fault in this cluster on purpose, under load, and write a report.

    pyinfra inventory.py day2/drill.py -y --data fault=patroni-killed
    pyinfra inventory.py day2/drill.py -y --data fault=all

Install its clients first: `.venv/bin/pip install '.[drill]'`. The drill asks for the cluster's
name, and refuses to start unless the cluster is healthy. Clients on this machine write through
HAProxy, to a table pgha_drill of the application's database that is dropped at the end. So this
machine must be in cluster_client_networks. What a fault stops is started again, by the cluster or
by the drill, which ends when every member is healthy. The report is drill-<cluster>-<time>.html,
and .json for programs.
"""

from pgha.operations import preflight, run, status
from pgha.operations.postgresql import unlogged
from pgha.operations.preflight.confirm import require_confirmation
from pgha.operations.procedures import drill

node, secrets = preflight.check_running("the drill's clients need the application's password")
faults = drill.selected_faults(run.options().fault)
if run.first_of(node.cluster.postgres_members):
    lines = drill.announcement(node.cluster, faults)
    lines += unlogged.warnings(node, preflight.survey().primary)
    require_confirmation(node.cluster.general.name, lines)
    drill.run_drill(node=node, secrets=secrets, faults=faults)
status.show(node)
