"""The service on each member that lets only one of two sites accept writes, and what it sees."""

import json

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.agents import site_guard
from pgha.agents.site_guard import settings
from pgha.agents.site_guard.protocol import Site
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.databases import LogicalSlots
from pgha.facts.sites import PROGRAM, BothSites, Sites
from pgha.model.cluster import Cluster, Node
from pgha.model.databases import slots
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.systems.versions import Feature
from pgha.model.tls import ServiceIdentity
from pgha.operations import Commands, operation, packages, run
from pgha.operations.migrations import old_programs
from pgha.operations.util import files, programs, services, textfiles
from pgha.operations.util.files import File
from pgha.operations.util.reading import read_if_up

UNIT = "pgha-site.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
STATE = "/var/lib/pgha-site"


def read_sites(cluster: Cluster) -> Sites | None:
    """Return both sites, as this site's leader sees them; any member without a leader."""
    active = run.active_hosts()
    for member in cluster.postgres_members:
        found = read_if_up(BothSites, member.name, fresh=True) if member.name in active else None
        if found and found.own.config:
            leader = found.own.leader.name if found.own.leader else member.name
            if leader == member.name or leader not in active:
                return found
            return read_if_up(BothSites, leader, fresh=True) or found
    return None


def missing_slots(node: Node, own: Site) -> list[str]:
    """Return the logical slots that this site would lack after a promotion."""
    wanted = slots.names(node.cluster)
    if not (wanted and own.follows and own.leader):
        return []
    found = read_if_up(LogicalSlots, own.leader.name, fresh=True, **node.server)
    copies = {name for name, slot in (found["slots"] if found else {}).items() if slot["is_copy"]}
    return [name for name in wanted if name not in copies]


def refuse_old_patroni(node: Node) -> None:
    if not packages.supports(node, Feature.SECOND_SITE):
        raise ClusterError(
            f"a second site needs Patroni 4.1, but {node.name} has an older version",
            'Deploy with packages_source = "pgdg" and without the other site. Then run'
            " `pgha upgrade`, and add the site again.",
        )


def pre_promote(cluster: Cluster) -> str:
    """Return the command that refuses a promotion while the other site may write, or ""."""
    return f"{PROGRAM} allow" if cluster.other else ""


@operation("Install the guard of the sites")
def install(node: Node, secrets: Secrets) -> Commands:
    """Write the program. Call this before Patroni's configuration names it."""
    refuse_old_patroni(node)  # a bare host had no version before this run
    yield from files.update(_program(node, secrets), "already installed")


@operation("Start the guard of the sites")
def start(node: Node, secrets: Secrets) -> Commands:
    """Run the service, which reads new settings by itself; remove it without another site."""
    if node.cluster.other:
        unit = File(UNIT_FILE, files.render("patroni/pgha-site.service.j2", program=PROGRAM))
        desired = [*_program(node, secrets), unit]
        paths = [file.path for file in desired if file.path != settings.FILE]
        then = programs.remove_others(site_guard, old_programs.SITE_GUARD)
        yield from services.apply(UNIT, desired, paths, reload="true", is_simple=True, then=then)
    elif UNIT_FILE in files.read([], also=[UNIT_FILE])["paths"]:
        link = QuoteString(textfiles.path(node, "site"))
        yield StringCommand(
            f"{AS_OWNER}systemctl disable --now {UNIT} && as_owner rm -f", link,
            f"&& rm -rf {PROGRAM} {programs.LIBRARY}/site_guard-* {old_programs.SITE_GUARD}",
            STATE, settings.FILE, UNIT_FILE,
        )  # fmt: skip
    else:
        host.noop("there is no other site")


@operation("Export the lag between the sites")
def export_metrics(node: Node) -> Commands:
    """Let node_exporter read the file that the service writes."""
    yield from textfiles.link(node, "site", f"{STATE}/metrics.prom")


def _program(node: Node, secrets: Secrets) -> list[File]:
    cluster, identity = node.cluster, ServiceIdentity("postgres", node.name)
    port = cluster.patroni.rest_port
    values = settings.Settings(
        name=node.name,
        endpoint=f"{node.host.address}:{port}",
        members=[f"{member.address}:{port}" for member in cluster.postgres_members],
        login=f"patroni:{secrets.rest_api}",
        ca_file=cluster.server_verification.ca_file,
        certificate=identity.certificate,
        key=identity.key,
        bin_dir=node.platform.postgresql_bin,
        data_dir=cluster.postgresql.data_dir,
    )
    content = f"{json.dumps(values._asdict(), indent=2)}\n"
    own = File(settings.FILE, content, "root", "postgres", "640")
    return [own, *programs.of(site_guard, PROGRAM)]
