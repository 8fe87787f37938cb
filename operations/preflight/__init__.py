"""Refuse an unsafe run before it changes any host."""

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from pyinfra import host, logger, state
from pyinfra.api.exceptions import ConnectError

from facts.files import KnownFilesAndUnits
from facts.host import HostIdentity
from facts.patroni import PatroniStatus
from facts.tls import TrustedCertificates
from facts.together import Request
from operations import packages, record, run
from operations.etcd import auth
from operations.pgbackrest import repositories
from operations.postgresql import databases
from operations.preflight import (
    announcement,
    changes,
    data,
    environment,
    lock,
    other_software,
    reads,
    releases,
    site,
)
from operations.secrets import (
    SECRETS_LOST,
    load_secrets,
    require_secrets,
    secrets_are_new,
    secrets_to_deploy,
)
from operations.util import files
from operations.util.errors import report_errors
from operations.util.reading import read, read_together
from pgha import safety
from pgha.cluster import SSH_PORT, Node
from pgha.deploy.record import Record
from pgha.errors import ClusterError
from pgha.hosts import Host
from pgha.secrets import Secrets, ca_rotation
from pgha.systems import platforms, versions
from pgha.systems.platforms import Support
from pgha.tls import CA_FILE, require_same_time, utc_now

# systemd-logind treats users with a higher uid as people.
LAST_SYSTEM_UID = 999

_nodes: dict[str, Node] = {}


@report_errors()
def node() -> Node:
    """Return this host as a node of the cluster, or refuse to go on if it cannot be one."""
    site.refuse_script(_node())
    return _node()


def _node() -> Node:
    if host.name not in _nodes:
        _nodes[host.name] = identify(run.cluster().host(host.name))
    return _nodes[host.name]


def identify(this_host: Host) -> Node:
    """Return a host as a node, also one that the cluster no longer has (ClusterError)."""
    cluster = run.cluster()
    name, address = this_host.name, this_host.address
    info = read(HostIdentity, on=name, _sudo=False)
    if info is None:
        raise ClusterError(f"{name} did not answer", "Connect to it with ssh as this user.")
    if info["sudo"] == "missing":
        raise ClusterError(
            f"{name} does not have sudo", "Install the package sudo there. Root needs it, too."
        )
    if not (info["sudo"] or state.config.SUDO_PASSWORD):
        raise ClusterError(
            f"{name}: no sudo without a password",
            "Allow it (NOPASSWD) for the user that deploys, or add --same-sudo-password.",
        )
    try:
        platform = platforms.of(info["os_release"], cluster.postgresql.version)
    except platforms.UnsupportedPlatform as system:
        raise ClusterError(
            f"{name} runs {system}, which is not supported",
            "Use a release that docs/platforms.md lists, such as Debian 13.",
        ) from None
    if info["addresses"] and address not in info["addresses"]:
        raise ClusterError(
            f"{address} is not an address of {name}, which has {', '.join(info['addresses'])}",
            "Correct the address in the inventory. The other hosts connect to it.",
        )
    return Node(
        replace(cluster, has_pgbouncer_exporter=platform.system.has_pgbouncer_exporter),
        this_host,
        platform,
        cores=info["cores"],
        clock_ahead=info["clock"] - time.time(),
        in_container=bool(info["container"]),
        # A container uses the clock of its machine.
        keeps_time=bool(info["container"]) or info["keeps_time"],
        has_ordinary_postgres=info["postgres_uid"] > LAST_SYSTEM_UID,
        ssh_port=info["ssh_port"] or SSH_PORT,
    )


@report_errors()
def node_or_none() -> Node | None:
    """Return this host as a node. If it cannot be one, continue with the other hosts."""
    try:
        return _node()
    except ClusterError as error:
        if run.active_hosts() == [host.name]:  # without any host, pyinfra prints nothing
            raise
        logger.error(f"{host.print_prefix}{error}")
        run.drop_host(error.problem, error.hint)
        return None


@report_errors()
def check() -> tuple[Node, list[Secrets]]:
    """Return this host and the secrets to deploy, or refuse a deploy that could do harm.

    See `secrets_to_deploy`: there are several only if the run replaces the CA.
    """
    checked, options = _node(), run.options()
    if options.phases != "certificates":
        releases.refuse_mixed(checked)
    if options.rotates or options.renew:
        require_secrets("there is nothing to rotate")
    if secrets_are_new():
        _refuse_new_secrets(checked)
    lock.take()
    steps = secrets_to_deploy()
    # This compares the current ones: new passwords would make an old secrets file look new.
    checked = _check_host(checked, load_secrets())
    if options.rotates:
        _refuse_missing_members(checked)
    if checked.is_postgres and run.includes_phase("patroni"):
        auth.refuse_missing_user(checked, steps[0])
    if checked.uses_pgbackrest:
        changes.refuse_partial_transport(checked)
    # This host would reject certificates of an expired CA, or from the future.
    require_same_time(checked.name, checked.clock_ahead)
    ca_rotation.check(steps[0].ca, utc_now())
    repositories.require_keys(checked.cluster, steps[0])
    announcement.announce(checked)
    return checked, steps


