"""Which hosts take part in a removal: a leaving host may be down, or no longer in the inventory."""

from dataclasses import replace

from pyinfra import inventory
from pyinfra.api import Host as Connection

from pgha.facts.membership import ConfiguredHosts
from pgha.model.deploy.membership import ListedHost
from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS, Host
from pgha.model.inventory import build_host, removal
from pgha.model.inventory.names import InventoryHost
from pgha.model.tasks import command
from pgha.operations import run
from pgha.operations.internals import runs
from pgha.operations.preflight import membership
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read_if_up
from pgha.operations.util.run_state import per_run

leaving = per_run(list[Host])
"""The hosts that the option `leaving` names, with all groups that they have had."""


@report_errors()
def choose() -> None:
    """Choose the hosts of this run, before pyinfra connects."""
    if runs.is_limited():
        raise ClusterError(
            "cannot remove a host in a run with --limit or --exclude",
            "Leave these options out: all other hosts have to forget it.",
        )
    leaving().extend(_find())
    model = inventory.get_host(run.cluster().hosts[0].name)
    for absent in (each for each in leaving() if each.name not in inventory.hosts):
        runs.add_host(absent.name, absent.address, model)
    runs.limit_to(filter(_takes_part, inventory))


def _find() -> list[Host]:
    """Return the leaving hosts, from the inventory or from the running cluster."""
    names = removal.names_in(inventory.get_override_data().get("leaving"))
    if not names:
        raise ClusterError("no host given", f"Name one: `{command('remove', leaving='node3')}`.")
    cluster = run.cluster()
    members = [
        member
        for source in cluster.hosts
        for member in read_if_up(ConfiguredHosts, source.name) or ()
    ]
    _, etcd_members = membership.etcd_members(cluster)
    members += [ListedHost("etcd", member.name, member.address) for member in etcd_members]
    found = [_find_one(name, members) for name in names]
    # The commands of `pgha` complete the names that the inventory has.
    inventory.get_override_data()["leaving"] = ",".join(each.name for each in found)
    return found


def _find_one(name: str, members: list[ListedHost]) -> Host:
    if listed := inventory.get_host(name, None):
        if {*GROUPS}.isdisjoint(listed.groups) and all(each.name != name for each in members):
            raise ClusterError(
                f"cannot remove {name}: it is no host of the cluster",
                "Delete its line from the inventory. pgha changes nothing on such a host.",
            )
        known = build_host(InventoryHost(name, frozenset(listed.groups), listed.data.dict()))
    else:
        names = name, f"{run.cluster().general.name}-{name}"
        member = next((m for each in names for m in members if m.name == each), None)
        if member is None or member.name in inventory.hosts:
            raise ClusterError(
                f"there is no host {name}, neither in the inventory nor in the running cluster",
                f"Hosts are {', '.join(each.name for each in inventory)}.",
            )
        known = Host(member.name, member.address, frozenset())
    groups = {member.group for member in members if member.name == known.name}
    return replace(known, groups=known.groups | groups.intersection(GROUPS))


def _takes_part(candidate: Connection) -> bool:
    """Return whether a host stays in the cluster, or leaves it and is not replaced."""
    cluster = run.cluster()
    if any(each.name == candidate.name for each in cluster.hosts):
        return True
    addresses = {each.address for each in cluster.hosts}
    return any(each.name == candidate.name and each.address not in addresses for each in leaving())
