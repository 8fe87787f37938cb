"""Backups are recent and intact, and restoring them is tested."""

import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from shlex import quote

from pyinfra import state

from pgha.facts.files import FilesAndUnits, UnitState
from pgha.facts.pgbackrest import (
    DAMAGED_CATALOG,
    WHOLE,
    Backup,
    Damage,
    PgbackrestInfo,
    Repository,
    ScheduledCheckResult,
    ScheduledCheckResults,
)
from pgha.facts.services import LastRun, UnitRun
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.settings import repositories as settings
from pgha.model.settings.repositories import MAIN
from pgha.model.systems.logs import last_cause
from pgha.model.tasks import command
from pgha.model.text import VERBATIM, count
from pgha.operations import Commands, operation, run
from pgha.operations.checks.result import CheckResult, result
from pgha.operations.pgbackrest import inspection, repositories
from pgha.operations.pgbackrest import restore_test as scheduled
from pgha.operations.util import units
from pgha.operations.util.reading import read, read_if_up

NO_BACKUP = "there is no full backup, or the catalog backup.info is missing"

Damages = Mapping[int, Damage | None]
Facts = tuple[Repository | None, Mapping[str, UnitState] | None, float, Mapping[str, str], Damages]
Results = Mapping[str, ScheduledCheckResult]


def collect(node: Node, _: Secrets) -> Facts:
    """Return the backups, their units, the time, why units have failed, and any damage."""
    cluster = node.cluster
    timers = [*repositories.backup_timers(cluster), *scheduled.timers(cluster)]
    names = [*timers, *(timer.replace(".timer", ".service") for timer in timers)]
    found, causes = {}, {}
    for source in _sources(cluster):
        states = read_if_up(FilesAndUnits, source, paths=[], units=names)
        if not states:
            continue
        for name, unit in states["units"].items():
            label = name if cluster.has_repository_host else f"{name} on {source}"
            found[label] = unit
            if unit["active"] == "failed":
                causes[label] = _cause(read_if_up(LastRun, source, unit=name))
    info = read(PgbackrestInfo, stanza=cluster.stanza)
    return info, found, time.time(), causes, inspection.find(cluster, info)


def _sources(cluster: Cluster) -> list[str]:
    """Return the hosts of this run that may have run a scheduled job."""
    return [each.name for each in cluster.backup_hosts if each.name in run.active_hosts()]


def _where(cluster: Cluster) -> str:
    return "On the repository host" if cluster.has_repository_host else "On the members"


def _cause(last: UnitRun | None) -> str:
    """Return the error of a unit's last run, or the last line that it has printed."""
    log = last["log"] if last else []
    return last_cause(log).problem or (log[-1] if log else "")


def backup(
    cluster: Cluster,
    info: Repository | None,
    units: Mapping[str, UnitState] | None,
    now: float,
    causes: Mapping[str, str] | None = None,
    damages: Damages | None = None,
) -> CheckResult:
    """Every repository has a recent backup that can be restored, and the timers run.

    The last backup must have all its files and WAL, and be no older than
    `verify_max_backup_age_hours` or the repository's own limit. No scheduled job may have failed.
    Do: See "A backup is damaged" or "A backup failed" in docs/backups.md.
    """
    problems, evidence, repairs = list[str](), list[str](), list[str]()
    every, damages = repositories.by_number(cluster), damages or {}
    for number, repository in every.items():
        prefix = f"{repository.name}: " if len(every) > 1 else ""
        backups = [b for b in (info["backups"] if info else []) if b["repository"] == number]
        unreadable = info["errors"].get(number) if info else "pgBackRest does not answer"
        limit = repository.max_backup_age_hours or cluster.verify.max_backup_age_hours
        own = _damage_problems(damages.get(number) or {})
        own += _catalog_problems(backups, unreadable, now, limit)
        problems += [f"{prefix}{problem}" for problem in own]
        repairs += _repair(cluster, repository, " ".join(own))
        if backups:
            last = f"the last ({backups[-1]['type']}) {age(now - backups[-1]['stopped'])} ago"
            evidence.append(f"{prefix}{count(len(backups), 'backup')}, {last}")
    problems += _unit_problems(units, causes or {})
    if not problems and None in damages.values():
        hint = f"`{command('deploy')}` installs the program that does this."
        return CheckResult("warning", "could not inspect the files of the backups", hint)
    hint = (
        f"{_where(cluster)}, look at `pgbackrest info`, `systemctl list-timers` and `journalctl"
        " -u 'pgbackrest-backup*' -u 'pgha-check@*'`."
        " To retry a failed unit, run `systemctl start` on it."
    )
    return result("; ".join(evidence), problems, " ".join(repairs).strip() or hint)


def _catalog_problems(
    backups: Sequence[Backup], unreadable: str | None, now: float, limit_hours: int
) -> list[str]:
    problems = []
    if unreadable and not backups:
        problems.append(f"could not read the backups: {unreadable}")
    elif not backups:
        problems.append(NO_BACKUP)
    elif not any(backup["type"] == "full" and not backup["damage"] for backup in backups):
        problems.append("there is no full backup")
    for last in backups[-1:]:
        if last["damage"]:
            problems.append(f"{last['label']} contains damaged pages of the database")
        if (seconds := now - last["stopped"]) > limit_hours * 3600:
            problems.append(f"the last backup is {age(seconds)} old, limit {limit_hours} h")
    return problems


