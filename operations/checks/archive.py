"""WAL archiving: segments arrive, none pile up on the primary, and none are missing."""

import time
from collections.abc import Mapping, Sequence

from pgha.agents.common import wal
from pgha.facts.archive import LIMIT, ArchiveBacklog, ArchivedSegment, WalQueue
from pgha.facts.pgbackrest import PgbackrestInfo, Repository
from pgha.facts.restorable import ArchiveListing, RestorableBackups
from pgha.model.cluster import Cluster, Node
from pgha.model.postgres import patroni_config
from pgha.model.procedures.restore.pitr import Archive
from pgha.model.secrets import Secrets
from pgha.model.systems import sizing
from pgha.model.text import VERBATIM
from pgha.operations import run
from pgha.operations.checks.patroni import way_back_on
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.pgbackrest import claim, repositories
from pgha.operations.postgresql import switch_wal, timeline
from pgha.operations.util.reading import read, read_if_up

# A segment usually arrives within a second; an asynchronous archiver that lags gets a minute.
ARCHIVE_SECONDS = 60


def collect_archiving(
    node: Node, _: Secrets
) -> tuple[str | None, Sequence[str], float, Sequence[str], str]:
    """End a WAL segment on the primary, and wait until it is in every repository.

    Returns the segment, the repositories that do not have it, the seconds that it took, the
    database hosts outside this run, and pgBackRest's error if a repository does not have it.
    """
    cluster = node.cluster
    unreachable = _errors(read(PgbackrestInfo, stanza=cluster.stanza))
    started = time.monotonic()
    segment = switch_wal(node)
    numbered = repositories.by_number(cluster) if segment else {}
    missing = [number for number in numbered if number not in unreachable]
    is_late = False
    while missing and not is_late:
        # Also after the last wait, each one is read once more: another one may block for a minute.
        is_late = time.monotonic() - started > ARCHIVE_SECONDS
        missing = [
            number
            for number in missing
            if not read(
                ArchivedSegment,
                fresh=True,
                stanza=cluster.stanza,
                segment=segment,
                repository=number,
            )
        ]
        if missing:
            time.sleep(0.3)
    excluded = [m.name for m in cluster.postgres_members if not run.includes_host(m)]
    seconds = time.monotonic() - started
    names = [r.name for number, r in numbered.items() if number in (*missing, *unreachable)]
    error = next(iter(unreachable.values()), "") or (_push_error(node) if names else "")
    return segment, names, seconds, excluded, error


def _errors(info: Repository | None) -> Mapping[int, str]:
    """Return the errors of the repositories that cannot be read, by number."""
    return info["errors"] if info else {}


def _push_error(node: Node) -> str:
    """Return the error of the last attempt to archive on the primary, or ""."""
    if (other := claim.of_other(node.cluster)) and other.hosts:
        return claim.problem(node.cluster, other)
    active = run.active_hosts()
    for member in node.cluster.postgres_members:
        if member.name in active:
            backlog = read_if_up(WalQueue, member.name, fresh=True, **node.server)
            if backlog and backlog["is_primary"]:
                return backlog["error"]
    return ""


def archiving(
    cluster: Cluster,
    segment: str | None,
    missing: Sequence[str],
    seconds: float,
    excluded: Sequence[str] = (),
    error: str = "",
) -> CheckResult:
    """A WAL segment that has just ended is in every repository.

    It must arrive within a minute.
    Do: See "WAL is not archived" in docs/backups.md.
    """
    if not segment and excluded:
        evidence = f"no primary in this run, which excludes {', '.join(excluded)}"
        return CheckResult("skipped", evidence)
    if not segment and cluster.other and not error:
        return CheckResult("skipped", "this site has no primary that could end a segment")
    problems = [] if segment else ["could not end a WAL segment: no primary answers"]
    problems += [f"{segment} is not in repository {n} after {seconds:.0f} s" for n in missing]
    problems += [error] if error else []
    evidence = f"{segment} was archived within {seconds:.1f} s"
    hint = 'See "WAL is not archived" in docs/backups.md.'
    return result(evidence, problems, hint)


