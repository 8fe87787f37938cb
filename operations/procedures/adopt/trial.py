"""Try what an adoption needs while the old services still run as usual, with their failover.

A failure here needs no undo, and the next run begins again with all checks.
"""

from pyinfra import host, state

from pgha.model.cluster import Node
from pgha.model.postgres import patroni_config
from pgha.operations import Commands, operation, packages, run, ssh_trust, system
from pgha.operations.packages import apt, dnf, footprint, side_effects
from pgha.operations.patroni import parameters

# Their installation could replace the files of an old service, or start one.
SERVICES = ("patroni", "etcd", "haproxy", "keepalived", "pgbouncer")


def preview(node: Node) -> None:
    """Try what needs no installation (ClusterError)."""
    missing = packages.missing_here(node)
    if node.is_postgres:
        packages.refuse_other_pgbackrest(node)
        version = str(node.platform.postgresql_version)
        if not any(version in name for name in missing):  # such a package may bring a library
            _require_start(node)


def try_packages(node: Node) -> None:
    run.barrier("try the packages")
    missing = packages.missing_here(node)
    footprint.note(node=node, names=packages.needed(node), missing=missing)
    packages.install(node=node, names=[name for name in missing if not name.startswith(SERVICES)])
    download(node=node, missing=missing)
    if node.is_postgres:
        packages.require_same_pgbackrest(node=node)
        test_parameters(node=node)
    run.barrier("system")
    system.deploy(node)
    run.barrier("ssh_trust")
    if node.has_backup_peers:
        ssh_trust.deploy(node)


@operation("Download the packages of the services")
def download(node: Node, missing: list[str]) -> Commands:
    names = [name for name in missing if name.startswith(SERVICES)]
    if not (names and state.is_executing):
        host.noop("nothing to download")
        return
    tool = apt if node.platform.is_debian else dnf
    # If other packages were missing, their installation has added the repositories.
    if names == missing:
        yield from tool.add_repositories(node)
    packages.refuse_unavailable(node, names)
    side_effects.check(node, names)
    yield tool.download(names, packages.OR_HINT)


@operation("Test PostgreSQL's parameters")
def test_parameters(node: Node) -> None:
    if state.is_executing:
        _require_start(node)
    host.noop("PostgreSQL starts with these parameters")


def _require_start(node: Node) -> None:
    """Start a temporary server without TLS and its rules, since there is no certificate yet."""
    values = {**patroni_config.parameters(node.cluster), "ssl": "off"}
    parameters.require_start(node, node.name, values, has_rules=False)
