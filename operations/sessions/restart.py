"""`pgha restart` and `pgha reinit`: restart PostgreSQL on one member, or re-create its data."""

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext

import click

from pgha.facts.patroni import PatroniConfig, PatroniStatus
from pgha.facts.pgbouncer import Checkpoint
from pgha.facts.services import LastError
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.postgres.patroni_config import STRICT
from pgha.model.safety import PatroniMember, follows, leader, promotable, without_copy
from pgha.model.systems.logs import Cause
from pgha.operations import guards, pools, preflight, sessions
from pgha.operations.patroni import additions, durability, next_start
from pgha.operations.preflight import history
from pgha.operations.util.failures import AGAIN, ProgramError
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import confirm, step, tell, warn
from pgha.operations.util.wait import within

RUNNING = ("running", "streaming", "in archive recovery")
# The replay of WAL can take hours, so after this time, a member that is busy counts as a success.
START_SECONDS = 60
BUSY = ("creating replica", "starting")
# A replica that catches up replays some WAL within this time.
PROGRESS_SECONDS = 20


def restart(cluster: Cluster, name: str) -> None:
    sessions.require_host(cluster, name, "postgres")
    node = sessions.member(name)
    members = preflight.survey().members
    member = next(each for each in members if each.name == name)
    # Without a primary, no replica can stream.
    usual = ("running", "unreachable", "streaming" if leader(members) else "in archive recovery")
    for other in promotable(members):
        if member.state in usual and other.state not in usual:
            guards.refuse(
                f"cannot restart {name}, because {other.name} is {other.state}",
                "Repair that member first: see `pgha check`.",
            )
    if member.state in RUNNING:
        next_start.require(name)
    if member.is_leader:
        confirm(f"{name} is the primary: writes wait, and sessions without a pool end")
    else:
        _check_replica(cluster, name)
    history.begin()
    if member.is_leader:
        read(Checkpoint, name, fresh=True, **node.server)
    away = pools.away_from(node, member, members) if member.is_healthy else nullcontext()
    with _without_replica(cluster, name):
        with away, step(f"restart {name}"):
            words = ["patronictl", "restart", cluster.general.name, name, "--force"]
            status, output = sessions.output_of(name, words)
        # Patroni has only stopped waiting then.
        if not any("postgres is still starting" in line for line in output):
            _require_success(f"could not restart PostgreSQL on {name}", name, status, output)
        _wait_until_running(cluster, name)


def reinit(cluster: Cluster, name: str) -> None:
    sessions.require_host(cluster, name, "postgres")
    primary = sessions.primary().name
    if name == primary:
        raise ClusterError(
            f"{name} is the primary, whose data cannot be re-created",
            "Move the primary first: pgha switchover.",
        )
    _check_replica(cluster, name)
    if warning := additions.loss(cluster, name, primary):
        warn(warning)
    history.begin()
    words = ["patronictl", "reinit", cluster.general.name, name, "--force", "--wait"]
    with _without_replica(cluster, name):
        with step(f"re-create {name}"):
            status, output = sessions.output_of(primary, words)
        _require_success(f"could not re-create {name}", name, status, output)
        _wait_until_streaming(cluster, name, primary)


@contextmanager
def _without_replica(cluster: Cluster, name: str) -> Iterator[None]:
    """Suspend strict durability while the last streaming replica is down."""
    survey = preflight.survey()
    is_last = name != survey.primary and durability.is_last_replica(cluster, survey.members, name)
    live = is_last and read(PatroniConfig, name, url=cluster.rest_urls[name])
    if not (live and live.get(STRICT)):
        yield
        return
    _set_strict(name, "false")
    try:
        yield
    except BaseException:
        tell(durability.STILL_SUSPENDED)
        raise
    if within(lambda: _status(cluster, name, name).is_healthy, durability.SECONDS):
        _set_strict(name, "true")
    else:
        tell(durability.STILL_SUSPENDED)


def _set_strict(name: str, value: str) -> None:
    words = ["patronictl", *durability.SET.split(), f"{STRICT}={value}"]
    _require_success(f"could not set {STRICT} to {value}", name, *sessions.output_of(name, words))


def _require_success(problem: str, name: str, status: int, output: list[str]) -> None:
    """patronictl exits with 0 even if Patroni reports a failure."""
    if status or any(line.startswith("Failed: ") for line in output):
        messages = [line for line in output if not line.startswith(("+", "|"))]  # not its table
        raise ProgramError(problem, messages, _hint(name), status or 1, [name])


def _wait_until_running(cluster: Cluster, name: str) -> None:
    """Print the state of a member after its restart."""
    seen = []

    def is_running() -> bool:
        seen.append(_status(cluster, name, name).state)
        return seen[-1] in RUNNING

    with step("wait for PostgreSQL"):
        has_started = within(is_running, START_SECONDS)
    is_busy = seen[-1] in BUSY and not any("failed" in state for state in seen)
    if not (has_started or is_busy):
        raise ClusterError(f"PostgreSQL on {name} has not started", _hint(name), hosts=[name])
    click.echo(f"{name} is {seen[-1]}.")


def _wait_until_streaming(cluster: Cluster, name: str, source: str) -> None:
    """Fail unless a new replica streams, or makes progress.

    patronictl also calls a copy complete that has failed. And a replica that cannot stream stays in
    archive recovery, where it may even get new WAL.
    """
    member = PatroniMember(name, "replica", "unreachable")

    def last_error(seconds: int) -> Cause:
        return read_if_up(LastError, name, fresh=True, unit="patroni", seconds=seconds) or Cause()

    def is_streaming() -> bool:
        nonlocal member
        earlier, member = member, _status(cluster, name, source)
        primary = _status(cluster, source, source)
        if primary.role == "leader" and 0 < (primary.written or 0) < (member.replayed or 0):
            raise ClusterError(
                f"{name} has replayed WAL that {source} lacks",
                'See "The archive has a stray timeline" in docs/backups.md.',
                hosts=[name],
            )
        return follows(primary, member, earlier) and not last_error(2).is_fatal

    def has_progress() -> bool:
        return (_status(cluster, name, source).replayed or 0) > (member.replayed or 0)

    with step("wait for PostgreSQL"):
        has_streamed = within(is_streaming, START_SECONDS)
        # Until its data is consistent, a member reports no position.
        is_working = has_streamed or member.state in BUSY or within(has_progress, PROGRESS_SECONDS)
    if has_streamed:
        click.echo(f"{name} is {member.state}.")
    elif is_working and not last_error(PROGRESS_SECONDS):
        click.echo(f"{name} is {member.state}, and catching up. `pgha status` shows its lag.")
    else:
        raise ClusterError(f"{name} neither streams nor catches up", _hint(name), hosts=[name])


def _status(cluster: Cluster, name: str, source: str) -> PatroniMember:
    members = read(PatroniStatus, source, fresh=True, urls={name: cluster.rest_urls[name]})
    return members[0] if members else PatroniMember(name, "replica", "unreachable")


def _hint(name: str) -> str:
    return f"`pgha logs {name}` shows more. {AGAIN}"


def _check_replica(cluster: Cluster, name: str) -> None:
    members = preflight.survey().members
    if any(member.name == name and member.state == "unreachable" for member in members):
        raise ClusterError(
            f"Patroni on {name} does not answer",
            f"`pgha status` and `pgha logs {name}` show why. Start it first.",
            hosts=[name],
        )
    if warning := without_copy(members, name, cluster.general.durability):
        warn(warning)
