"""The service on each member that guards promotions, and replaces a lost primary early.

If commits do not wait for replicas, Patroni does not call it, and it only reports what hangs.
"""

from pathlib import Path

from facts.gate import GateState
from operations import Commands, operation, run
from operations.patroni import site
from operations.util import files, services, textfiles
from operations.util.files import File
from operations.util.reading import read_if_up
from pgha.agents import early_failover
from pgha.agents.early_failover import fence, status
from pgha.agents.early_failover.settings import PRE_PROMOTE
from pgha.cluster import Node
from pgha.systems.platforms import PATRONI_PYTHON

UNIT = status.UNIT
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
LIBRARY, STATE = "/usr/local/lib/pgha-early-failover", str(Path(fence.FILE).parent)
RUNTIME = str(Path(status.METRICS).parent)
BLOCKED_HINT = 'Bring that member back, or see "No member is promoted" in docs/failover.md.'
# Before 4.0.5-4, PGDG's package of Patroni uses the Python of Enterprise Linux, 3.6 or 3.9.
HAS_PYTHON = (
    f'"$({PATRONI_PYTHON})" -c \'import sys; sys.version_info >= (3, 10) or sys.exit('
    '"Patroni runs with a Python older than 3.10: upgrade the package patroni")\''
)


@operation("Install the gate for promotions")
def install(node: Node) -> Commands:
    """Write the service, and run it beside a running Patroni. Otherwise, it starts with Patroni.

    Call this before Patroni's configuration names the gate: a candidate needs the service on the
    other members, too.
    """
    if files.is_active(files.read([], ["patroni.service"]), "patroni.service"):
        yield from _apply(node)
    else:
        yield from files.update(_desired_files(node), "already installed")


@operation("Start the gate for promotions")
def start(node: Node) -> Commands:
    yield from _apply(node)


@operation("Export the state of the gate")
def export_metrics(node: Node) -> Commands:
    yield from textfiles.link(node, "gate", status.METRICS)


def obstacle(node: Node) -> str:
    """Return why no member is promoted, as the first member that can tell reports it, or ""."""
    members = [m.name for m in node.cluster.postgres_members if m.name in run.active_hosts()]
    gates = (read_if_up(GateState, name, **node.server) for name in members)
    return next((gate.obstacle for gate in gates if gate and gate.obstacle), "")


def _apply(node: Node) -> Commands:
    desired = _desired_files(node)
    yield from services.apply(UNIT, desired, [file.path for file in desired])


def _desired_files(node: Node) -> list[File]:
    paths = {"library": LIBRARY, "python": PATRONI_PYTHON}
    unit = files.render(
        "patroni/pgha-early-failover.service.j2",
        patroni_config=node.platform.patroni_config,
        is_early=node.cluster.general.early_failover,
        replaces_hanging=node.cluster.general.replace_hanging,
        **paths,
    )
    site_guard = site.pre_promote(node.cluster)
    script = files.render("patroni/pgha-pre-promote.j2", site_guard=site_guard, **paths)
    return [
        File(PRE_PROMOTE, script, mode="755", check=HAS_PYTHON),
        *files.of_package(early_failover, LIBRARY),
        File(UNIT_FILE, unit),
    ]
