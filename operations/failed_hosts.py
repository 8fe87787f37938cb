"""Which failed hosts end a run. Only for those outside the cluster, this is the user's choice."""

from pyinfra import state
from pyinfra.api import State

from operations import run
from operations.util.run_state import per_run

indispensable = per_run(set[str])
"""The hosts without which not even a partial task continues."""


def begin() -> None:
    """Decide in pyinfra's place. The user's own configuration is complete by now."""
    percent = state.config.FAIL_PERCENT
    ask = state.should_raise_failed_hosts  # pyinfra's question in a run without -y

    def stops(current: State) -> bool:
        failed = {each.name for each in current.failed_hosts}
        if run.task().is_partial:
            return bool(failed & indispensable())
        # To continue with the other members could lose the quorum, or new secrets.
        if failed - run.other_hosts():
            return True
        share = 100 * len(failed) / len(current.activated_hosts | current.failed_hosts)
        if percent is None or share <= percent:
            return False
        return ask(current) if ask else True

    state.should_raise_failed_hosts = stops
    state.config.FAIL_PERCENT = 0
