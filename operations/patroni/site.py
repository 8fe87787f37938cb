"""The service on each member that lets only one of two sites accept writes: pgha/site_guard."""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from facts.as_owner import AS_OWNER
from facts.sites import PROGRAM
from operations import Commands, operation, packages
from operations.util import files, services, textfiles
from operations.util.files import File
from pgha import site_guard
from pgha.cluster import Cluster, Node
from pgha.errors import ClusterError
from pgha.platforms import PATRONI_PYTHON
from pgha.versions import Feature

UNIT = "pgha-site.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
LIBRARY, STATE = "/usr/local/lib/pgha-site", "/var/lib/pgha-site"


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
        yield from services.apply(UNIT, desired, [file.path for file in desired], is_simple=True)
    elif UNIT_FILE in files.read([], also=[UNIT_FILE])["paths"]:
        link = QuoteString(textfiles.path(node, "site"))
        yield StringCommand(
            f"{AS_OWNER}systemctl disable --now {UNIT} && as_owner rm -f", link,
            f"&& rm -rf {PROGRAM} {LIBRARY} {STATE} {UNIT_FILE}",
        )  # fmt: skip
    else:
        host.noop("there is no other site")


@operation("Export the lag between the sites")
def export_metrics(node: Node) -> Commands:
    """Let node_exporter read the file that the service writes."""
    yield from textfiles.link(node, "site", f"{STATE}/metrics.prom")


def _program(node: Node) -> list[File]:
    script = files.render(
        "patroni/pgha-site.j2",
        library=LIBRARY,
        python=PATRONI_PYTHON,
        patroni_config=node.platform.patroni_config,
    )
    return [*files.of_package(site_guard, LIBRARY), File(PROGRAM, script, mode="755")]
