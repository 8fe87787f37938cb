"""What an installation does to the packages that a host has already.

It removes none. A new package may need a newer version of another one, which the plan names.
"""

from pgha.facts.packages import AptEffects, Transaction
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.text import listed
from pgha.operations.packages import dnf
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run

planned = per_run(dict[str, Transaction])
"""By host, what the plan of this deploy is based on."""


def plan(node: Node, missing: list[str]) -> None:
    """Note the upgrades for the plan; raises ClusterError if a package would be removed."""
    settings, platform = node.cluster.packages, node.platform
    if platform.is_debian:
        uses_pgdg = settings.source == "pgdg"
        pgdg = f"{settings.pgdg_apt_url} {platform.release}-pgdg" if uses_pgdg else ""
        found = read(AptEffects, names=missing, is_preview=True, pgdg=pgdg)
    else:
        found = dnf.preview(node, missing)
    _refuse_removals(node, found)
    planned()[node.name] = found


def check(node: Node, missing: list[str]) -> list[str]:
    """Return what an installation would upgrade now; raises ClusterError if that is a surprise."""
    found = read(AptEffects, names=missing) if node.platform.is_debian else dnf.effects(missing)
    _refuse_removals(node, found)
    before = planned().get(node.name, found)
    # This run has installed postgresql-common for PGDG's key, and now gets PGDG's version of it.
    named = {*before.upgraded, *before.added}
    if others := [name for name in found.upgraded if name not in named]:
        raise ClusterError(
            f"the cluster's packages need upgrades on {node.name} that the plan has not named:"
            f" {listed(others)}",
            "Its package repositories were added or have changed since. Run the same command"
            " again: the plan then names these upgrades.",
        )
    return found.upgraded


def _refuse_removals(node: Node, found: Transaction) -> None:
    if found.removed:
        tool = "apt" if node.platform.is_debian else "dnf"
        raise ClusterError(
            f"cannot install the cluster's packages on {node.name}: {tool} would remove"
            f" {listed(found.removed)}",
            f"If the host can do without, run `sudo {tool} remove {' '.join(found.removed)}` there."
            " Then deploy again.",
        )
