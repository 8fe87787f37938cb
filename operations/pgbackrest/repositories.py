"""The repositories: options, keys, and the units that take backups."""

from collections.abc import Sequence

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.files import ComponentState
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.settings.repositories import MAIN, Posix, Repository
from pgha.model.settings.stores import Store
from pgha.model.tasks import option
from pgha.operations import run
from pgha.operations.pgbackrest import turns
from pgha.operations.util import files
from pgha.operations.util.files import File

UNITS = "/etc/systemd/system"
KEYS = "/etc/pgha/pgbackrest-keys"
RESTORE_TEST_CONFIG = "/etc/pgha/pgbackrest-restore-test.conf"
BACKUP, KEEP_RESERVE = "/usr/local/bin/pgha-backup", "/usr/local/bin/pgha-keep-reserve"
REPEAT, REPEAT_UNIT = "/usr/local/sbin/pgha-repeat-backups", "pgha-repeat-backups.service"
REPEAT_UNIT_FILE, MARKS = f"{UNITS}/{REPEAT_UNIT}", "/var/lib/pgha-due-backups"
REPETITIONS = 3


def by_number(cluster: Cluster) -> dict[int, Repository]:
    """Return the repositories by their number in pgBackRest's options, such as repo1."""
    return dict(enumerate(cluster.pgbackrest.all_repositories, 1))


def find_number(cluster: Cluster, name: str) -> int:
    """Return the number of the repository `name`; raises ClusterError if there is none."""
    numbers = {repository.name: number for number, repository in by_number(cluster).items()}
    if name not in numbers:
        raise ClusterError(f"there is no repository {name!r}", f"Choose from {', '.join(numbers)}.")
    return numbers[name]


def local_directories(cluster: Cluster) -> list[str]:
    repositories = by_number(cluster).values()
    return [repository.path for repository in repositories if isinstance(repository, Posix)]


def require_mounted(cluster: Cluster, current: ComponentState) -> None:
    """Refuse to create a repository's directory where its disk should be mounted.

    + current: the repository host's directories and units
    """
    paths = current["paths"]
    for repository in by_number(cluster).values():
        # A repository without a unit for its backups is new.
        if not isinstance(repository, Posix) or service_path(repository) not in paths:
            continue
        path = repository.path
        # The mount point itself may exist without the disk, but does not belong to postgres.
        is_there = path in paths and paths[path]["user"] == "postgres"
        if not is_there and not run.options().new_repository:
            raise ClusterError(
                f"the repository {path} on {host.name} is missing",
                "Mount its disk. If the disk is lost or the path has changed, add"
                f" {option('new_repository', 'yes')} to create an empty repository and take a full"
                " backup.",
            )


def require_keys(cluster: Cluster, secrets: Secrets) -> None:
    """Refuse to run without a key that a repository needs."""
    for repository in by_number(cluster).values():
        for key in (*repository.keys, *repository.key_files):
            secrets.key(repository.name, key)


def listing_test(cluster: Cluster, config: str) -> str:
    """Return a command that fails if the bucket reports the stanza's directory as a file.

    Backups would succeed there, but no restore and no check could list the archive.
    """
    return (
        f'[ "$(runuser -u postgres -- pgbackrest --config={config} --repo=1'
        f' repo-ls archive/{cluster.stanza})" != . ] || {{ echo "cannot use this bucket: it reports'
        ' directories as files, as SeaweedFS does with versions" >&2; exit 1; }'
    )


def options_by_number(cluster: Cluster, secrets: Secrets) -> dict[int, dict[str, str | int]]:
    """Return pgBackRest's options for each repository, without the prefix `repo<number>-`."""
    return {
        number: {
            **access(repository, secrets, repository.name),
            # Any moment of the last `retention_days` can be restored. WAL expires with its backups.
            # A number of backups would not say how far back a restore can go.
            "retention-full-type": "time",
            "retention-full": repository.retention_days,
            # Store small files together, and only the changed blocks of changed files.
            "bundle": "y",
            "block": "y",
        }
        for number, repository in by_number(cluster).items()
    }


