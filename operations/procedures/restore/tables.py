"""Restore tables to a point in time from a temporary copy."""

import re
from dataclasses import dataclass, replace

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.postgresql import MissingDirectories
from pgha.facts.services import LastRun
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.postgres import session
from pgha.model.procedures.restore.pitr import segments_to
from pgha.model.procedures.restore.targets import TARGET_HINT, Target, parse_target
from pgha.model.procedures.upgrade.major import at_version
from pgha.model.secrets import Secrets
from pgha.model.tasks import option
from pgha.model.text import fields
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest.repositories import KEEP_RESERVE
from pgha.operations.pgbackrest.restore_test import RESTORE_TEST
from pgha.operations.procedures.restore import passphrases
from pgha.operations.procedures.restore.plan import stamp
from pgha.operations.procedures.restore.source import (
    BackupSource,
    abandoned,
    choose_path,
    ignored,
    read_repository,
    selected_repository,
)
from pgha.operations.util import units
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say

UNIT, LOAD_UNIT = "pgha-restore-table", "pgha-load-tables"
HINT = 'The lines above say why. See "Restore a table" in docs/restore.md, then run this again.'
# A named pipe, so that the password is never on a disk.
PIPE = f"/run/{LOAD_UNIT}.password"
READ_PIPE = 'IFS= read -r PGPASSWORD <"$0" && export PGPASSWORD && exec "$@"'
# Names that need no quotes, neither in SQL nor in a shell.
TABLE = re.compile(r"[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)?")


@dataclass(frozen=True)
class Recovery:
    """How a temporary copy reaches its target.

    + settings: lines of postgresql.conf that end the recovery at the target
    + backups: labels, in the order in which they are tried
    + size: of the largest backup's database, in bytes
    + notes: what the copy does not include
    + earlier: for a target before a major upgrade, the version and the number of that database
    + variables: the environment that selects the repository
    + segments: the estimated number of WAL segments to replay
    """

    settings: str
    backups: tuple[str, ...]
    size: int
    notes: tuple[str, ...] = ()
    earlier: tuple[int, int] | None = None
    variables: tuple[str, ...] = ()
    segments: int = 0


@dataclass(frozen=True)
class TableRestore:
    """What to restore, and where the result goes.

    + tables: with or without their schema; empty for the whole database
    + schema: the new schema of the live database that the tables are loaded into
    + file: the dump, on the host that restores the copy
    """

    target: str
    database: str
    tables: tuple[str, ...]
    recovery: Recovery
    schema: str
    file: str
    load: bool


def recovery_to(source: BackupSource, target: Target) -> Recovery:
    """Return the recovery to a target; raises ClusterError if no backup leads there."""
    source = passphrases.for_target(source, target)
    backups, archive = read_repository(source, target)
    path, notes = choose_path(source, target, backups, archive)
    number, version = backups["database"], backups["version"]
    if number < len(backups["systems"]):
        # Later passphrases do not know this database, so pgBackRest would fail to search them.
        source = replace(source, later=())
    # The repository of a former passphrase has not recorded the upgrades since then.
    is_upgraded = source.is_former and version != run.cluster().postgresql.version
    # A named timeline needs its history file, which a young repository may lack.
    is_current = all(backup.timeline == path.timeline for backup in path.backups)
    timeline = "current" if is_current else path.timeline
    return Recovery(
        settings=f"recovery_target_timeline = '{timeline}'\nrecovery_target_action = promote\n"
        f"recovery_target_inclusive = {target.inclusive}\n{target.recovery_setting}",
        backups=tuple(backup.label for backup in path.backups),
        size=max(backup.size for backup in path.backups),
        notes=(*notes, *abandoned(target, path, archive), *ignored(archive)),
        earlier=(version, number) if is_upgraded or number < len(backups["systems"]) else None,
        variables=tuple(source.variables),
        segments=segments_to(target, path.backups[0], backups["backups"], archive, backups["now"]),
    )


def suffix() -> str:
    """Return the current time for the name of a new schema, database or dump."""
    return stamp().lower().rstrip("z").replace("t", "_")


@report_errors()
def request_of_run(cluster: Cluster) -> TableRestore:
    """Return what the options of this run select, or refuse what cannot be restored."""
    options = run.options()
    database = options.database or cluster.app.database
    tables = tuple(name.strip() for name in options.tables.split(",")) if options.tables else ()
    load = options.load is not None
    if not options.target:
        raise ClusterError("no recovery target", TARGET_HINT)
    _require_names(tables)
    if load:
        _require_loadable(cluster, database, tables)
    now, stem = suffix(), re.sub(r"[^A-Za-z0-9_-]", "_", database)
    return TableRestore(
        target=options.target,
        database=database,
        tables=tables,
        recovery=recovery_to(selected_repository(cluster), parse_target(options.target)),
        schema=f"restored_{now}",
        file=f"{cluster.pgbackrest.restore_test_path}/dumps/{stem}-{now}.dump",
        load=load,
    )


