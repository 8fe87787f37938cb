"""Which hosts take part in a removal: a leaving host may be down, or no longer in the inventory."""

from dataclasses import replace
from typing import Any

from pyinfra import inventory, state
from pyinfra.api import Host as Connection
from pyinfra.api.state import StateHostMeta, StateHostResults
from pyinfra.connectors.ssh import SSHConnector
from pyinfra.context import ctx_state

from facts.membership import ConfiguredHosts
from operations import run
from operations.preflight import membership
from operations.util.errors import report_errors
from operations.util.reading import read_if_up
from operations.util.run_state import per_run
from pgha.cluster import GROUPS
from pgha.deploy.membership import ListedHost
from pgha.errors import ClusterError
from pgha.hosts import Host
from pgha.inventory import build_host, removal
from pgha.inventory.names import InventoryHost

leaving = per_run(list[Host])
"""The hosts that the option `leaving` names, with all groups that they have had."""


def watch() -> None:
    """Choose the hosts of this run as soon as pyinfra has the inventory, before it connects."""
    complete = state.init

    def init(hosts: Any, config: Any, initial_limit: Any = None) -> None:
        complete(hosts, config, initial_limit)
        with report_errors():
            if initial_limit is not None:
                raise ClusterError(
                    "cannot remove a host in a run with --limit or --exclude",
                    "Leave these options out: all other hosts have to forget it.",
                )
            leaving().extend(_find())
        for absent in (each for each in leaving() if each.name not in hosts.hosts):
            _add(absent)
        state.limit_hosts = [each for each in hosts if _takes_part(each)]

    vars(ctx_state.get())["init"] = init


def _find() -> list[Host]:
    """Return the leaving hosts, from the inventory or from the running cluster."""
    names = removal.names_in(inventory.get_override_data().get("leaving"))
    if not names:
        raise ClusterError("no host given", "Add --data leaving=node3.")
    cluster = run.cluster()
    members = [
        member
        for source in cluster.hosts
        for member in read_if_up(ConfiguredHosts, source.name) or ()
    ]
    members += [ListedHost("etcd", m.name, m.address) for m in membership.etcd_members(cluster)[1]]
    found = [_find_one(name, members) for name in names]
    # The commands of `pgha` complete the names that the inventory has.
    inventory.get_override_data()["leaving"] = ",".join(each.name for each in found)
    return found


def _find_one(name: str, members: list[ListedHost]) -> Host:
    if listed := inventory.get_host(name, None):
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


def _add(absent: Host) -> None:
    """Add a host that the inventory lacks, with the login of the first host."""
    model = next(iter(inventory))
    addresses = {"address": absent.address, "ssh_hostname": absent.address}
    inventory.host_data[absent.name] = model.data.dict() | addresses
    added = inventory.hosts[absent.name] = Connection(
        absent.name, model.inventory, [], SSHConnector
    )
    # What pyinfra has done for the other hosts.
    state.ops[added], state.meta[added] = {}, StateHostMeta()
    state.results[added] = StateHostResults()
    added.init(model.state)


def _takes_part(candidate: Connection) -> bool:
    """Return whether a host stays in the cluster, or leaves it and answers."""
    cluster = run.cluster()
    if any(each.name == candidate.name for each in cluster.hosts):
        return True
    address = next(each.address for each in leaving() if each.name == candidate.name)
    if any(each.address == address for each in cluster.hosts):
        return False  # another host has taken its place
    candidate.connect()
    return bool(candidate.connected)
