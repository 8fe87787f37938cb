"""Names of settings and options that users give: refuse those that would have no effect."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from itertools import product
from typing import Any

from pgha.model.errors import ClusterError
from pgha.model.settings import COMPONENTS, HOST_NAMES, KNOWN_NAMES
from pgha.model.settings.options import Options
from pgha.model.settings.parameters import COMMON
from pgha.model.tasks import Task, command

CONNECTORS = ("ssh_", "docker_", "vagrant_", "_")  # the data of pyinfra itself
# The other prefixes of settings are ordinary words, such as cluster_ and tls_.
PROGRAMS = ("etcd_", "haproxy_", "patroni_", "pgbackrest_", "pgbouncer_", "postgresql_")


@dataclass(frozen=True)
class InventoryHost:
    """A host as pyinfra passes it: its groups in any order, and its data."""

    name: str
    groups: frozenset[str]
    data: Mapping[str, Any]


def configured_by(group: str, hosts: Sequence[InventoryHost]) -> Sequence[InventoryHost]:
    """Return the hosts whose data has the settings of a group: all hosts if it is empty."""
    return [host for host in hosts if group in host.groups] or hosts


def check_settings(names: set[str]) -> None:
    """Refuse (ClusterError) names that look like misspelled settings; users may add other data."""
    for name in sorted(names - KNOWN_NAMES):
        if name in COMMON:
            raise ClusterError(
                f"{name} is a parameter of PostgreSQL, not a setting",
                f'Set postgresql_parameters = {{"{name}": …}} instead.',
            )
        if meant := _meant_setting(name):
            raise ClusterError(f"unknown setting {name}", f"Did you mean {meant}?")
        if name.startswith(PROGRAMS):
            raise ClusterError(f"unknown setting {name}", "See group_data/all.py for all settings.")


def _meant_setting(name: str) -> str:
    """Return the setting that a name misspells. ip_address and zones are other words."""
    for setting in get_close_matches(name, KNOWN_NAMES - Options.model_fields.keys(), cutoff=0.8):
        has_prefix = name.startswith(tuple(model.prefix for model in COMPONENTS.values()))
        is_derived = setting in HOST_NAMES and setting in name
        if has_prefix or (abs(len(name) - len(setting)) <= 2 and not is_derived):
            return setting
    return ""


def refuse_misplaced(hosts: Sequence[InventoryHost], defaults: Mapping[str, Any]) -> None:
    """Refuse (ClusterError) a setting that has been changed only where it has no effect."""
    for model, host in product(COMPONENTS.values(), hosts):
        if host in (readers := configured_by(model.group, hosts)):
            continue
        used = readers[0].data
        for name in (model.prefix + field for field in model.model_fields):
            if host.data.get(name) not in (used.get(name), defaults.get(name)):
                raise ClusterError(
                    f"{name} has no effect on {host.name}, which is not in the group {model.group}",
                    "Set it for all hosts, in group_data/all.py.",
                )


def check_data_names(task: Task, names: Iterable[str], has_own_steps: bool = False) -> None:
    """Refuse (ClusterError) what `--data` sets without an effect on a script.

    + has_own_steps: those of the user may read other names. `check_settings` finds typing errors.
    """
    own = task.options.split()
    usable = {*own, *KNOWN_NAMES - Options.model_fields.keys()}
    for name in names:
        if name in usable or name.startswith(CONNECTORS):
            continue
        if has_own_steps and not get_close_matches(name, own, cutoff=0.9):
            continue
        similar = get_close_matches(name, own, n=1) or get_close_matches(name, usable, n=1)
        options = f"Its options are {', '.join(own)}." if own else "It has no options."
        raise ClusterError(
            f"{command(task.name)} has no option or setting {name}",
            f"Did you mean {similar[0]}?" if similar else options,
        )