def _damage_problems(damage: Damage) -> list[str]:
    """Return each cause once, with the newest backup that it affects."""
    labels = defaultdict[str, list[str]](list)
    for label, cause in damage.items():
        labels[cause].append(label)
    problems = []
    for cause, (newest, *older) in labels.items():
        more = f" and {count(len(older), 'older backup')}" if older else ""
        problems.append(cause if newest == WHOLE else f"{newest}{more} cannot be restored: {cause}")
    return problems


def _repair(cluster: Cluster, repository: settings.Repository, problems: str) -> list[str]:
    """Return what to do about damage in a repository."""
    if "Permission denied" in problems and isinstance(repository, settings.Posix):
        path = quote(repository.path)
        repair = f"{VERBATIM}sudo chown postgres: {path} && sudo pgha-seals repair"
        if repository.name in cluster.pgbackrest.unprotected:
            repair = f"{VERBATIM}sudo chown -R postgres: {path} && sudo chmod -R u+rwX {path}"
        return [f"On the host of that directory, run:\n{repair}\n"]
    if "cannot be restored" in problems:
        return [inspection.hint(repository.name)]
    if DAMAGED_CATALOG.search(problems) or NO_BACKUP in problems or "of a link" in problems:
        return ['See "A backup is damaged" in docs/backups.md.']
    return []


def _unit_problems(units: Mapping[str, UnitState] | None, causes: Mapping[str, str]) -> list[str]:
    if not units:
        return ["could not read the state of the timers"]
    problems = []
    for name, unit in units.items():
        if unit["active"] == "failed":
            cause = causes.get(name)
            problems.append(f"{name} failed: {cause}" if cause else f"{name} failed")
        elif ".timer" in name and (unit["active"], unit["enabled"]) != ("active", "enabled"):
            problems.append(f"{name} is {unit['active']} and {unit['enabled'] or 'not installed'}")
    return problems


# --- checks that run on a schedule ------------------------------------------------------------


def collect_results(node: Node, _: Secrets | None = None) -> tuple[Results | None, float]:
    """Return the last results of the scheduled checks, and the time."""
    path = node.cluster.pgbackrest.metrics_path
    found = [read_if_up(ScheduledCheckResults, name, path=path) for name in _sources(node.cluster)]
    runs = [pair for results in found for pair in (results or {}).items()]
    newest = dict(sorted(runs, key=lambda pair: pair[1]["finished"]))
    return None if all(results is None for results in found) else newest, time.time()


def backup_verify(cluster: Cluster, results: Results | None, now: float) -> CheckResult:
    """`pgbackrest verify` has recently found every file of each scheduled repository intact.

    The last run may be `verify_max_restore_test_age_days` old. It warns until the first run has
    ended.
    Do: See "A backup check failed" in docs/backups.md.
    """
    finished = []
    for repository in cluster.pgbackrest.all_repositories:
        if repository.verify_schedule:
            last = _last_success(cluster, repositories.verify_job(repository), results, now)
            if isinstance(last, CheckResult):
                return last
            finished.append(last["finished"])
    if not finished:
        return CheckResult("skipped", "no repository has a verify_schedule")
    return CheckResult("ok", f"all intact {age(now - min(finished))} ago")


def restore_test(
    cluster: Cluster, results: Results | None, now: float, job: str = "restore-test"
) -> CheckResult:
    """A recent backup was restored, recovered to the end of the archive, and checked.

    The last test may be `verify_max_restore_test_age_days` old. It warns until the first test has
    ended.
    Do: See "A backup check failed" in docs/backups.md.
    """
    last = _last_success(cluster, job, results, now)
    if isinstance(last, CheckResult):
        return last
    recovered = datetime.fromtimestamp(last["recovered_to"], UTC)
    evidence = (
        f"{last['backup']} restored in {last['seconds']} s and recovered to"
        f" {recovered:%Y-%m-%d %H:%M:%S} UTC, {age(now - last['finished'])} ago"
    )
    return CheckResult("ok", evidence)


def _last_success(
    cluster: Cluster, job: str, results: Results | None, now: float
) -> CheckResult | ScheduledCheckResult:
    """Return the last run of a scheduled check, or a result that says what is wrong with it."""
    unit, days = f"pgha-check@{job}", cluster.verify.max_restore_test_age_days
    hint = f"{_where(cluster)}, `journalctl -u {unit}` shows why; `systemctl start {unit}`"
    hint += " runs it now."
    if results is None:
        return CheckResult("failed", f"could not read the result of {unit}", hint)
    if job not in results:
        return CheckResult("warning", f"{unit} has never run", hint)
    last = results[job]
    when = age(now - last["finished"])
    if not last["passed"]:
        return CheckResult("failed", f"failed {when} ago", hint)
    if now - last["finished"] > days * 86400:
        return CheckResult("failed", f"last passed {when} ago, limit {days} d", hint)
    return last


@operation("Run a restore test")
def run_restore_test(node: Node) -> Commands:
    """Restore the newest backup into a temporary directory now, and print the result."""
    name = run.options().repository or MAIN
    repositories.find_number(node.cluster, name)
    job = scheduled.restore_job(name)
    yield from units.run(f"pgha-check@{job}.service")
    if not state.is_executing:
        return
    outcome = restore_test(node.cluster, *collect_results(node), job)
    if outcome.status != "ok":
        raise ClusterError(outcome.evidence, outcome.hint)
    run.report(outcome.evidence)


def age(seconds: float) -> str:
    """Return a duration in its two largest units: 3 d 4 h, 5 h 6 min, 7 min."""
    minutes = max(int(seconds // 60), 0)
    days, hours = minutes // 1440, minutes // 60 % 24
    if days:
        return f"{days} d {hours} h"
    return f"{hours} h {minutes % 60} min" if hours else f"{minutes} min"
