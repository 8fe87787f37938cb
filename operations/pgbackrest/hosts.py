"""pgBackRest on the database hosts, which archive WAL, and on the hosts that take backups."""

import math
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.agents import fork
from pgha.agents.common import origin
from pgha.agents.early_failover.settings import TIMELINES
from pgha.agents.early_failover.status import VOTED
from pgha.agents.seals.status import STATUS as SEALS_STATUS
from pgha.facts.files import ComponentState
from pgha.facts.pgbackrest import PgbackrestInfo, Repository
from pgha.model import sites
from pgha.model.cluster import (
    ARCHIVE_GET,
    ARCHIVE_PUSH,
    CREATE_REPLICA,
    MARK_RECEIVED,
    SOCKET_DIR,
    Cluster,
    Node,
)
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.tls import CA_FILE, PATRONI_CURL, ServiceIdentity
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import claim, passphrases, repositories, seals, site, turns
from pgha.operations.pgbackrest.repositories import BACKUP, KEEP_RESERVE, UNITS, private
from pgha.operations.util import failures, files, programs, services, units
from pgha.operations.util.errors import refuse_or_skip
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say
from pgha.operations.util.wait import retry

CONFIG, SPOOL = "/etc/pgbackrest.conf", "/var/spool/pgbackrest"
CONFIG_DIRECTORY = "/etc/pgbackrest"  # of other tools; pgBackRest prefers it to CONFIG
DATABASE_CONF, PUSH_CONFIG = "pgbackrest/database.conf.j2", "/etc/pgha/pgbackrest-push"
SERVER = "pgbackrest-server.service"
SERVER_UNIT = f"{UNITS}/{SERVER}"
RECEIVED = f"{SOCKET_DIR}/pgha-received"
TEST_REPOSITORIES = "/usr/local/bin/pgha-test-repositories"
ENDS_BEFORE = "/usr/local/bin/pgha-ends-before"


@operation("Configure WAL archiving")
def configure_database_host(node: Node, secrets: Secrets) -> Commands:
    """Configure WAL archiving, and the scripts that read WAL and replicas from the repository."""
    cluster = node.cluster
    config = _database_config(node, secrets, [*repositories.by_number(cluster)], SPOOL)
    desired: list[File | Directory] = [
        _directory(SPOOL),
        _directory("/var/log/pgbackrest"),
        *([] if node.takes_backups else [private(CONFIG, config)]),  # see repository_config
        *_reading_scripts(node),
        *_archive_command(node, secrets),
        *_server_unit(node),
    ]
    program = programs.of(fork, ENDS_BEFORE)  # first, since pgha-archive-get needs it
    current = files.read([*program, *desired], _server_names(node), also=[SERVER_UNIT])
    commands = [*files.write(files.differing(program, current), programs.remove_others(fork))]
    changed = files.differing(desired, current)
    commands += [*files.write(changed), *_update_server(node, current, changed)]
    if not commands:
        host.noop("archiving is configured")
    yield from commands


def _reading_scripts(node: Node) -> list[File]:
    cluster = node.cluster
    unreachable = claim.script(cluster) and claim.UNREACHABLE
    archive_get = files.render(
        "pgbackrest/pgha-archive-get.j2",
        stanza=cluster.stanza,
        socket_dir=SOCKET_DIR,
        voted=VOTED,
        has_gate=cluster.has_gate,
        name=node.name,
        curl=PATRONI_CURL,
        rest_url=cluster.rest_url(node.host),
        is_delayed=bool(node.host.delay_seconds),
        unreachable=unreachable,
        other=cluster.other,
        site_config=site.CLIENT_CONFIG,
        ends_before=ENDS_BEFORE,
        controldata=f"{node.platform.postgresql_bin}/pg_controldata",
        # Until HAProxy's next check, a second for it, and one for a repeated connection.
        notice_seconds=math.ceil(cluster.haproxy.check_ms / 1000) + 2,
    )
    timelines = files.render(
        "pgbackrest/pgha-timelines.j2",
        **node.server,
        stanza=cluster.stanza,
        socket_dir=SOCKET_DIR,
        data_dir=cluster.postgresql.data_dir,
        unreachable=unreachable,
    )
    create_replica = files.render(
        "pgbackrest/pgha-create-replica.j2",
        psql=node.platform.psql,
        stanza=cluster.stanza,
        socket_dir=SOCKET_DIR,
        other=cluster.other,
        site_config=site.CLIENT_CONFIG,
        curl=PATRONI_CURL,
        rest_url=cluster.rest_url(node.host),
        wal_script=cluster.wal_script,
        goal=origin.GOAL,
    )
    return [
        File(ARCHIVE_GET, archive_get, mode="755"),
        File(TIMELINES, timelines, mode="755"),
        File(CREATE_REPLICA, create_replica, mode="755"),
    ]


