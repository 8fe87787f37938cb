"""Safety rules: pure functions that decide whether and how a run may continue.

Each one raises `ClusterError` when the answer is unknown, instead of assuming the best case.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from pgha.model.errors import ClusterError, NotReady
from pgha.model.hosts import DELAYED
from pgha.model.tasks import command

# --- etcd -------------------------------------------------------------------------------------


@dataclass(frozen=True)
class EtcdLocal:
    """What a host's disk shows about its etcd member.

    + has_data: the data directory contains a member
    + formed: the host has been a member of a cluster that was healthy at least once
    """

    has_data: bool
    formed: bool


@dataclass(frozen=True)
class EtcdMember:
    """An entry of etcd's member list; `name` is empty until the member has started once."""

    id: str
    name: str
    peer_url: str
    is_learner: bool = False

    @property
    def address(self) -> str:
        return self.peer_url.rpartition("/")[2].partition(":")[0]


EtcdStart = Literal["keep", "first start", "join"]


def etcd_start(
    host: str, local: Mapping[str, EtcdLocal], members: Sequence[EtcdMember] | None
) -> EtcdStart:
    """Return how etcd on `host` starts; raises ClusterError if committed data could be lost.

    + local: what the disks show, by host name; needed for all that answer if `members` is None
    + members: the member list of the running cluster; None if no quorum answered

    The fault to prevent: a member loses its disk and starts again, empty, under its old identity.
    Its votes still count, but it no longer has the entries that it acknowledged. Together with a
    member that lagged behind, it could elect a leader without them, and committed writes would be
    lost. Therefore:

    + keep: a host with data starts with its data, whatever the other hosts have.
    + join: a host without data replaces its old entry in the member list by a new one. A new member
      has not acknowledged anything, so no committed entry depends on it.
    + first start: without a quorum, members create a new cluster only if no host was ever a member
      of a healthy one. Then there is no committed data to lose.
    """
    if local[host].has_data:
        return "keep"
    if members is not None:
        return "join"
    formed = sorted(name for name, state in local.items() if state.formed)
    if formed:
        raise ClusterError(
            f"{host} has no etcd data, and the existing cluster ({', '.join(formed)})"
            " has no quorum",
            "Start the other etcd members first. If they are lost,"
            ' see "etcd has lost its quorum" in docs/etcd.md.',
        )
    return "first start"


def require_etcd_answers(unreachable: Sequence[str], members: int, is_reset: bool) -> None:
    """Raise ClusterError unless the members that have answered may form a new cluster alone.

    + unreachable: members that the user has excluded; otherwise the run would not have started
    + is_reset: this host has been configured for etcd, but is not marked as a former member

    An unreachable member may have the only data, for example if all others are new hosts. So it is
    left out only if the user has given up the old cluster by removing that mark.
    """
    if unreachable and not (is_reset and 2 * len(unreachable) < members):
        raise ClusterError(
            f"cannot create a new etcd cluster: {', '.join(unreachable)} may have etcd data, and"
            " could not be reached",
            "Start each of these hosts. If one is lost permanently,"
            ' see "etcd has lost its quorum" in docs/etcd.md.',
        )


def would_lose_quorum(members: int, healthy: int) -> bool:
    """Return whether less than a majority is left if one of the healthy members stops.

    A single member is never refused: it has no redundancy, so every restart interrupts etcd.
    """
    return members > 1 and healthy - 1 < members // 2 + 1


# --- Patroni ----------------------------------------------------------------------------------


# A standby cannot run with a lower value than its primary (PostgreSQL documentation, "Hot Standby",
# "Administrator's Overview"). Patroni keeps standbys at the old value until the primary has the new
# one.
STANDBY_BOUND = frozenset(
    {
        "max_connections",
        "max_locks_per_transaction",
        "max_prepared_transactions",
        "max_wal_senders",
        "max_worker_processes",
    }
)


def lowers(parameter: str, old: Any, new: Any) -> bool:
    """Return whether the primary has to restart first to apply the new value of a parameter."""
    values = str(old), str(new)
    return parameter in STANDBY_BOUND and all(map(str.isdecimal, values)) and int(new) < int(old)


