"""Take over a PostgreSQL that runs already, and give it back. A script on each host does the steps.

The script is written before anything changes, with all that it needs to know of the old services.
So it still works when they can no longer be read.
"""

import re
import shlex
from dataclasses import dataclass

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.old_host import PatroniVersion
from pgha.facts.pgbackrest import PgbackrestInfo
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.adopt import DIRECTORY, NOT_ADOPTED, SCRIPT, OldHost
from pgha.model.procedures.adopt.difference import replaced_units
from pgha.model.secrets import Secrets
from pgha.model.sql import literal
from pgha.model.systems.versions import numbers
from pgha.model.tasks import command
from pgha.operations import Commands, haproxy, keepalived, operation, packages, pgbouncer, run
from pgha.operations.firewall import firewalld, nftables
from pgha.operations.patroni import members
from pgha.operations.pgbackrest import hosts, repositories
from pgha.operations.util import files, units
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read

PROXY_FILES = {
    "haproxy": haproxy.CONFIG, "pgbouncer": pgbouncer.CONFIG, "keepalived": keepalived.CONFIG
}  # fmt: skip
# In the data directory. Patroni would load the old cluster's configuration from the last one.
CONFIGURATION = (
    "postgresql.conf", "postgresql.base.conf", "postgresql.auto.conf", "pg_hba.conf",
    "pg_ident.conf", "postgresql.conf.backup", "postgresql.base.conf.backup", "pg_hba.conf.backup",
    "pg_ident.conf.backup", "patroni.dynamic.json",
)  # fmt: skip


@dataclass(frozen=True)
class Adoption:
    """A host in an adoption.

    + role: primary or replica with the old data; new for another database host; else none
    + has_begun: something has changed, so `old` no longer describes the old services
    + is_complete: on all hosts; only a deploy may be missing
    """

    role: str
    old: OldHost
    has_begun: bool
    is_complete: bool = False


def replaced_files(node: Node, old: OldHost) -> tuple[list[str], list[str]]:
    """Return what an adoption removes on a host, and what the cluster overwrites later."""
    platform, names = node.platform, _units(node)
    removed = [f"/etc/systemd/system/{name}.service{end}" for name in names for end in ("", ".d")]
    if node.is_etcd:
        removed += [platform.etcd_environment, f"{platform.etcd_environment}-start"]
        removed += ["/usr/local/bin/etcdctl"]
    if node.is_postgres:
        removed += [platform.patroni_config, *old["from_pip"]]
        removed += ["/usr/local/bin/patroni", "/usr/local/bin/patronictl", *members.links(node)]
    overwritten = [path for name, path in PROXY_FILES.items() if name in names]
    if node.uses_pgbackrest:
        removed += [hosts.CONFIG, hosts.CONFIG_DIRECTORY]
        overwritten += [f"{platform.postgres_home}/.ssh/authorized_keys"]
    return removed, overwritten


def _units(node: Node) -> list[str]:
    return [*(["patroni"] if node.is_postgres else []), *replaced_units(node.cluster, node.name)]


def install_script(node: Node, adoption: Adoption) -> None:
    """Write the script, unless an adoption has begun with the one that is there."""
    if not (adoption.has_begun and "run" in adoption.old["flags"]):
        write_script(role=adoption.role, content=script(node, adoption))


@operation("Write the script of the adoption")
def write_script(role: str, content: str) -> Commands:
    """Replace what an adoption that was undone has left."""
    yield from files.write([Directory(DIRECTORY, mode="700")])
    yield StringCommand(f"find {DIRECTORY} -mindepth 1 ! -path {NOT_ADOPTED} -delete")
    yield from files.write(
        [
            File(NOT_ADOPTED, "pgha adopt has not finished here.\n"),
            File(f"{DIRECTORY}/role.{role}", "\n"),
            File(SCRIPT, content, mode="700"),
        ]
    )


def script(node: Node, adoption: Adoption) -> str:
    cluster, old = node.cluster, adoption.old
    data, has_data = cluster.postgresql.data_dir, adoption.role in ("primary", "replica")
    # Without its file in /etc/postgresql, Debian's tools no longer start or drop this server.
    config_file = old["server"]["running"]["config_file"] if old["server"] and has_data else ""
    configuration = [*(f"{data}/{name}" for name in CONFIGURATION), config_file]
    removed, overwritten = replaced_files(node, old)
    slots = [re.sub(r"\W", "_", member.name.lower()) for member in cluster.postgres_members]
    return files.render(
        "adopt/run.j2",
        as_owner=AS_OWNER,
        directory=DIRECTORY,
        not_adopted=NOT_ADOPTED,
        role=adoption.role,
        data=data,
        bin=node.platform.postgresql_bin,
        port=cluster.postgresql.port,
        socket=shlex.quote(old["socket"]),
        old_unit=shlex.quote(old["unit"].removesuffix(".service") if has_data else ""),
        patronictl=shlex.join(old["patronictl"] if has_data else ()),
        config_file=shlex.quote(config_file),
        units=_units(node),
        removed=removed,
        overwritten=overwritten,
        configuration=[*dict.fromkeys(filter(None, configuration))],
        slots=", ".join(map(literal, slots)),
        etcd_data=cluster.etcd.data_dir if node.is_etcd else "",
        policy=firewalld.POLICY,
        firewall=nftables.SCRIPT,
    )


@operation("{title}")
def step(title: str, argument: str) -> Commands:  # noqa: ARG001  # the name of the operation
    """Run a step of templates/adopt/run.j2."""
    yield StringCommand(SCRIPT, argument)


@operation("Compare Patroni with its package")
def require_packaged_patroni(node: Node) -> None:
    """The configuration follows the version of the package, and upgrades change only that."""
    running = read(PatroniVersion) if state.is_executing else ""
    packaged = packages.versions(node, node.name).get("patroni", "")
    if state.is_executing and numbers(running.removeprefix("patroni ")) != numbers(packaged):
        raise ClusterError(
            f"the package of Patroni on {node.name} is {packaged}, but it prints: {running}",
            f"Uninstall the modules of pip that hide its own, and run `{command('adopt')}` again.",
        )
    host.noop("the packaged Patroni starts")


@operation("Restart PostgreSQL under Patroni")
def restart(node: Node, secrets: Secrets) -> Commands:
    """Stop the old service and start Patroni, in one command. Its files are ready before."""
    # The next deploy adds the gate's service.
    desired = members.desired_files(node, secrets, has_service=False)
    yield from files.write(files.differing(desired, files.read(desired)))
    yield StringCommand(SCRIPT, "take-over")


@operation("Take a backup if there are older ones")
def renew_backup(node: Node) -> Commands:
    """Backups from before an undo lack the WAL since then, so no replica could start from them."""
    info = read(PgbackrestInfo, stanza=node.cluster.stanza)
    if not (info and info["backups"]):
        host.noop("the deploy takes the first backup")
        return
    for repository in repositories.by_number(node.cluster).values():
        yield from units.run(f"{repositories.service_name(repository)}@full.service")


@operation("Print the result")
def report_undo() -> None:
    if state.is_executing:
        run.report(
            f"\nThe old service runs on {host.name} again. Take a backup with your old tools: their"
            " archive lacks the WAL\nof the time in between. The cluster's packages, certificates"
            " and backups are still on the hosts."
        )
    host.noop("this only prints the result")
