"""What is done in the restored database after its promotion, before any client can reach it.

It is done again if the promotion is interrupted.
"""

import os

from . import intruder, tools
from .state import Restore

DISABLE = r"""
CREATE TEMP VIEW enabled AS SELECT subname FROM pg_subscription, pg_database
WHERE subenabled AND subdbid = pg_database.oid AND datname = current_database();
SELECT format('subscription %s in %s', subname, current_database()) FROM enabled;
SELECT format('ALTER SUBSCRIPTION %I DISABLE', subname) FROM enabled \gexec
-- Any owner can create a table of this name, with code of its own.
SELECT 'UPDATE cron.job SET active = false WHERE active'
    ' RETURNING format(''job %s in %s'', jobid, current_database())'
FROM pg_class c JOIN pg_roles r ON r.oid = relowner
WHERE c.oid = to_regclass('cron.job') AND rolsuper \gexec
"""
SUBSCRIPTIONS = """SELECT string_agg(format('%s in %s', subname, datname), ', ')
FROM pg_subscription JOIN pg_database d ON subdbid = d.oid WHERE subenabled"""


def prepare(restore: Restore) -> None:
    if restore.is_suspect:
        intruder.record(restore)
        intruder.disable_event_triggers(restore)
        _isolate_clone(restore)  # it finds pg_cron's table only while its owner is a superuser
        intruder.lock_out(restore)
    elif restore.is_clone:
        _isolate_clone(restore)
    # The publisher of a subscription does not send again what it has sent before the restore.
    elif names := tools.output(*restore.psql(), "-c", SUBSCRIPTIONS):
        restore.log(f"subscriptions {names}")


def _isolate_clone(restore: Restore) -> None:
    """Disable the original's subscriptions and its jobs of pg_cron.

    Enabled subscriptions would receive changes that are meant for the original and advance its
    replication slots: the original would miss them. Jobs would send mail, or change other systems,
    a second time.
    """
    # Skip triggers: the one on cron.job fails if the backup's settings do not preload pg_cron.
    replica = os.environ | {
        "PGOPTIONS": f"{os.environ['PGOPTIONS']} -c session_replication_role=replica"
    }
    if disabled := restore.in_each_database(DISABLE, env=replica):
        restore.log(f"disabled {', '.join(disabled)}")
