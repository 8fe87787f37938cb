"""Make this site the one that writes: by a planned change, or because the other one is lost.

A run changes one value in this site's dynamic configuration. The guards on the members of both
sites do the rest, also if the run is killed.
"""

import time

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.common.keys import SYNC
from pgha.agents.site_guard.protocol import REQUEST_SECONDS, is_granted
from pgha.facts.sites import PROGRAM, BothSites, Sites
from pgha.model import sites
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.sites import site_report
from pgha.model.sites.site_report import CHECK_HINT, role
from pgha.operations import Commands, operation, run
from pgha.operations.etcd import auth
from pgha.operations.patroni.site import missing_slots, read_sites
from pgha.operations.postgresql import unlogged
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once
from pgha.operations.util.screen import say, tell
from pgha.operations.util.wait import Seen, retry, wait_until

# The old primary writes a shutdown checkpoint, and archives its WAL.
CHANGE_SECONDS = 300.0
STUCK_HINT = 'See "No site accepts writes" in docs/sites.md.'


@once
@report_errors()
def require_sites(cluster: Cluster) -> Sites:
    """Return both sites as they were when this run began."""
    if not cluster.general.other_folder:
        raise ClusterError(f"{cluster.general.name} has no other site", sites.SETUP_HINT)
    if found := read_sites(cluster):
        return found
    raise ClusterError(
        f"Patroni answers on no database host of {cluster.general.name}",
        "Run this in the folder of the site that should accept writes, and see `pgha check` there.",
    )


@once
@report_errors()
def require_switch(node: Node) -> None:
    """Refuse a planned change unless both sites are ready, or it has begun."""
    cluster = node.cluster
    own, other, lag = require_sites(cluster)
    name, other_name = site_report.names(cluster)
    if own.primary and other.follows:
        folder = cluster.general.other_folder
        say(f"{name} accepts writes already. To change to {other_name}, run this in {folder}")
    if (own.is_set_to_write and other.follows) or is_granted(own, other):
        return
    problems = site_report.problems(cluster, own, other, lag)
    problems += [f"{setting} differs" for setting in sites.differences(cluster)]
    problems += [f"it has no copy of the slot {slot}" for slot in missing_slots(node, own)]
    if problems:
        raise ClusterError(f"cannot change to {name}: {'; '.join(problems)}", CHECK_HINT)
    for line in unlogged.warnings(node, own.leader.name if own.leader else ""):
        tell(line)


@operation("Remove the old synchronous standbys from etcd")
def forget_standbys(node: Node) -> Commands:
    """Delete Patroni's key `sync` at a site that follows, where it describes no commit.

    The key is from the time when this site wrote. With it, the gate would compare the members with
    a record that may lack the other site's later timelines, and would refuse them all.
    """
    cluster = node.cluster
    if not (require_sites(cluster).own.follows and run.first_of(cluster.etcd_members)):
        host.noop("this site does not follow, or another host does this")
        return
    key = QuoteString(cluster.key_prefix + SYNC)
    yield retry(StringCommand(auth.etcdctl(cluster), "del", key), tries=10)


@operation("Request the change of site")
def request(node: Node) -> Commands:
    """Ask the other site to stop writing, and wait until it has begun to."""
    own, other, _ = require_sites(node.cluster)
    if not _is_acting(node) or own.is_set_to_write or is_granted(own, other):
        host.noop("done by another host, or by an earlier run")
        return
    say(f"asking {site_report.names(node.cluster).other} to stop accepting writes")
    yield StringCommand(f"runuser -u postgres -- {PROGRAM} request")

    def has_begun() -> bool:
        now = read(BothSites)
        return now is not None and (now.own.is_set_to_write or is_granted(now.own, now.other))

    wait_until(
        "the other site to grant the request", has_begun, REQUEST_SECONDS + 10,
        "It still accepts writes. Compare the clocks of both sites, and look at"
        " `journalctl -u pgha-site` on its primary.",
    )  # fmt: skip


@report_errors()
def promotion_lines(node: Node) -> list[str]:
    """Return what a promotion does; refuse it while the other site writes."""
    own, other, lag = require_sites(node.cluster)
    site_report.require_lost(other)
    return [
        f"{node.cluster.general.name} will accept writes. The other site {role(other)}.",
        *site_report.loss(own, lag, time.time() + node.clock_ahead),
        *(f"The replication slot {name} is lost, too." for name in missing_slots(node, own)),
        "Make sure that the other site is down: if it is only cut off, it still accepts writes.",
    ]


@operation("Promote this site")
def promote(node: Node) -> Commands:
    if _is_acting(node):
        yield StringCommand(f"runuser -u postgres -- {PROGRAM} promote")
    else:
        host.noop("done by another host")


@operation("Wait until this site accepts writes")
def wait_writing(node: Node, until_followed: bool) -> None:
    """Wait for a primary here.

    + until_followed: also until the other site streams from it
    """

    def has_primary() -> bool:
        now = read(BothSites)
        return now is not None and now.own.primary is not None

    def is_followed() -> bool:
        now = read(BothSites)
        return now is not None and now.other.leader is not None and now.other.leader.is_streaming

    def look() -> Seen:
        now = read(BothSites)
        return Seen(f"this site {role(now.own)}; the other one {role(now.other)}" if now else "")

    if state.is_executing and _is_acting(node):
        wait_until("a primary at this site", has_primary, CHANGE_SECONDS, STUCK_HINT, look=look)
        say(f"{node.cluster.general.name} accepts writes")
        if until_followed:
            wait_until(
                "the other site to follow", is_followed, CHANGE_SECONDS, CHECK_HINT, look=look
            )
    host.noop("waiting changes nothing")


def _is_acting(node: Node) -> bool:
    """Return whether this is the host that acts for its site: the leader, if this run has it."""
    own = require_sites(node.cluster).own
    if own.leader and own.leader.name in run.active_hosts():
        return own.leader.name == node.name
    return run.first_of(node.cluster.postgres_members)