@dataclass(frozen=True)
class PatroniMember:
    """A member as Patroni reports it.

    + role, state: "leader" and "running", or "replica" and "streaming" for a healthy member; a
      synchronous replica is a "quorum_standby" or "sync_standby"
    + lag: in bytes; None if unknown
    + replayed: the WAL position that a replica has replayed, in bytes; None if unknown
    + written: the end of a leader's WAL, in bytes; None if unknown
    + address: that other members connect to; "" if unknown
    + pending_restart: a changed parameter takes effect only after a restart
    + awaits_statements: a restart would only load pg_stat_statements, so it is not pending
    + reasons: the parameters that need this restart; () if unknown
    + lowers: the restart lowers a parameter that no standby may have lower than the primary, such
      as max_connections
    + only_lowers: the restart changes nothing else
    + purpose: as of a Host, but from its tags
    + is_preferred: it is in the zone that the primary prefers
    """

    name: str
    role: str
    state: str
    timeline: int | None = None
    lag: int | None = None
    pending_restart: bool = False
    lowers: bool = False
    only_lowers: bool = False
    replayed: int | None = None
    address: str = ""
    reasons: tuple[str, ...] = ()
    is_paused: bool = False
    awaits_statements: bool = False
    purpose: str = ""
    is_preferred: bool = False
    written: int | None = None

    @property
    def is_delayed(self) -> bool:
        return self.purpose == DELAYED

    @property
    def is_leader(self) -> bool:
        return self.role in ("leader", "standby_leader")

    @property
    def is_synchronous(self) -> bool:
        """Commits wait for this replica, so it can be promoted without losing any."""
        return self.role in ("quorum_standby", "sync_standby")

    @property
    def is_healthy(self) -> bool:
        if self.role == "standby_leader":  # whether it reaches the other site is another question
            return self.state in ("running", "streaming", "in archive recovery")
        if self.is_delayed and not self.is_leader:
            return self.state == "in archive recovery"
        return self.state == ("running" if self.is_leader else "streaming")

    def lags(self, mebibytes: int) -> bool:
        return (self.lag or 0) > mebibytes << 20


def leader(members: Sequence[PatroniMember]) -> PatroniMember | None:
    """Return the primary if it is running."""
    return next((m for m in members if m.is_leader and m.is_healthy), None)


def follows(primary: PatroniMember, replica: PatroniMember, earlier: PatroniMember) -> bool:
    """Return whether a replica has all WAL of the primary, or replays it as it arrives.

    Patroni also reports "streaming" during each attempt that fails, on an old timeline, and while
    the replica waits beyond the end of the primary's WAL. A delayed replica only has to be healthy.

    + primary: read after the replica
    + earlier: the replica's previous status
    """
    if replica.is_delayed or not replica.is_healthy:
        return replica.is_healthy
    replayed, written = replica.replayed or 0, primary.written or 0
    advances = earlier.is_healthy and 0 < (earlier.replayed or 0) < replayed < written
    is_current = (replica.timeline or 0) >= (primary.timeline or 0)
    return is_current and (advances or 0 < replayed == written)


def promotable(members: Sequence[PatroniMember]) -> list[PatroniMember]:
    """Return the members without the dedicated replicas."""
    return [member for member in members if member.is_leader or not member.purpose]


def _refuse_dedicated(members: Sequence[PatroniMember], candidate: str | None) -> None:
    if any(member.name == candidate and member.purpose for member in members):
        raise ClusterError(
            f"{candidate} is a dedicated replica, which is never promoted",
            "Choose another member, or remove its replica_for or replica_delay and deploy.",
        )


def next_restart(
    members: Sequence[PatroniMember], within: Sequence[str]
) -> tuple[Literal["restart", "switchover"], PatroniMember] | None:
    """Return the next step to apply pending restarts; None if no member in `within` needs one.

    Only one member is down at a time: ClusterError is raised while any other one is not healthy.

    Replicas restart first. The primary comes last, by a switchover, which restarts it as a replica.
    So writes are interrupted only once, and the new primary already has the new parameters.

    Lowering a parameter such as max_connections needs the opposite order. A standby must not have
    less than its primary, so Patroni keeps the old value there until the primary has the new one.
    Therefore the primary restarts in place, and replicas with no other change restart after it.
    """
    pending = [m for m in members if m.pending_restart and m.name in within]
    if not pending:
        return None
    target = min(pending, key=lambda m: 1 if m.is_leader else 2 if m.only_lowers else 0)
    if unhealthy := [m.name for m in members if not m.is_healthy and m.name != target.name]:
        raise ClusterError(
            f"cannot restart PostgreSQL on {target.name} while {unhealthy[0]} is not healthy",
            f"Repair {unhealthy[0]} first, then run this again. `patronictl list` shows its state.",
        )
    if target.is_leader:
        in_place = target.lowers or len(promotable(members)) == 1
        return ("restart" if in_place else "switchover"), target
    primary = leader(members)
    if target.only_lowers and primary and primary.lowers:
        raise ClusterError(
            f"cannot lower the parameters of {target.name} before those of the primary,"
            f" {primary.name}",
            "Run this again without --limit.",
        )
    return "restart", target


def switchover_candidate(members: Sequence[PatroniMember]) -> PatroniMember:
    """Return the healthy replica with the least lag; raises ClusterError if there is none.

    Synchronous replicas come first: while there are any, Patroni promotes no other. Among them,
    those in the preferred zone come first.
    """
    replicas = [
        m for m in promotable(members) if not m.is_leader and m.is_healthy and m.lag is not None
    ]
    if not replicas:
        raise ClusterError(
            "no replica can take over",
            "Wait until one is streaming. `patronictl list` shows the state of all members.",
        )
    return min(replicas, key=lambda m: (not m.is_synchronous, not m.is_preferred, m.lag or 0))


