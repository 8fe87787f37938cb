"""Scheduled checks of the backups: pgBackRest's check and verify, and a restore test."""

from pyinfra import host

from pgha.agents import restore as agent
from pgha.agents.restore import copy
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.disks import RoomForCopy
from pgha.facts.pgbackrest import INSPECT
from pgha.facts.postgresql import DatabaseMebibytes
from pgha.facts.together import Request
from pgha.model.cluster import SOCKET_DIR, Cluster, Node
from pgha.model.postgres import patroni_config, session
from pgha.model.secrets import Secrets, overlays
from pgha.model.settings.repositories import MAIN
from pgha.model.systems.extensions import PRELOAD
from pgha.model.systems.sizing import kilobytes
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import (
    inspection,
    protection,
    repositories,
    restore_agent,
    site,
    turns,
)
from pgha.operations.pgbackrest.repositories import RESTORE_TEST_CONFIG
from pgha.operations.util import files, programs
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read_if_up

CHECK, RESTORE_TEST = "/usr/local/bin/pgha-check", "/usr/local/bin/pgha-restore-test"


def schedules(cluster: Cluster) -> dict[str, str]:
    """Return the schedule of each check by the instance of pgha-check@.service; "" is never."""
    return {
        "archive": cluster.pgbackrest.check_schedule,
        **{
            repositories.verify_job(repository): repository.verify_schedule
            for repository in cluster.pgbackrest.all_repositories
        },
        "restore-test": cluster.pgbackrest.restore_test_schedule,
    }


def restore_job(name: str) -> str:
    """Return the name of the check that restores the newest backup of a repository."""
    return "restore-test" if name == MAIN else f"restore-test-{name}"


def timers(cluster: Cluster) -> list[str]:
    return [_timer_name(job) for job, schedule in schedules(cluster).items() if schedule]


def room_request(node: Node) -> Request:
    path = f"{node.cluster.pgbackrest.restore_test_path}/"
    return RoomForCopy, {"path": path, "script": repositories.KEEP_RESERVE}


def warnings(node: Node) -> list[str]:
    """Return a warning if pgha-restore-test would refuse to restore a copy on a host."""
    cluster, active, (fact, arguments) = node.cluster, run.active_hosts(), room_request(node)
    members = (member.name for member in cluster.postgres_members if member.name in active)
    sizes = (read_if_up(DatabaseMebibytes, name, **node.server) for name in members)
    needed = needed_mib(cluster, next(filter(None, sizes), 0))
    for name in (each.name for each in cluster.backup_hosts if each.name in active):
        room = read_if_up(fact, name, **arguments)
        if room is not None and room < needed:
            return [
                f"the disk of {name} is too small for a restore test and for `pgha restore-table`:"
                f" they need {needed:,} MiB in {cluster.pgbackrest.restore_test_path}, and can use"
                f" {max(room, 0):,}. Enlarge it, or change pgbackrest_restore_test_path."
            ]
    return []


def needed_mib(cluster: Cluster, backup_mib: int) -> int:
    return copy.needed_mib(backup_mib, _wal_mib(cluster))


def _wal_mib(cluster: Cluster) -> int:
    """Return the WAL of two checkpoints, which a recovery may keep."""
    return kilobytes(patroni_config.parameters(cluster).get("max_wal_size", "1GB"), 1024) // 512


@operation("Install the restore test")
def install(node: Node) -> Commands:
    desired = restore_agent.files(node, copy_settings(node.cluster), "restore/pgha-restore-test.j2")
    yield from files.update(desired, "already installed", programs.remove_others(agent))


def copy_settings(cluster: Cluster) -> copy.Copy:
    settings = cluster.pgbackrest
    return copy.Copy(
        program=RESTORE_TEST, work_dir=settings.restore_test_path, stanza=cluster.stanza,
        pgbackrest=["pgbackrest", f"--config={RESTORE_TEST_CONFIG}", f"--stanza={cluster.stanza}"],
        keep_reserve=repositories.KEEP_RESERVE, is_on_member=not cluster.has_repository_host,
        libraries=patroni_config.parameters(cluster).get(PRELOAD, ""), wal_mib=_wal_mib(cluster),
        database=cluster.app.database, owner=cluster.app.role,
        query=settings.restore_test_query, expected=settings.restore_test_expected,
        options=session.options_by_version(), app_options=session.options_by_version("limits"),
        list_databases=session.DATABASES,
    )  # fmt: skip


