"""Each database host has a watchdog, and the primary's Patroni has armed it."""

from collections.abc import Mapping

from pgha.facts.patroni import PatroniStatus
from pgha.facts.watchdog import Watchdog
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.operations.checks.result import NOTHING, CheckResult
from pgha.operations.util.reading import read

PROBLEMS = {
    None: "could not read the watchdog of {}",
    "missing": "{} has no watchdog",
    "denied": "postgres cannot open the watchdog of {}",
    "taken": "another program uses the watchdog of {}",
    "unused": "the primary {} has not armed its watchdog",
}


def collect(node: Node, _: Secrets) -> object:
    """Return the state of this host's watchdog. A paused Patroni disarms it."""
    if node.in_container:
        return NOTHING
    state = read(Watchdog)
    own = read(PatroniStatus, urls={node.name: node.cluster.rest_url(node.host)}) or []
    is_due = any(member.role == "leader" and not member.is_paused for member in own)
    return "unused" if is_due and state == "ready" else state


def evaluate(_: Cluster, states: Mapping[str, str | None]) -> CheckResult | None:
    """Each database host has a watchdog, which resets the primary's host if Patroni hangs.

    It only warns, and leaves out containers, which cannot have one.
    Do: See "A host has no watchdog" in docs/troubleshooting.md.
    """
    if problems := [PROBLEMS[state].format(n) for n, state in states.items() if state in PROBLEMS]:
        hint = 'See "A host has no watchdog" in docs/troubleshooting.md.'
        return CheckResult("warning", "; ".join(problems), hint)
    evidence = ", ".join(f"{state} on {name}" for name, state in sorted(states.items()))
    return CheckResult("ok", evidence) if states else None