@operation("Configure the repositories")
def configure_repository_host(node: Node, secrets: Secrets) -> Commands:
    """Configure the repositories, and start the timers that take backups.

    This fails for a new repository that does not work. The database hosts are configured after this
    host, so they never archive to such a repository.
    """
    cluster = node.cluster
    timers = repositories.backup_timers(cluster)
    keys = key_files(cluster, secrets)
    backup_units = repositories.backup_units(cluster)
    backup = _render(
        "pgbackrest/pgha-backup.j2", node, keep_reserve=KEEP_RESERVE, seals_status=SEALS_STATUS
    )
    config = repository_config(node, secrets)
    tested = replace(private(CONFIG, config), check=f"{TEST_REPOSITORIES} {{}}")
    desired: list[File | Directory] = [
        *(_directory(path) for path in repositories.local_directories(cluster)),
        _directory("/var/log/pgbackrest"),
        File(KEEP_RESERVE, _render("pgbackrest/pgha-keep-reserve.j2", node), mode="755"),
        File(BACKUP, backup, mode="755"),
        File(TEST_REPOSITORIES, _test_script(cluster), mode="755"),
        *keys,
        # The test needs the keys. If it fails, no unit of a new repository is left behind.
        passphrases.switching(tested, secrets),
        *repositories.repeat_files(),
        *backup_units,
        *_server_unit(node),
    ]
    obsolete = [f"{UNITS}/{timer}" for timer in repositories.unscheduled_timers(cluster)]
    current = files.read(desired, [*timers, *_server_names(node)], also=[SERVER_UNIT, *obsolete])
    repositories.require_mounted(cluster, current)
    changed = files.differing(desired, current)
    commands = [*_update_server(node, current, changed)]
    has_obsolete = any(path in current["paths"] for path in obsolete)
    if changed or has_obsolete or not all(files.is_running(current, timer) for timer in timers):
        restart_timers = repositories.restart_timers_command([*keys, *backup_units], timers)
        yield from files.write_and_run(changed, restart_timers)
    elif not commands:
        host.noop("the repositories are configured and the backup timers are running")
    yield from commands


def repository_config(node: Node, secrets: Secrets) -> str:
    """Return the configuration of a host that takes backups; a member also archives with it."""
    # pg1 is this host's own PostgreSQL. A backup copies from the first replica.
    members = sorted(node.cluster.postgres_members, key=lambda member: member != node.host)
    options = repositories.options_by_number(node.cluster, secrets)
    return _render(
        "pgbackrest/repository.conf.j2", node, host=node.host, members=members,
        repositories=options, spool=SPOOL,
    )  # fmt: skip


def key_files(cluster: Cluster, secrets: Secrets) -> list[File]:
    every = cluster.pgbackrest.all_repositories
    return [file for each in every for file in repositories.key_files(each, secrets, each.name)]


@operation("Share the backups among the members")
def configure_sharing(node: Node, secrets: Secrets) -> Commands:
    """Install what replaces a repository host: turns at the jobs, and a claim on the stanza."""
    config = push_configs(node.cluster)[0]
    desired = [*turns.desired_files(node, secrets), *claim.desired_files(node.cluster, config)]
    yield from services.apply(claim.UNIT, desired, [claim.UNIT_FILE], reload="true")


def _test_script(cluster: Cluster) -> str:
    return files.render(
        "pgbackrest/pgha-test-repositories.j2",
        config=CONFIG,
        stanza=cluster.stanza,
        names=[repository.name for repository in repositories.by_number(cluster).values()],
    )