def plan_switchover(
    members: Sequence[PatroniMember], candidate: str | None
) -> tuple[PatroniMember, PatroniMember]:
    """Return the old and the new primary; raises ClusterError unless all members are healthy.

    The old primary restarts as a replica, so with another member down there might be no replica
    left to acknowledge commits.

    + candidate: None for the replica with the least lag
    """
    hint = "See `patronictl list`. `patronictl switchover` skips these checks."
    _refuse_dedicated(members, candidate)
    old, members = leader(members), promotable(members)
    if old is None:
        raise ClusterError("cannot switch over: no primary is running", hint)
    if unhealthy := [m.name for m in members if not m.is_healthy]:
        raise ClusterError(f"cannot switch over: {unhealthy[0]} is not streaming", hint)
    if candidate not in (None, *(m.name for m in members)):
        names = ", ".join(m.name for m in members if m != old)
        raise ClusterError(f"there is no member {candidate}", f"Candidates are {names}.")
    if candidate == old.name:
        raise ClusterError(
            f"{old.name} is already the primary",
            "Name no candidate to promote the replica with the least lag.",
        )
    new = switchover_candidate([m for m in members if candidate in (None, m.name)])
    if any(m.is_synchronous for m in members) and not new.is_synchronous:
        raise NotReady(f"{new.name} is not a synchronous standby yet and may lack commits", hint)
    return old, new


def suspension(is_strict_by_default: bool) -> list[tuple[str, str]]:
    """Return the row of a plan whose primary begins without a replica."""
    row = "durability", "until a replica streams, commits have only one copy"
    return [row] if is_strict_by_default else []


def has_replica(members: Sequence[PatroniMember]) -> bool:
    """Return whether a replica streams that can confirm commits."""
    return any(member.is_healthy and not member.is_leader for member in promotable(members))


def without_copy(members: Sequence[PatroniMember], stopping: str, durability: str) -> str:
    """Return a warning if a single member is left while a healthy one stops, or else ""."""
    members = promotable(members)
    healthy = [member.name for member in members if member.is_healthy]
    if stopping not in healthy or len(healthy) > 2 or len(members) == 1:
        return ""
    effect = "wait" if durability == "strict" else "have no second copy"
    return f"While {stopping} is down, commits {effect}: no other replica is streaming"


def can_spare(members: Sequence[PatroniMember], unhealthy: Collection[str]) -> bool:
    """Return whether commits keep their second copy while the other members stop in turn."""
    copies = promotable(members)
    left = [member for member in copies if member.name not in unhealthy]
    return leader(left) is not None and (left == copies or len(left) > 2)


def plan_failover(members: Sequence[PatroniMember], candidate: str | None) -> PatroniMember:
    """Return the member to promote by force; raises ClusterError if there is a primary.

    + candidate: None for the replica with the most WAL
    """
    if primary := next((member for member in members if member.is_leader), None):
        raise ClusterError(
            f"cannot fail over: {primary.name} is the primary",
            f"To move the primary without a loss, run {command('switchover')}.",
        )
    _refuse_dedicated(members, candidate)
    running = [member for member in promotable(members) if member.replayed is not None]
    if not (chosen := [member for member in running if candidate in (None, member.name)]):
        names = ", ".join(member.name for member in running)
        raise ClusterError(
            f"cannot fail over: PostgreSQL does not run on {candidate or 'any member'}",
            f"Candidates are {names}." if names else "Look at `journalctl -u patroni` there.",
        )
    # The later timeline may be that of a replica that was promoted by hand.
    if len({member.timeline for member in chosen if member.timeline}) > 1:
        raise ClusterError(
            "cannot choose the new primary: the members are on different timelines",
            "Run `pgha positions`, and name the right primary.",
        )
    return max(chosen, key=lambda member: member.replayed or 0)


def require_healthy(
    members: Sequence[PatroniMember], action: str, within: Sequence[str] | None = None
) -> None:
    """Raise ClusterError unless the primary is running and all other members are streaming.

    A member that misses a change of passwords or CAs keeps the old ones. The other members then
    refuse its connections, and if it were promoted, no replica could connect to it.

    + action: what is refused, such as "rotate the CA"
    + within: the members that have to be healthy, the primary among them; None for all
    """
    required = [m for m in members if within is None or m.name in within]
    if unhealthy := [m.name for m in required if not m.is_healthy]:
        reason = f"{unhealthy[0]} is neither primary nor streaming"
    elif leader(members) not in required:
        reason = "no primary is running" + ("" if within is None else " on the hosts of this run")
    else:
        return
    lost = "Replace a lost host first" if within is None else "Exclude a lost host with --exclude"
    raise ClusterError(f"cannot {action}: {reason}", f"See `patronictl list`. {lost}.")