@report_errors()
def check_running(purpose: str) -> tuple[Node, Secrets]:
    """Return this host and the secrets for a script that changes a running cluster.

    It refuses to run if another run changes the cluster, or if these secrets or this checkout are
    outdated.

    + purpose: what needs the secrets, as in "switchover needs Patroni's password"
    """
    checked, secrets = _node(), require_secrets(purpose)
    site.refuse_script(checked)
    lock.take()
    (applied,) = _read(checked, [changes.request(checked)])
    changes.refuse(checked, secrets, applied)
    record.remember(checked.name, applied)
    return changes.add_hardware(checked, applied), secrets


def _check_host(node: Node, secrets: Secrets) -> Node:
    """Compare this host with the settings. This reads it once, in a single command.

    Returns the host with the hardware that PostgreSQL's parameters follow.
    """
    known_files: Request = KnownFilesAndUnits, {"show": bool(state.config.DIFF)}
    requests = [
        changes.request(node), environment.request(node), other_software.request(node), known_files
    ]  # fmt: skip
    if node.is_postgres:
        requests.append(data.request(node))
    began = time.monotonic()
    applied, setup, others, current, *results = _read(node, requests, reads.of_a_deploy(node))
    has_data = node.is_postgres and not data.is_upgrading(node, results[0])
    node = changes.add_hardware(node, applied)
    _refuse_old_system(node, applied)
    changes.refuse(node, secrets, applied)
    if run.includes_phase("pgbackrest"):
        changes.refuse_partial_repositories(node, applied)
    if run.options().phases != "certificates":  # nothing on a host may prevent their renewal
        environment.refuse(node, setup)
        other_software.refuse(node, others)
    record.remember(node.name, applied)
    if has_data and run.options().phases != "certificates":
        site.refuse_deploy(node, secrets, results[0]["data"] == "cluster")
    if has_data:
        data.refuse(node, results[0], applied)
        databases.refuse_unsafe(node, secrets)
    files.remember(applied.read_names, current, began)
    return node


def _read(node: Node, requests: list[Request], optional: Sequence[Request] = ()) -> list[Any]:
    """Return several facts of this host, read in one command.

    + optional: facts that may be None, which means that they could not be read
    """
    results = read_together([*requests, *optional])
    if results is None or None in results[: len(requests)]:
        raise ClusterError(
            f"could not read the state of {node.name}", "Connect with ssh as this user."
        )
    return results


def _refuse_old_system(node: Node, applied: Record) -> None:
    """Refuse (ClusterError) a release or a program that a cluster does not work with.

    An existing cluster continues on a release that is no longer supported.
    """
    system = node.platform.system
    if system.support is Support.REFUSED and not applied.version:
        raise ClusterError(
            f"{node.name} runs {system.name}, which is not supported"
            + (f": {system.note}" if system.note else ""),
            "Use a release that docs/platforms.md lists, such as Debian 13.",
        )
    versions.refuse_old(node.name, node.platform, packages.versions(node, node.name))


def _refuse_missing_members(node: Node) -> None:
    """Refuse to replace secrets while a member would miss the new ones (ClusterError).

    Passwords can be rotated without a host that `--exclude` names. A new CA needs all hosts.
    """
    has_new_ca, active = run.options().ca is not None, run.active_hosts()
    if has_new_ca:
        run.require_all_hosts()
    members = [member for member in node.cluster.postgres_members if member.name in active]
    if not run.first_of(members or node.cluster.hosts):
        return
    status = read(PatroniStatus, urls=node.cluster.rest_urls) if members else None
    action = "rotate the CA" if has_new_ca else "rotate passwords"
    safety.require_healthy(status or [], action, None if has_new_ca else active)


def _refuse_new_secrets(node: Node) -> None:
    """Refuse to create secrets if any host, also outside this run, has a CA file already.

    New secrets contain a new CA and new passwords, which would lock the existing cluster out.
    Unreachable hosts are ignored.
    """
    names = [node.name]
    if run.first_of(node.cluster.hosts):
        active = run.active_hosts()
        names += [member.name for member in node.cluster.hosts if member.name not in active]
    for name in names:
        try:
            trusted = read(TrustedCertificates, on=name)
        except ConnectError:
            continue
        if trusted is None:
            raise ClusterError(f"could not read {CA_FILE} on {name}", "Connect with ssh.")
        if trusted:
            changes.require_cluster(node, name)
            raise ClusterError(
                f"{name} belongs to a cluster (it has {CA_FILE}), but there is no secrets file",
                f"Restore the secrets file. {SECRETS_LOST} A new cluster needs hosts of its own,"
                " also for backups, or newly installed ones.",
            )
