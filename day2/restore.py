"""Restore the whole cluster to an earlier point in time, in place. The old data is kept.

    pyinfra inventory.py day2/restore.py --dry --data target="2026-03-01 14:30:00+01:00"
    pyinfra inventory.py day2/restore.py -y --data target=... --data confirm=<cluster name>

A target is `latest`, a time with its zone, an LSN, `xid:<number>`, `name:<restore point>`,
`before:<transaction of pgha accidents>`, or the label of a backup for its end.
`--data repository=<name>` restores from another repository, and `--data timeline=<number>` follows
another timeline.

A backup is first restored beside the data of one member and recovered to the target, while the
cluster runs. A target that cannot be reached is refused at this point. Then every member stops, the
restored database becomes the primary, and the replicas are re-created from a new full backup.

If a run is interrupted, the same command continues it. day2/restore_undo.py puts the old data back.
"""

from pgha.operations import preflight
from pgha.operations.procedures import restore
from pgha.operations.procedures.restore import prepare, source

node, secrets = preflight.check_running("the members of a restored cluster need its passwords")
plan = prepare.plan_of_run(node, lambda: source.selected_repository(node.cluster))

restore.follow_plan(node, secrets, plan)
