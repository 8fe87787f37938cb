"""Validate the hosts of an inventory: their groups, names and addresses."""

import re
from collections.abc import Iterable, Sequence
from difflib import SequenceMatcher
from ipaddress import AddressValueError, IPv4Address
from itertools import combinations

from pgha.model.cluster import SSH_PORT
from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS, REQUIRED_GROUPS, Host
from pgha.model.inventory.dedicated import purpose_of
from pgha.model.inventory.names import InventoryHost
from pgha.model.settings.types import zone_name

# Names are also those of HAProxy's servers and in certificates. pyinfra's connectors have a prefix.
NAME = re.compile(r"(@[a-z]+/)?[A-Za-z0-9][A-Za-z0-9._-]*")


def build_hosts(inventory: Iterable[InventoryHost]) -> tuple[Host, ...]:
    """Return the hosts of an inventory; raises ClusterError for a mistake in it."""
    members = tuple(build_host(host) for host in inventory)
    _check_groups(members)
    _check_unique(members)
    return members


def in_cluster(inventory: Sequence[InventoryHost]) -> list[InventoryHost]:
    """Return the hosts in pgha's groups; raises ClusterError for a misspelled group."""
    members = [host for host in inventory if host.groups & set(GROUPS)]
    used = {group for host in members for group in host.groups}
    for host in inventory:
        for group in sorted(host.groups - used):
            if meant := _meant_group(group, used):
                raise ClusterError(
                    f"{host.name} is in the group {group}, but in none of {', '.join(GROUPS)}",
                    f"Did you mean the group {meant}? If the host is no part of the cluster, give"
                    " its group a less similar name.",
                )
    return members


def _meant_group(name: str, used: set[str]) -> str:
    """Return the group that a name was meant to be. A project may have a proxy or a monitor."""
    for group in GROUPS:
        similarity = SequenceMatcher(None, name.lower(), group).ratio()
        is_missing = group not in used and similarity >= (0.7 if group in REQUIRED_GROUPS else 0.85)
        if is_missing or similarity == 1:
            return group
    return ""


def build_host(host: InventoryHost) -> Host:
    """Return one host of an inventory; raises ClusterError for a mistake in it."""
    address = host.data.get("address", host.data.get("ssh_hostname", host.name))
    if not NAME.fullmatch(host.name):
        raise ClusterError(
            f"the host name {host.name!r} contains an unsupported character",
            "Use letters from a to z, digits, dots, dashes and underscores.",
        )
    if not is_host_address(str(address)):
        shown = "this data" if isinstance(address, dict | list) else repr(address)
        raise ClusterError(
            f"the address of {host.name} cannot be {shown}",
            "Set it to the IPv4 address that other hosts connect to:"
            f' ("{host.name}", {{"address": "192.0.2.11"}}).',
        )
    ssh_port = host.data.get("ssh_port", SSH_PORT)
    if not (type(ssh_port) is int and 1 <= ssh_port <= 65535):  # isinstance would accept True
        raise ClusterError(
            f"the ssh_port of {host.name} cannot be {ssh_port!r}",
            "Use a port from 1 to 65535, without quotes.",
        )
    zone = host.data.get("zone")
    zone = "" if zone is None else zone_name(zone)
    return Host(host.name, str(address), host.groups & set(GROUPS), zone, *purpose_of(host))


def is_host_address(address: str) -> bool:
    """Return whether other hosts can connect to an IPv4 address."""
    try:
        ip = IPv4Address(address)
    except AddressValueError:
        return False
    special = ip.is_unspecified or ip.is_loopback or ip.is_link_local or ip.is_multicast
    return not (special or ip.is_reserved)


def _check_groups(members: tuple[Host, ...]) -> None:
    for group in REQUIRED_GROUPS:
        if not any(group in member.groups for member in members):
            raise ClusterError(
                f"the group {group} is missing or empty", "Add its hosts to the inventory."
            )
    etcd = [member for member in members if member.is_etcd]
    if len(etcd) % 2 == 0:
        raise ClusterError(
            f"etcd has {len(etcd)} members, an even number",
            "Add or remove one. An even number tolerates no more failures than one member less.",
        )
    repositories = [member for member in members if member.is_repository]
    if len(repositories) > 1:
        raise ClusterError(
            f"the group pgbackrest has {len(repositories)} hosts", "Use one repository host."
        )
    is_shared = any(member.is_postgres for member in repositories)
    if is_shared and sum(member.is_postgres for member in members) > 1:
        raise ClusterError(
            f"{repositories[0].name} is in the groups postgres and pgbackrest",
            "Use a separate repository host. Otherwise backups could be lost with the database."
            " Only a single database host may keep its own backups.",
        )


def _check_unique(members: tuple[Host, ...]) -> None:
    for one, other in combinations(members, 2):
        if one.name == other.name:
            raise ClusterError(f"two hosts have the name {one.name}", "Use a unique name for each.")
        if one.address == other.address:
            raise ClusterError(
                f"{one.name} and {other.name} have the address {one.address}",
                "Use a unique address for each host. If this is one host, give it the same name in"
                " each group.",
            )
        if one.is_postgres and other.is_postgres and slot_name(one.name) == slot_name(other.name):
            raise ClusterError(
                f"the host names {one.name} and {other.name} are too similar: both have the"
                f" replication slot {slot_name(one.name)}",
                "Change more than dots, dashes, underscores or upper case.",
            )


def slot_name(member: str) -> str:
    """Return the name that Patroni gives to the replication slot of a member."""
    return re.sub("[-.]", "_", member.lower())[:63]
