"""Which failed hosts end a run. Only for those outside the cluster, this is the user's choice."""

from collections.abc import Callable

from pyinfra import inventory, state

from pgha.model.errors import ClusterError
from pgha.operations import run
from pgha.operations.internals import patches, runs
from pgha.operations.util import connection
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import per_run

indispensable = per_run(set[str])
"""The hosts without which not even a partial task continues."""


def begin() -> None:
    """Decide in pyinfra's place. The user's own configuration is complete by now."""
    percent = state.config.FAIL_PERCENT

    def stops(ask: Callable[[], bool]) -> bool:
        if _lacks_member():
            return True
        share = 100 * len(state.failed_hosts) / len(state.activated_hosts | state.failed_hosts)
        return not run.task().is_partial and percent is not None and share > percent and ask()

    patches.after_failures(stops)


def _lacks_member() -> bool:
    """To continue with the other members could lose the quorum, or new secrets."""
    failed = {each.name for each in state.failed_hosts} - run.other_hosts()
    return bool(failed & indispensable() if run.task().is_partial else failed)


@report_errors()
def catch_up() -> None:
    """Treat the hosts as if pgha had chosen them before pyinfra connected."""
    down = {inventory.get_host(name) for name in connection.down()}
    runs.deactivate(down)
    runs.replace_failed(filter(state.is_host_in_limit, state.failed_hosts | down))
    if _lacks_member():
        raise ClusterError(
            "a host of the cluster has failed before the call of deploy_cluster()",
            "Its error is printed above. Nothing was changed.",
        )