def collect_backlog(node: Node, _: Secrets) -> object:
    """Return the WAL on this database host that is not archived yet."""
    backlog = read(WalQueue, **node.server)
    is_down = backlog is not None and backlog["bytes"] is None
    return NOTHING if is_down and way_back_on(node, node.name) else backlog


def archive_backlog(
    cluster: Cluster, backlogs: Mapping[str, ArchiveBacklog | None]
) -> CheckResult | None:
    """Little WAL is waiting to be archived on the primary, and pgBackRest may not drop any.

    The backlog must be within `verify_max_archive_backlog_mib` and
    `verify_max_archive_backlog_minutes`. With replicas and a repository host, it must also be
    within `wal_keep_size`.
    Do: See "WAL is not archived" in docs/backups.md.

    + backlogs: None for a host that could not be read
    """
    if not backlogs:
        return None
    problems, evidence, faulty = [], [], []
    for name, backlog in backlogs.items():
        if backlog is None:
            problems.append(f"could not read the archive backlog of {name}")
            faulty.append(name)
            continue
        if backlog["limits"]:
            places = ", ".join(backlog["limits"])
            problems.append(f"pgBackRest on {name} may drop WAL: {LIMIT} is set in {places}")
        if backlog["bytes"] is None:
            problems.append(f"PostgreSQL on {name} does not answer")
            faulty.append(name)
        if backlog["is_primary"]:
            if waiting := _backlog_problems(cluster, name, backlog):
                problems += waiting
                faulty.append(name)
            size, limit = (backlog["bytes"] or 0) >> 20, _backlog_limit_mib(cluster)
            evidence.append(f"{size} MiB of WAL are waiting on {name}, limit {limit} MiB")
    if not (evidence or problems):
        return CheckResult("skipped", "no primary in this run")
    hint = (
        "WAL stays on the primary until it is archived. Never set"
        f' {LIMIT}: it drops WAL. See "WAL is not archived" in docs/backups.md.'
    )
    return result(", ".join(evidence), problems, hint, faulty)


def _backlog_limit_mib(cluster: Cluster) -> int:
    """Return the accepted backlog: no more than a replica can archive for a lost primary."""
    limit = cluster.verify.max_archive_backlog_mib
    # Without a repository host, replicas keep all WAL that is not archived.
    if len(cluster.promotable_members) == 1 or not cluster.has_repository_host:
        return limit
    kept = sizing.kilobytes(patroni_config.parameters(cluster)["wal_keep_size"], 1024) >> 10
    # Patroni replaces a value below 16 MB with its own default.
    return min(limit, kept if kept >= 16 else patroni_config.LEAST_KEPT_WAL_MIB)


def _backlog_problems(cluster: Cluster, name: str, backlog: ArchiveBacklog) -> list[str]:
    limits, problems = cluster.verify, []
    size, minutes = (backlog["bytes"] or 0) >> 20, backlog["seconds"] // 60
    if size > (limit := _backlog_limit_mib(cluster)):
        source = " (wal_keep_size)" if limit < limits.max_archive_backlog_mib else ""
        problems.append(f"{size} MiB of WAL are waiting on {name}, limit {limit} MiB{source}")
    if minutes > limits.max_archive_backlog_minutes:
        limit = limits.max_archive_backlog_minutes
        problems.append(f"WAL has been waiting on {name} for {minutes} min, limit {limit} min")
    if problems and backlog["failing"]:
        cause = f": {backlog['error']}" if backlog["error"] else ""
        problems.append(f"archiving {backlog['failing']} fails there{cause}")
    return problems


