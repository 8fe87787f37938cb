"""The service on each member that lets only one of two sites accept writes, and what it sees."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from agents import site_guard
from agents.site_guard.protocol import Site
from facts.as_owner import AS_OWNER
from facts.databases import LogicalSlots
from facts.sites import PROGRAM, BothSites, Sites
from operations import Commands, operation, packages, run
from operations.util import files, programs, services, textfiles
from operations.util.files import File
from operations.util.reading import read_if_up
from pgha.cluster import Cluster, Node
from pgha.databases import slots
from pgha.errors import ClusterError
from pgha.systems.versions import Feature

UNIT = "pgha-site.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
RELEASED, STATE = "/usr/local/lib/pgha-site", "/var/lib/pgha-site"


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
def install(node: Node) -> Commands:
    """Write the program. Call this before Patroni's configuration names it."""
    refuse_old_patroni(node)  # a bare host had no version before this run
    yield from files.update(_program(node), "already installed")


@operation("Start the guard of the sites")
def start(node: Node) -> Commands:
    """Run the service, which reads Patroni's configuration; remove it without another site."""
    if node.cluster.other:
        unit = File(UNIT_FILE, files.render("patroni/pgha-site.service.j2", program=PROGRAM))
        desired = [*_program(node), unit]
        paths, then = [file.path for file in desired], programs.remove_others(site_guard, RELEASED)
        yield from services.apply(UNIT, desired, paths, is_simple=True, then=then)
    elif UNIT_FILE in files.read([], also=[UNIT_FILE])["paths"]:
        link = QuoteString(textfiles.path(node, "site"))
        yield StringCommand(
            f"{AS_OWNER}systemctl disable --now {UNIT} && as_owner rm -f", link,
            f"&& rm -rf {PROGRAM} {programs.LIBRARY}/site_guard-* {RELEASED} {STATE} {UNIT_FILE}",
        )  # fmt: skip
    else:
        host.noop("there is no other site")


@operation("Export the lag between the sites")
def export_metrics(node: Node) -> Commands:
    """Let node_exporter read the file that the service writes."""
    yield from textfiles.link(node, "site", f"{STATE}/metrics.prom")


def _program(node: Node) -> list[File]:
    return programs.of(site_guard, PROGRAM, node.platform.patroni_config, has_yaml=True)