@operation("Create the stanza and the first backup")
def create_stanza(node: Node, has_former_passphrase: bool = False) -> Commands:
    """Create or upgrade the stanza, and take a full backup to each repository without one."""
    cluster = node.cluster
    info = read(PgbackrestInfo, stanza=cluster.stanza)
    hint = f"Run `sudo -u postgres pgbackrest --stanza={cluster.stanza} info` there."
    if info is None:
        refuse_or_skip("could not read the backups", hint)
        return
    if run.options().bootstrap and (cluster.pgbackrest.bucket or has_former_passphrase):
        host.noop("the empty cluster leaves the backups unchanged until the restore")
        return
    if info["errors"]:
        _skip_unreadable(cluster, info, hint)
        return
    if run.options().bootstrap and info["backups"] and not info["stanza"]:
        host.noop("only an additional repository is left: the restore creates the stanza")
        return
    is_upgraded = info["stanza"] and info["version"] != str(cluster.postgresql.version)
    with_backup = {backup["repository"] for backup in info["backups"] if backup["type"] == "full"}
    missing = [
        repository
        for number, repository in repositories.by_number(cluster).items()
        if is_upgraded or number not in with_backup
    ]
    if info["stanza"] and not missing:
        host.noop("every repository has a full backup")
        return
    if not info["stanza"] or is_upgraded:
        claim.refuse_other(cluster)
        # Retry: the primary's archive-push fails until this is done, but may briefly hold the lock.
        command = "stanza-upgrade" if is_upgraded else "stanza-create"
        yield retry(pgbackrest_command(cluster, command), tries=60)
    if cluster.pgbackrest.bucket:
        yield StringCommand(repositories.listing_test(cluster, CONFIG))
    # Unlike a backup, this fails if any database host is down.
    if not cluster.other and all(m.name in run.active_hosts() for m in cluster.postgres_members):
        yield pgbackrest_command(cluster, "check")
    for repository in missing:
        say(f"taking the first full backup to repository {repository.name}")
        service = repositories.service_name(repository)
        try:
            yield from units.run(f"{service}@full.service")
            # A backup that was due before the stanza existed has failed. This one replaces it.
            yield StringCommand(f"systemctl reset-failed '{service}@*.service'")
        except ClusterError as error:  # the other repositories, HAProxy and monitoring can work
            failures.fail_at_the_end(error)
    if cluster.pgbackrest.sealed:
        yield StringCommand(seals.RUN)


def _skip_unreadable(cluster: Cluster, info: Repository, hint: str) -> None:
    """Create nothing while a repository cannot be read: it may hold a stanza with backups.

    The deploy goes on, so that such a repository does not stop an urgent change. But a new one
    would accept no WAL until it has a stanza.
    """
    numbered = repositories.by_number(cluster)
    problem = "; ".join(
        f"could not read repository {numbered[number].name}: {error}"
        for number, error in info["errors"].items()
    )
    failure = f"pgBackRest on {host.name} {problem}"
    if state.is_executing and not info["stanza"]:
        raise ClusterError(failure, f"{hint} Until then, a new repository cannot be used.")
    if state.is_executing and not info["backups"]:
        failures.fail_at_the_end(ClusterError(failure, hint))
    elif state.is_executing:
        say(f"WARNING: {problem}")
    host.noop("skipped, since a repository could not be read")


def pgbackrest_command(cluster: Cluster, arguments: str) -> StringCommand:
    """Return a command that runs pgBackRest on a host that takes backups."""
    return StringCommand(
        f"cd / && runuser -u postgres -- {site.program(cluster)} --log-level-console=warn --stanza",
        QuoteString(cluster.stanza),
        arguments,
    )


def _database_config(
    node: Node, secrets: Secrets, numbers: list[int], spool: str, lock: str = ""
) -> str:
    """Return how PostgreSQL reaches some repositories: directly, if this host has them."""
    own = repositories.options_by_number(node.cluster, secrets) if node.takes_backups else {}
    return _render(DATABASE_CONF, node, numbers=numbers, own=own, spool=spool, lock=lock)


