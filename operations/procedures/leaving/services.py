"""Stop the cluster's services on a host, and delete their data and files."""

from collections.abc import Collection, Sequence

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.host import DataDirectory
from pgha.model.cluster import Node
from pgha.operations import Commands, operation, system
from pgha.operations.monitoring.exporters import drop_in
from pgha.operations.monitoring.server import ALERTMANAGER_CONFIG
from pgha.operations.patroni import wal_directory
from pgha.operations.patroni.members import UNIT as PATRONI
from pgha.operations.patroni.members import stop_command
from pgha.operations.pgbackrest import clones
from pgha.operations.procedures.leaving import traces
from pgha.operations.procedures.leaving.traces import PARTS
from pgha.operations.procedures.restore.tables import LOAD_UNIT
from pgha.operations.procedures.restore.tables import UNIT as DUMP_UNIT
from pgha.operations.util import files
from pgha.operations.util.errors import readable
from pgha.operations.util.reading import read

# Empties a directory, which may be a mount point. A tablespace has a directory of its own for each
# server, so that is all that this deletes there.
EMPTY = (
    'cd "$0" && rm -rf pg_tblspc/*/PG_"$(cat PG_VERSION 2>/dev/null)"_*'
    " && find . -xdev -mindepth 1 -delete"
)
# What restores, major upgrades and Patroni put beside the data directory.
BESIDE_DATA = (
    ".before-*Z", ".restore", ".restored", ".upgrade-old", ".upgrade-new", ".discarded-*", ".failed"
)  # fmt: skip


@operation("Stop {what}")
def stop(node: Node, parts: Sequence[str], what: str = "the services") -> Commands:  # noqa: ARG001
    """Stop and disable the units of some parts, so that a reboot does not start them either."""
    commands = [command for part in PARTS if part in parts for command in stop_part(node, part)]
    if not commands:
        host.noop("already stopped")
    yield from commands


def stop_part(node: Node, part: str) -> Commands:
    """Yield the commands that stop the units of one part."""
    names = traces.units(traces.find(node, [part]))
    patterns = [name.replace("@.", "@*.") for name in names if "@." in name]
    patterns += [f"{DUMP_UNIT}*", f"{LOAD_UNIT}*"] if part == "pgbackrest" and names else []
    single = [name for name in names if "@." not in name]
    states = files.read([], single)["units"] if single else {}
    if states.pop(PATRONI, {"load": "not-found"})["load"] != "not-found":
        # Patroni's unit leaves other processes running, such as those that push WAL.
        kill = f"&& {{ systemctl kill -s KILL {PATRONI} 2>/dev/null || true; }}"
        yield StringCommand(stop_command(node), kill)
    if running := [
        name
        for name, unit in states.items()
        if unit["active"] not in ("inactive", "failed") or unit["enabled"] == "enabled"
    ]:
        yield StringCommand("systemctl disable --now", *map(QuoteString, running))
    if patterns:
        yield StringCommand("systemctl stop", *map(QuoteString, patterns))


def data_directories(node: Node, parts: Collection[str]) -> list[str]:
    """Return the directories of some parts on this host that hold data of this cluster.

    A directory is the cluster's only if a file of this project names it. These files are removed
    after the data, so an interrupted run finds the rest.
    """
    cluster, platform, present = node.cluster, node.platform, traces.find(node, parts)
    patterns = []
    if platform.patroni_config in present:
        path = cluster.postgresql.data_dir
        data = read(DataDirectory, fresh=True, path=path, patroni_config=platform.patroni_config)
        if readable(data, path)["managed"]:
            patterns += [path, *(f"{path}{suffix}" for suffix in BESIDE_DATA)]
            if wal_dir := cluster.postgresql.wal_dir:
                patterns.append(f"{wal_dir}/{wal_directory.PREFIX}*")
    # Preflight has checked that this file names the cluster's own etcd directory.
    if platform.etcd_environment in present:
        patterns.append(f"{cluster.etcd.data_dir}/member")
    if any("/pgha-check@" in path for path in present):
        copies = ("data", "data.new", "tablespaces", "dumps")
        patterns += [f"{cluster.pgbackrest.restore_test_path}/{name}" for name in copies]
    return traces.matching(patterns) if patterns else []


@operation("Delete the data")
def delete_data(node: Node, parts: Sequence[str]) -> Commands:
    """Delete the data of some parts, whose services are stopped."""
    directories = data_directories(node, parts)
    if not directories:
        host.noop("there is no data")
    for path in directories:
        yield StringCommand(
            f"{AS_OWNER}as_owner sh -c", QuoteString(EMPTY), QuoteString(f"{path}/"),
            "&& { as_owner rmdir", QuoteString(path), "2>/dev/null || true; }",
        )  # fmt: skip


@operation("Remove the files of the services")
def remove_files(node: Node, parts: Sequence[str]) -> Commands:
    """Remove the configuration, scripts, units and keys of some parts."""
    paths = traces.find(node, parts)
    if not paths:
        host.noop("there are none")
        return
    if drop_in(node.platform.alertmanager) in paths:
        paths.insert(0, ALERTMANAGER_CONFIG)  # it is the user's text, without a header
    if clones.HOME in paths:
        yield clones.REMOVE_READERS
    # First, because the next run would not find these units once their files are gone.
    if names := [QuoteString(name.replace("@.", "@*.")) for name in traces.units(paths)]:
        yield StringCommand("systemctl reset-failed", *names, "2>/dev/null || true")
    drop_ins = sorted({path.rpartition("/")[0] for path in paths if ".service.d/" in path})
    reload = ["&& systemctl restart systemd-journald"] if system.JOURNALD in paths else []
    yield StringCommand(
        remove_command(paths), "&&", rmdir_command(drop_ins), "&& systemctl daemon-reload", *reload
    )


def remove_command(paths: Sequence[str]) -> StringCommand:
    """Return a command that removes files and directories."""
    return StringCommand(
        f"{AS_OWNER}for path in", *map(QuoteString, paths),
        '; do as_owner rm -rf "$path" || exit 1; done',
    )  # fmt: skip


def rmdir_command(paths: Sequence[str]) -> StringCommand:
    """Return a command that removes those directories that are empty, in this order."""
    return StringCommand(
        f"{AS_OWNER}for path in", *map(QuoteString, paths),
        '; do as_owner rmdir "$path" 2>/dev/null || true; done',
    )  # fmt: skip
