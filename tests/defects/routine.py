"""Routine work on a member, which a round of `make test-baseline` does while its defect lasts."""

from pgha.chaos import steps
from pgha.chaos.steps import Step
from pgha.chaos.target import Target

# The marks of this version, and of 0.4.0.
REWINDS = "test -e /data/pgdata/pgha-rewinding -o -e /var/lib/pgha-early-failover/rewinding"
# The primary writes WAL that no replica gets, and crashes.
DIVERGE = """pkill -STOP -f '^postgres: .*walsender'; cd /
runuser -u postgres -- psql -c 'SET synchronous_commit = local' -c 'CREATE TEMP TABLE lost ()' \\
    -c CHECKPOINT
pkill -KILL -x postgres"""
REINIT = steps.patronictl("reinit {cluster} {host} --force --wait")


def cancel_rewind(target: Target, _: object) -> None:
    """Re-create the old primary while its rewind makes no progress."""
    primary = target.primary()
    stop = f"until {REWINDS} && pkill -STOP -x pg_rewind; do sleep 0.02; done"
    target.control.shell(primary, f"{DIVERGE}; timeout 50 sh -c '{stop}'")
    REINIT(target, [primary])


TASKS: dict[str, Step] = {
    "reinit": REINIT,
    "restart": steps.patronictl("restart {cluster} {host} --force"),
    "reboot": steps.power("restart"),
    "switchover": steps.patronictl(
        "switchover {cluster} --leader {primary} --candidate {host} --force"
    ),
    "canceled rewind": cancel_rewind,
}