def _require_names(tables: tuple[str, ...]) -> None:
    for name in tables:
        if not TABLE.fullmatch(name):
            raise ClusterError(
                f"cannot restore a table named {name!r}",
                "Use names such as tables=public.orders,items. For names with capitals or special"
                " characters, use `pgha restore-table --put-back`, or dump the whole database.",
            )


def _require_loadable(cluster: Cluster, database: str, tables: tuple[str, ...]) -> None:
    if not tables:
        raise ClusterError(
            "cannot load a whole database beside the live one",
            f"Name tables, or leave {option('load')} out. `pgha restore-table --load` can load it.",
        )
    owner = cluster.databases[database].owner if database in cluster.databases else None
    if owner not in cluster.password_roles:
        raise ClusterError(
            f"cannot load tables into {database}: postgresql_databases has no database of that"
            " name whose owner has a password in the secrets",
            f"Leave {option('load')} out for a dump. `pgha restore-table` with --put-back, or with"
            " --load and no table, needs no password.",
        )


@operation("Dump the tables")
def dump(node: Node, request: TableRestore) -> Commands:
    """Restore a temporary copy of the cluster, recover it to the target, and dump the tables."""
    if request.load:
        say(f"code in the tables will run as the owner of {request.database}")
    say(f"this may take long; `systemctl status {UNIT}` on {host.name} shows if it runs")
    arguments = [
        request.file, session.dbname(request.database), request.schema, " ".join(request.tables),
        request.recovery.settings, str(request.recovery.size), *request.recovery.backups,
    ]  # fmt: skip
    last = read(LastRun, fresh=True, unit=UNIT)
    if state.is_executing and last and last["running"]:
        raise ClusterError(
            f"another restore of tables is running on {host.name}",
            f"Wait until it ends: see `systemctl status {UNIT}` there. Its dump will be"
            f" in {request.file.rpartition('/')[0]}.",
        )
    start = StringCommand(
        f"systemctl reset-failed {UNIT} 2>/dev/null; systemd-run --quiet --no-block --unit", UNIT,
        "--uid postgres --gid postgres --nice 19", *_earlier_programs(node, request),
        *(QuoteString(f"--setenv={each}") for each in request.recovery.variables),
        f"--property ExecStopPost='{RESTORE_TEST} clean'", KEEP_RESERVE,
        QuoteString(node.cluster.pgbackrest.restore_test_path), RESTORE_TEST, "dump",
        *map(QuoteString, arguments),
    )  # fmt: skip
    yield from units.run(UNIT, start, HINT)


def _earlier_programs(node: Node, request: TableRestore) -> list[str]:
    if request.recovery.earlier is None:
        return []
    version, number = request.recovery.earlier
    programs = at_version(node, version).platform.postgresql_bin
    if state.is_executing and read(MissingDirectories, paths=[programs]):
        raise ClusterError(
            f"this backup needs PostgreSQL {version}, which {host.name} does not have",
            "Install its server there, and the extensions that the database had.",
        )
    return [f"--setenv PGHA_BIN={programs} --setenv PGHA_ARCHIVE={version}-{number}"]


@operation("Load the tables")
def load(node: Node, secrets: Secrets, request: TableRestore) -> Commands:
    """Load all dumped tables into a new schema of the live database, or none of them."""
    cluster = node.cluster
    owner = cluster.databases[request.database].owner
    hosts = ",".join(member.address for member in cluster.postgres_members)
    ports = ",".join(str(cluster.postgresql.port) for _ in cluster.postgres_members)
    connection = (
        f"host={hosts} port={ports} target_session_attrs=read-write dbname={request.database}"
        f" user={owner} {cluster.server_verification}"
    )
    start = StringCommand(
        f"systemctl reset-failed {LOAD_UNIT} 2>/dev/null; rm -f {PIPE}"
        f" && mkfifo -m 600 {PIPE} && chown postgres {PIPE}"
        f" && systemd-run --quiet --no-block --unit {LOAD_UNIT} --uid postgres --gid postgres",
        QuoteString(f"--setenv=PGOPTIONS={session.options(cluster.postgresql.version, 'limits')}"),
        "sh -c", QuoteString(READ_PIPE), PIPE,
        f"{node.platform.postgresql_bin}/pg_restore", "--single-transaction --exit-on-error",
        "--no-owner --no-privileges -d", QuoteString(connection), QuoteString(request.file),
        f"""&& timeout 60 sh -c 'cat >"$0"' {PIPE} && rm -f {PIPE}""",
        _stdin=f"{secrets.role(owner)}\n",
    )  # fmt: skip
    yield from units.run(LOAD_UNIT, start, HINT)


@operation("Print the result")
def print_result(request: TableRestore) -> None:
    if state.is_executing:
        rows = [("dump", f"{request.file} on {host.name}")]
        if request.load:
            rows.insert(0, ("loaded into", f"schema {request.schema} of {request.database}"))
        tables = ", ".join(request.tables) or "all tables"
        lines = ["", f"Restore of {tables} in {request.database} to {request.target} is done"]
        rows += [("note", note) for note in request.recovery.notes]
        lines += [*fields(rows), "  Nothing of this is removed automatically."]
        run.report("\n".join(lines))
    host.noop("this only prints the result")
