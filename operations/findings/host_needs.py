"""What works on the primary's host, and would not on that of another member."""

from collections.abc import Mapping, Sequence

import gevent

from pgha.agents.findings.model import TAKE_OVER, Unmet
from pgha.facts.host_needs import UNKNOWN, HostLacks, Lack
from pgha.model.cluster import Node
from pgha.model.diagnosis.readiness import UNTESTED
from pgha.model.safety import PatroniMember, promotable
from pgha.operations.util.reading import read_if_up

PACKAGE = "Add its package to postgresql_packages, and deploy."
REPLACED = 'If an upgrade has replaced it, see "Install minor releases" in docs/upgrades.md.'
REPAIRS = {
    "library": f"{PACKAGE} {REPLACED}",
    "module": PACKAGE,
    "control file": PACKAGE,
    "locale": "Install that locale there, then restart the member with `pgha restart`.",
    "time zone": "Run `pgha deploy`. If that lasts, reinstall tzdata there.",
}
COPY = "Copy it there from the primary, for the user postgres."


def lacks(node: Node, member: str) -> list[Lack]:
    found = read_if_up(HostLacks, member, **node.server)
    return [Lack("", "", UNKNOWN, "", "", "no answer")] if found is None else found


def unmet(node: Node, members: Sequence[PatroniMember]) -> dict[str, list[Unmet]]:
    """Let all healthy members try the list at the same time."""
    names = [member.name for member in promotable(members) if member.is_healthy]
    tries = {name: gevent.spawn(lacks, node, name) for name in names}
    primary = next((member.name for member in members if member.is_leader), "")
    return compare({name: each.get() for name, each in tries.items()}, primary)


def compare(found: Mapping[str, Sequence[Lack]], primary: str) -> dict[str, list[Unmet]]:
    """Leave out what fails on the primary, too: no failover would make it worse."""
    shared = {*found.get(primary, ())}
    # Without the primary's whole list, what no host has would count against the replicas.
    if primary not in found or any(each.kind == UNKNOWN for each in shared):
        unknown = ((name, each) for name in found for each in found[name] if each.kind == UNKNOWN)
        return {name: [_unmet(each)] for name, each in unknown}
    return {
        name: [_unmet(each) for each in own if each not in shared]
        for name, own in found.items()
        if {*own} - shared
    }


def _unmet(lack: Lack) -> Unmet:
    if lack.kind == UNKNOWN:
        return Unmet("host", UNTESTED, lack.error, "Open each database there, and see `pgha logs`.")
    place = f" in {lack.database}" if lack.database else ""
    problem = f"{lack.object}{place} needs the {lack.kind} {lack.name}"
    # The parameter in the error about a locale is only the one that has tried it.
    cause = "" if lack.kind in ("locale", "time zone") else f": {lack.error}"
    return Unmet("host", TAKE_OVER, problem + cause, REPAIRS.get(lack.kind, COPY))
