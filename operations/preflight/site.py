"""Refuse what would separate two sites, or needs the one that accepts writes."""

from collections.abc import Iterable

from pgha.agents.site_guard.protocol import Site
from pgha.facts.network import ConnectionErrors
from pgha.facts.patroni import PatroniConfig
from pgha.facts.sites import BothSites
from pgha.model import sites
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, select_passwords
from pgha.model.sites import site_report
from pgha.model.tasks import command
from pgha.operations import run
from pgha.operations.patroni.site import refuse_old_patroni
from pgha.operations.util.reading import read


def refuse_deploy(node: Node, secrets: Secrets, has_data: bool) -> None:
    """Raise ClusterError unless this database host can be deployed with these sites."""
    cluster, general = node.cluster, node.cluster.general
    own = _own(node) if has_data else Site()
    if not cluster.other:
        if own.follows:
            raise ClusterError(
                f"{general.name} follows another site, but the settings name none",
                'Set it again. See "Remove a site" in docs/sites.md.',
            )
        return
    refuse_old_patroni(node)
    first = cluster.other.general.name
    if general.standby_of and (names := sites.differences(cluster)):
        raise ClusterError(
            f"{names[0]} differs from that of {first}, but both sites have the same database",
            f"Copy it from {general.standby_of}/group_data/all.py.",
        )
    if general.standby_of and own.is_set_to_write and not own.settings:
        raise ClusterError(
            f"{general.name} has a database of its own, so it cannot follow {first}",
            "A second site needs empty hosts. `pgha destroy` deletes this cluster.",
        )
    is_partial = run.options().phases or not all(map(run.includes_host, cluster.postgres_members))
    if own.config and not own.settings and is_partial:
        raise ClusterError(
            "cannot add the other site in a run that leaves out phases or database hosts",
            "Deploy all of them. PostgreSQL would not start without the other site's CA.",
        )
    if general.standby_of and not has_data and run.first_of(cluster.postgres_members):
        _require_access(node)
    _refuse_rotation(node, own, secrets)


def _own(node: Node) -> Site:
    config = read(PatroniConfig, node.name, url=node.cluster.rest_url(node.host))
    return Site(config or {})


def _require_access(node: Node) -> None:
    """Refuse an empty site that cannot reach the one to copy. Members may be down there."""
    cluster, other = node.cluster, node.cluster.other
    if not other or any(
        read(PatroniConfig, on=m.name, url=cluster.rest_url(m))
        for m in cluster.postgres_members
        if m.name in run.active_hosts()
    ):
        return  # this is only a new member
    for port, hosts in (
        (other.postgresql.port, other.postgres_members),
        (other.patroni.rest_port, other.postgres_members),
        (other.site_backup_port, other.backup_hosts),
    ):
        targets = [f"{each.address}:{port}" for each in hosts]
        errors = read(ConnectionErrors, targets=targets, seconds=3) or {}
        if len(errors) == len(targets):
            raise ClusterError(
                f"{node.name} could not connect to port {port} of {other.general.name}:"
                f" {errors[targets[0]]}",
                f"Deploy {cluster.general.standby_of} first, which opens its firewall. If that is"
                f" done, another firewall blocks it. {sites.SETUP_HINT}",
            )


def _refuse_rotation(node: Node, own: Site, secrets: Secrets) -> None:
    cluster, options = node.cluster, run.options()
    shared = {*sites.SHARED_PASSWORDS, *cluster.password_roles}
    rotated = select_passwords(options.rotate, cluster.password_roles) if options.rotate else ()
    if shared & {*rotated} and (cluster.general.standby_of or own.follows):
        raise ClusterError(
            f"cannot rotate the database's passwords at {cluster.general.name}",
            'Only the first site can, while it accepts writes. See "Change settings and secrets"'
            " in docs/sites.md.",
        )
    found = read(BothSites) if options.ca == "replace" else None
    if found and found.other.settings.get("trusts") != sites.fingerprint(secrets.ca.certificate):
        raise ClusterError(
            f"could not verify that {site_report.names(cluster).other} trusts the next CA",
            f"Deploy {cluster.general.other_folder}, then run this again.",
        )


def refuse_task(nodes: Iterable[Node]) -> None:
    """Raise ClusterError if this run's task cannot work at this site."""
    general, site = run.cluster().general, run.task().site
    folder = general.other_folder
    if folder and site == "single":
        raise ClusterError(
            f"the other site ({folder}) could not follow the new database",
            'Remove the second site first, and add it again afterwards. See "Remove a site" in'
            " docs/sites.md.",
        )
    if folder and site == "writing" and any(n.is_postgres and _own(n).follows for n in nodes):
        raise ClusterError(
            f"{general.name} follows the other site, and accepts no writes",
            f"Run this in {folder}. If that site is lost, run `{command('site promote')}` first.",
        )