@operation("Schedule backup checks")
def install_timers(node: Node, secrets: Secrets) -> Commands:
    """Install the checks and start their timers; run those that have never run."""
    desired, scheduled = _files(node, secrets), timers(node.cluster)
    current = files.read(desired, scheduled)
    changed = files.differing(desired, current)
    if changed or not all(files.is_running(current, timer) for timer in scheduled):
        yield from files.write_and_run(changed, _start_command(node.cluster))
    else:
        host.noop("the backup checks are scheduled")


def _start_command(cluster: Cluster) -> str:
    """Return a command that starts the timers, and removes those without a schedule."""
    names, metrics = " ".join(timers(cluster)), cluster.pgbackrest.metrics_path
    start_timers = (
        f"{AS_OWNER}for path in {repositories.UNITS}/pgha-check@*.timer; do timer=${{path##*/}};"
        f" case ' {names} ' in *\" $timer \"*) continue;; esac;"
        ' job=${timer#*@}; systemctl disable --now "$timer" &&'
        ' { systemctl reset-failed "${timer%.timer}.service" 2>/dev/null || true; } &&'
        f' as_owner rm -f {metrics}/pgha_check_"${{job%.timer}}".prom && rm -f "$path" || exit 1;'
        " done;"
        f" systemctl daemon-reload && systemctl enable {names} && systemctl restart {names}"
    )
    # The repository of an empty cluster may have no backup. The restore that follows starts them.
    return start_timers if run.options().bootstrap else f"{start_timers} && {first_checks(cluster)}"


def first_checks(cluster: Cluster) -> str:
    """Return a command that starts the checks that have never run; it needs AS_OWNER.

    Their results are needed before the first week is over. It does not wait for them, since a large
    backup takes long.
    """
    service = "pgha-check@$job"
    return (
        f"for timer in {' '.join(timers(cluster))}; do job=${{timer#*@}}; job=${{job%.timer}};"
        f" as_owner test -e {cluster.pgbackrest.metrics_path}/pgha_check_$job.prom"
        f" || systemctl start --no-block {turns.unit(cluster, service) or service}; done"
    )


def _files(node: Node, secrets: Secrets) -> list[File | Directory]:
    cluster = node.cluster
    settings = cluster.pgbackrest
    check = files.render(
        "restore/pgha-check.j2",
        cluster=cluster,
        pgbackrest=site.program(cluster),
        restore_test=RESTORE_TEST,
        keep_reserve=repositories.KEEP_RESERVE,
        numbers={
            repositories.verify_job(repository): number
            for number, repository in repositories.by_number(cluster).items()
        },
        inspections={
            each.name: f"{INSPECT} {inspection.arguments(cluster, number)}"
            for number, each in repositories.by_number(cluster).items()
        },
        overlays=overlays.DIRECTORY,
        buckets={
            repositories.find_number(cluster, each.name): each
            for each in protection.buckets(cluster)
        },
        backup_units={
            each.name: turns.unscheduled_unit(cluster, f"{repositories.service_name(each)}@diff")
            for each in settings.all_repositories
        },
        restore_jobs=[restore_job(each.name) for each in settings.all_repositories],
        scheduled=timers(cluster),
    )
    service = files.render("restore/pgha-check.service.j2", cluster=cluster, script=CHECK)
    return [
        Directory(settings.restore_test_path, "postgres", "postgres", "700"),
        # Readable by all, since node_exporter runs as another user.
        Directory(settings.metrics_path, "postgres", "postgres"),
        _config(node, secrets),
        File(CHECK, check, mode="755"),
        File(f"{repositories.UNITS}/pgha-check@.service", service),
        *(_timer(cluster, job, when) for job, when in schedules(cluster).items() if when),
    ]


def _config(node: Node, secrets: Secrets) -> File:
    settings, numbered = node.cluster.pgbackrest, repositories.by_number(node.cluster).items()
    content = files.render(
        "pgbackrest/read-only.conf.j2",
        cluster=node.cluster,
        reader="restore tests",
        repositories={n: repositories.access(each, secrets, each.name) for n, each in numbered},
        workers=settings.workers(node.cores),
        data_dir=f"{settings.restore_test_path}/data",
        socket_dir=SOCKET_DIR,
    )
    return repositories.private(RESTORE_TEST_CONFIG, content)


def _timer(cluster: Cluster, job: str, schedule: str) -> File:
    content = files.render(
        "restore/pgha-check.timer.j2",
        cluster=cluster,
        job=job,
        schedule=schedule,
        turn=turns.unit(cluster, _timer_name(job)),
    )
    path = f"{repositories.UNITS}/{_timer_name(job)}"
    return File(path, content, check=files.CALENDAR_CHECK)


def _timer_name(job: str) -> str:
    return f"pgha-check@{job}.timer"