def collect_segments(
    node: Node, _: Secrets
) -> tuple[Repository | None, Mapping[str, Archive | None]]:
    cluster = node.cluster
    info = read(PgbackrestInfo, stanza=cluster.stanza)
    return info, {
        repository.name: read(
            ArchiveListing, stanza=cluster.stanza, histories=False, repository=number
        )
        if number not in _errors(info)
        else None
        for number, repository in repositories.by_number(cluster).items()
    }


def wal_gaps(
    _: Cluster, backups: Repository | None, archives: Mapping[str, Archive | None]
) -> CheckResult:
    """Each repository has every WAL segment since its oldest backup began, on all timelines.

    Do: Run `pgha backup`, then see "A backup check failed" in docs/backups.md.

    + archives: by repository, in the order of pgBackRest's numbers
    """
    problems, evidence = [], []
    for number, (name, archive) in enumerate(archives.items(), 1):
        prefix = f"{name}: " if len(archives) > 1 else ""
        starts = [
            backup["first_wal"]
            for backup in (backups["backups"] if backups else [])
            if backup["first_wal"] and backup["repository"] == number
        ]
        first = min(starts, default="")
        if archive is None or not first:
            what = "the archived WAL" if first else "which WAL the backups need"
            error = _errors(backups).get(number)
            problems.append(f"{prefix}could not read {what}" + (f": {error}" if error else ""))
            continue
        start = wal.segment_number(first)
        needed = [s for s in archive.segments if s >= first and wal.segment_number(s) >= start]
        problems += [f"{prefix}{problem}" for problem in wal.gaps(first, needed)]
        evidence.append(f"{prefix}no gap in {len(needed)} segments since {first}")
    hint = (
        "Backups before a gap can be recovered up to the gap only. If no backup follows the gap"
        " yet, run `pgha backup`. Another member may still have the segment: see"
        ' "A backup check failed" in docs/backups.md.'
    )
    return result("; ".join(evidence), problems, hint)


def collect_timelines(node: Node, secrets: Secrets) -> object:
    """Return the archives if one has a stray timeline. They are read before the primary."""
    _, by_repository = collect_segments(node, secrets)
    archives = [*by_repository.values()]
    if not any(archive and len(archive.timelines) > 1 for archive in archives):
        return NOTHING
    own = timeline(node.cluster)
    known = {n: a.of_primary(*own.values()) for n, a in enumerate(archives, 1) if a and own}
    strays = {number: each for number, each in known.items() if each.strays}
    if strays and (other := claim.of_other(node.cluster)) and other.hosts:
        # These timelines belong to the cluster that was restored on new hosts, and must stay.
        return NOTHING
    # The empty cluster on new hosts has timeline 1, and the archive of another database.
    backups = read(RestorableBackups, stanza=node.cluster.stanza) if strays else None
    return (strays,) if backups and backups["system"] in own else NOTHING


def timelines(cluster: Cluster, archives: Mapping[int, Archive]) -> CheckResult:
    """No repository has a timeline that is newer than that of the primary.

    A replica that was promoted by hand leaves one. It appears in the report only if it fails.
    Do: See "The archive has a stray timeline" in docs/backups.md.

    + archives: by the number of their repository
    """
    problems, commands = [], []
    for number, archive in archives.items():
        for stray in archive.strays:
            problems.append(
                f"the archive has timeline {stray}, but the primary writes {archive.timeline}"
            )
            remove = f"{VERBATIM}pgha pgbackrest --repo={number} --recurse repo-rm"
            commands += [f"{remove} {path}" for path in archive.paths_of(stray)]
    hint = 'Read "The archive has a stray timeline" in docs/backups.md. This deletes it:'
    sealed = cluster.pgbackrest.sealed
    if any(archive.strays and number in sealed for number, archive in archives.items()):
        commands.append(
            "Its files then count as vanished, which pages. On the repository host, run `sudo"
            " pgha-seals list`, and `sudo pgha-seals release ID` for these files."
        )
    return result("", problems, "\n".join([hint, *commands]))
