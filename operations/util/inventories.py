"""The cluster that an inventory of pyinfra describes, with this project's default settings."""

import runpy
from collections.abc import Iterable
from functools import cache
from typing import Any

from pyinfra.api import Host, Inventory

from pgha import PROJECT
from pgha.model.cluster import Cluster
from pgha.model.hosts import GROUPS
from pgha.model.inventory.names import InventoryHost
from pgha.model.inventory.validation import build_cluster
from pgha.model.settings.parameters import normalized

DEFAULTS = PROJECT / "group_data" / "all.py"


def cluster_of(inventory: Inventory) -> Cluster:
    """Return the cluster of an inventory; raises ClusterError for a mistake in it."""
    hosts = (
        InventoryHost(member.name, frozenset(member.groups), _settings(data_of(member)))
        for member in members_first(inventory)
    )
    return build_cluster(hosts, _default_settings())


def data_of(host: Host) -> dict[str, Any]:
    """Return what the inventory and `--data` give to a host, without what a script has added."""
    inventory = host.inventory
    return {
        **inventory.get_data(),
        **host.group_data,
        **host.host_data,
        **inventory.get_override_data(),
    }


def members_first(hosts: Iterable[Host]) -> list[Host]:
    """Return hosts with those of the cluster first. Other hosts may lack its settings."""
    return sorted(hosts, key=lambda host: {*GROUPS}.isdisjoint(host.groups))


def _settings(data: dict[str, Any]) -> dict[str, Any]:
    """Return a host's settings with the default postgresql_parameters below its own.

    pyinfra lets the dictionary in a cluster's group_data/all.py replace the default one. Merging
    them by key lets that file name only what differs; None removes a parameter.
    """
    name = "postgresql_parameters"
    # pyinfra reads the default settings only when it runs in this project's folder.
    data = {**_default_settings(), **data}
    own = data[name]
    if isinstance(own, dict):
        merged = normalized({**_default_settings()[name], **own})
        data = {**data, name: {key: value for key, value in merged.items() if value is not None}}
    return data


@cache
def _default_settings() -> dict[str, Any]:
    defaults = runpy.run_path(str(DEFAULTS))
    return {name: value for name, value in defaults.items() if not name.startswith("_")}
