"""`pgha restart` and `pgha reinit`: restart PostgreSQL on one member, or re-create its data."""

import sys
from contextlib import nullcontext
from typing import NoReturn

from facts.pgbouncer import Checkpoint
from operations import pools, preflight, sessions
from operations.util.reading import read
from operations.util.screen import confirm, warn
from pgha.cluster import Cluster
from pgha.errors import ClusterError
from pgha.safety import leader, promotable, without_copy


def restart(cluster: Cluster, name: str) -> NoReturn:
    sessions.require_host(cluster, name, "postgres")
    node = sessions.member(name)
    members = preflight.survey().members
    # Without a primary, no replica can stream.
    usual = ("running", "unreachable", "streaming" if leader(members) else "in archive recovery")
    for other in promotable(members):
        if other.name != name and other.state not in usual:
            raise ClusterError(
                f"cannot restart {name}, because {other.name} is {other.state}",
                "Repair that member first: see `pgha check`.",
            )
    if any(member.name == name and member.is_leader for member in members):
        confirm(f"{name} is the primary: writes wait, and sessions without a pool end")
    else:
        _check_replica(cluster, name)
    member = next(each for each in members if each.name == name)
    if member.is_leader:
        read(Checkpoint, name, fresh=True, **node.server)
    with pools.away_from(node, member, members) if member.is_healthy else nullcontext():
        words = ["patronictl", "restart", cluster.general.name, name, "--force"]
        process = sessions.start(name, words)
        process.communicate()
    sys.exit(process.returncode)


def reinit(cluster: Cluster, name: str) -> NoReturn:
    sessions.require_host(cluster, name, "postgres")
    primary = sessions.primary().name
    if name == primary:
        raise ClusterError(
            f"{name} is the primary, whose data cannot be re-created",
            "Move the primary first: pgha switchover.",
        )
    _check_replica(cluster, name)
    words = ["patronictl", "reinit", cluster.general.name, name, "--force", "--wait"]
    sessions.execute(primary, words)


def _check_replica(cluster: Cluster, name: str) -> None:
    members = preflight.survey().members
    if any(member.name == name and member.state == "unreachable" for member in members):
        raise ClusterError(
            f"Patroni on {name} does not answer",
            f"`pgha status` and `pgha logs {name}` show why. Start it first.",
        )
    if warning := without_copy(members, name, cluster.general.durability):
        warn(warning)