def access(store: Store, secrets: Secrets, name: str, folder: str = KEYS) -> dict[str, str | int]:
    """Return the options that pgBackRest needs to read a repository.

    + name: of its keys in the secrets
    + folder: has its `key_files`
    """
    return {
        **store.options(),
        "path": store.path + secrets.folder(name),
        **{option: secrets.key(name, key).strip() for key, option in store.keys.items()},
        **{option: f"{folder}/{name}.{key}" for key, option in store.key_files.items()},
        "cipher-type": "aes-256-cbc",
        "cipher-pass": secrets.passphrase(name),
    }


def key_files(store: Store, secrets: Secrets, name: str, folder: str = KEYS) -> list[File]:
    # pyinfra ends a file with a newline: without one here, every run would write it again.
    return [
        private(f"{folder}/{name}.{key}", f"{secrets.key(name, key).rstrip()}\n")
        for key in store.key_files
    ]


def private(path: str, content: str) -> File:
    # Not readable by the group: hosts of other clusters log in as its member pgha-reader.
    return File(path, content, "postgres", "postgres", "600")


def service_name(repository: Repository) -> str:
    """Return the name of the service that takes backups, without its `@<type>.service`."""
    suffix = "" if repository.name == MAIN else f"-{repository.name}"
    return f"pgbackrest-backup{suffix}"


def verify_job(repository: Repository) -> str:
    """Return the name of the check that reads all files of a repository."""
    return "verify" if repository.name == MAIN else f"verify-{repository.name}"


def service_path(repository: Repository) -> str:
    return f"{UNITS}/{service_name(repository)}@.service"


def backup_timers(cluster: Cluster) -> list[str]:
    repositories = by_number(cluster).values()
    return [
        _timer(repository, kind) for repository in repositories for kind in repository.schedules
    ]


def unscheduled_timers(cluster: Cluster) -> list[str]:
    """Return the timers that must not exist, since the settings have no schedule for them."""
    return [
        _timer(repository, kind)
        for repository in by_number(cluster).values()
        for kind in ("full", "diff", "incr")
        if kind not in repository.schedules
    ]


def repeat_files() -> list[File]:
    """Return the script and the unit that start a failed backup again."""
    script = files.render("pgbackrest/pgha-repeat-backups.j2", marks=MARKS, tries=REPETITIONS)
    unit = files.render("pgbackrest/repeat.service.j2", script=REPEAT)
    return [File(REPEAT, script, mode="755"), File(REPEAT_UNIT_FILE, unit)]


def backup_units(cluster: Cluster) -> list[File]:
    units = []
    for number, repository in by_number(cluster).items():
        path = service_path(repository)
        service = files.render(
            "pgbackrest/backup.service.j2",
            cluster=cluster,
            number=number,
            repository=repository,
            path=path,
            directory=repository.path if isinstance(repository, Posix) else "",
            script=BACKUP,
            repeat=REPEAT,
            repeat_unit=REPEAT_UNIT,
        )
        units.append(File(path, service))
        for kind, schedule in repository.schedules.items():
            timer = files.render(
                "pgbackrest/backup.timer.j2",
                cluster=cluster,
                repository=repository,
                kind=kind,
                schedule=schedule,
                turn=turns.unit(cluster, _timer(repository, kind)),
            )
            path = f"{UNITS}/{_timer(repository, kind)}"
            units.append(File(path, timer, check=files.CALENDAR_CHECK))
    return units


def restart_timers_command(keep: Sequence[File], timers: Sequence[str]) -> StringCommand:
    """Return a command that restarts the timers, and removes units and keys of former repositories.

    + keep: the units and keys of all present repositories
    """
    paths, names = " ".join(file.path for file in keep), " ".join(timers)
    return StringCommand(
        f"for path in {UNITS}/pgbackrest-backup*@*.timer {UNITS}/pgbackrest-backup*@.service"
        f" {KEYS}/*; do case ' {paths} ' in *\" $path \"*) continue;; esac;"
        ' case "$path" in *.timer) systemctl disable --now "${path##*/}" || exit 1;; esac;'
        ' rm -f "$path" || exit 1; done'
        f" && systemctl daemon-reload && systemctl enable {REPEAT_UNIT} {names}"
        f" && systemctl restart {names}"
    )


def _timer(repository: Repository, kind: str) -> str:
    return f"{service_name(repository)}@{kind}.timer"
