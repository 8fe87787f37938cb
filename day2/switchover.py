"""Move the primary to another member. Refuses to start unless the cluster is healthy.

    pyinfra inventory.py day2/switchover.py
    pyinfra inventory.py day2/switchover.py -y --data candidate=node2

Without a candidate, the replica with the least lag becomes the primary. PgBouncer pauses the
sessions of the pooled port for some seconds, so that their clients see no error; sessions on port
5000 end. The run ends when every member is healthy again and every HAProxy host routes writes to
the new primary.

--data anyway=yes overrides the refusals that only predict trouble.
If the primary hangs, or with --data force=yes, the run does not wait for it, and all sessions end.
"""

from pgha.operations import preflight, run, status
from pgha.operations.procedures import switchover, takeover

node, secrets = preflight.check_running("a switchover needs the password of Patroni's REST API")

if takeover.is_needed():
    takeover.move_primary(node, secrets, run.options().candidate)
else:
    switchover.announce(node)
    switchover.move_primary(node, secrets, run.options().candidate)
status.show(node)
