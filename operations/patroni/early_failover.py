"""The service on each member that guards promotions, and replaces a lost primary early.

If commits do not wait for replicas, Patroni does not call it, and it only reports what hangs.
"""

from pathlib import Path

from agents import early_failover
from agents.early_failover import fence, status
from agents.early_failover.settings import PRE_PROMOTE
from facts.gate import GateState
from operations import Commands, operation, run
from operations.patroni import site
from operations.util import files, programs, services, textfiles
from operations.util.files import File
from operations.util.reading import read_if_up
from pgha.cluster import Node

UNIT = status.UNIT
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
PROGRAM = "/usr/local/bin/pgha-early-failover"
RELEASED, STATE = "/usr/local/lib/pgha-early-failover", str(Path(fence.FILE).parent)
RUNTIME = str(Path(status.METRICS).parent)
BLOCKED_HINT = 'Bring that member back, or see "No member is promoted" in docs/failover.md.'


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
    desired, then = _desired_files(node), programs.remove_others(early_failover, RELEASED)
    yield from services.apply(UNIT, desired, [file.path for file in desired], then=then)


def _desired_files(node: Node) -> list[File]:
    unit = files.render(
        "patroni/pgha-early-failover.service.j2",
        program=PROGRAM,
        patroni_config=node.platform.patroni_config,
        is_early=node.cluster.general.early_failover,
        replaces_hanging=node.cluster.general.replace_hanging,
    )
    site_guard = site.pre_promote(node.cluster)
    script = files.render("patroni/pgha-pre-promote.j2", program=PROGRAM, site_guard=site_guard)
    return [
        *programs.of(early_failover, PROGRAM, has_yaml=True),
        File(PRE_PROMOTE, script, mode="755"),
        File(UNIT_FILE, unit),
    ]