def push_configs(cluster: Cluster) -> list[str]:
    """Return the configuration with which a member archives to each repository."""
    names = [each.name for each in cluster.pgbackrest.all_repositories]
    return [f"{PUSH_CONFIG}-{name}.conf" for name in names] if names[1:] else [CONFIG]


def _archive_command(node: Node, secrets: Secrets) -> list[File | Directory]:
    """Return the archive_command's files: a queue for each repository if there are several."""
    desired: list[File | Directory] = []
    numbered = repositories.by_number(node.cluster)
    if len(numbered) > 1:
        for number, repository in numbered.items():
            # Named after the repository: its number may change while segments are queued.
            spool, lock = f"{SPOOL}/{repository.name}", f"{SOCKET_DIR}/pgbackrest-{repository.name}"
            config = _database_config(node, secrets, [number], spool, lock)
            path = push_configs(node.cluster)[number - 1]
            mode = "600" if node.takes_backups else "640"  # see `private`
            file = File(path, config, "postgres", "postgres", mode)
            if node.takes_backups:
                file = passphrases.switching(file, secrets)
            desired += [_directory(spool), file]
    mark = files.render(
        "pgbackrest/pgha-mark-received.j2",
        bin=re.sub(r"\d+", "$(cat PG_VERSION)", node.platform.postgresql_bin),  # for upgrades
        received=RECEIVED,
    )
    script = files.render(
        "pgbackrest/pgha-pgbackrest-push.j2",
        stanza=node.cluster.stanza,
        site_slot=sites.SLOT if node.cluster.other else "",
        configs=push_configs(node.cluster),
        claim=claim.script(node.cluster),
        controldata=f"{node.platform.postgresql_bin}/pg_controldata",
        socket_dir=SOCKET_DIR,
        mark_received=MARK_RECEIVED,
        received=RECEIVED,
    )
    return [*desired, File(MARK_RECEIVED, mark, mode="755"), File(ARCHIVE_PUSH, script, mode="755")]


def _server_unit(node: Node) -> list[File]:
    if not _server_names(node):
        return []
    return [File(SERVER_UNIT, files.render("pgbackrest/server.service.j2"))]


def _server_names(node: Node) -> list[str]:
    """Return the unit of pgBackRest's server, which only the transport TLS needs."""
    is_needed = node.cluster.pgbackrest.transport == "tls" and node.has_backup_peers
    return [SERVER] if is_needed else []


def _update_server(
    node: Node, current: ComponentState, changed: Sequence[File | Directory]
) -> Commands:
    """Restart pgBackRest's server if its files have changed; remove it if SSH is the transport."""
    if not _server_names(node):
        if SERVER_UNIT in current["paths"]:
            # The unit file is removed last: if this is interrupted, the next run repeats it.
            directory = QuoteString(ServiceIdentity("pgbackrest", node.name).directory)
            yield StringCommand(
                "systemctl disable --now", SERVER, "&& rm -rf", directory,
                "&& rm -f", SERVER_UNIT, "&& systemctl daemon-reload",
            )  # fmt: skip
        return
    paths = (SERVER_UNIT, CONFIG)
    if (
        any(item.path in paths for item in changed)
        or files.is_stale(current, SERVER, paths)
        or not files.is_running(current, SERVER)
    ):
        yield StringCommand(
            f"systemctl daemon-reload && systemctl enable {SERVER} && systemctl restart {SERVER}"
        )


def _render(template: str, node: Node, **values: Any) -> str:
    return files.render(
        template,
        cluster=node.cluster,
        address=node.host.address,
        workers=node.cluster.pgbackrest.workers(node.cores),
        peers=[
            ServiceIdentity("pgbackrest", peer.name)
            for peer in node.cluster.backup_peers(node.host)
        ],
        identity=ServiceIdentity("pgbackrest", node.name),
        ca_file=CA_FILE,
        socket_dir=SOCKET_DIR,
        pgbackrest=site.program(node.cluster),
        claim=claim.script(node.cluster),
        **values,
    )


def _directory(path: str) -> Directory:
    return Directory(path, "postgres", "postgres", "750")
