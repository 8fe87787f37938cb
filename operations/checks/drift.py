"""What differs between the running cluster and its settings.

pyinfra prepares the operations of deploy.py for every host, but none of them runs: each one is only
advanced to its first command. If it has one, the next deploy would change this host.
"""

import json
import re
from collections.abc import Mapping

from pyinfra import host, inventory

from pgha.facts.postgresql import FileParameters
from pgha.model.cluster import Cluster, Node
from pgha.model.databases.excess import Excess
from pgha.model.postgres import member_config
from pgha.model.text import listed
from pgha.operations import preview, record, run
from pgha.operations.internals import steps
from pgha.operations.patroni import failover_slots
from pgha.operations.postgresql import databases
from pgha.operations.preflight import changes
from pgha.operations.util.reading import read

# The exit status if something differs; pyinfra ends with 1 after an error.
DRIFT_STATUS = 3
ALTER_SYSTEM = "/postgresql.auto.conf"
# Patroni sets these for each member, or for its role.
OF_A_MEMBER = re.compile(
    "listen_addresses|primary_conninfo|primary_slot_name|synchronous_standby_names|restore_command"
    "|recovery_target.*|recovery_min_apply_delay|recovery_end_command"
)

Parameters = Mapping[str, tuple[str, str] | None]
"""By name: the file that sets it, and a hash of its value; None if it may differ on this member."""

_differences: dict[str, list[str]] = {}
"""By host name: the operations that would change it, and what they would not."""
_parameters: dict[str, Parameters] = {}
_members: list[tuple[bool, Node]] = []
"""Those that answer and can be promoted, and whether each is a replica."""


def collect(node: Node | None) -> None:
    """Collect what differs on this host. The last host prints the result of all.

    + node: None for a host that only the user's own steps change
    """
    differences = preview.pending_operations(host)
    # A drift check only compares, so no operation may run.
    steps.skip(host)
    if node and node.is_postgres and (parameters := read(FileParameters, **node.server)):
        if node.host.is_dedicated:  # its sizes follow its own hardware
            node = changes.add_hardware(node, record.applied[node.name])
        _parameters[node.name] = comparable(node, parameters)
    if node and node.is_postgres and not node.host.is_dedicated:
        is_replica = databases.is_replica(node)
        if is_replica is None:
            differences.append("could not compare roles and databases: run `pgha check`")
        else:
            _members.append((is_replica, node))
    _differences[host.name] = [*dict.fromkeys(differences)]
    if _differences.keys() >= {each.name for each in inventory.get_active_hosts()}:
        for member in _parameters:
            _differences[member] += manual_parameters(member, _parameters)
        _print(run.cluster(), _add_access())


def _add_access() -> list[Excess]:
    """Add the access that the settings do not give to the differences, and return it.

    This opens a session in each database, so it reads one member only. A replica may lag.
    """
    if not _members:
        return []
    _, node = min(_members, key=lambda member: (member[0], member[1].name))
    excess = databases.excess_access(node)
    if excess is None:
        _differences[node.name].append("could not read who has access: run `pgha check`")
        return []
    _differences[node.name] += [each.text for each in excess]
    return excess


def comparable(node: Node, parameters: Mapping[str, tuple[str, str]]) -> Parameters:
    """Return a member's parameters, with None for those that are meant to be its own."""
    own = [*member_config.parameters(node), *filter(OF_A_MEMBER.fullmatch, parameters)]
    altered = {name: each for name, each in parameters.items() if each[0].endswith(ALTER_SYSTEM)}
    return {**parameters, **dict.fromkeys(own), **altered, failover_slots.PARAMETER: None}


def manual_parameters(member: str, members: Mapping[str, Parameters]) -> list[str]:
    """Return what ALTER SYSTEM has set on a member, and what its files set unlike the others."""
    lines = []
    for name, setting in sorted(members[member].items()):
        if setting is None:
            continue
        file, value = setting
        settings = {other: members[other].get(name, ("", "")) for other in sorted(members)}
        others = [
            other
            for other, each in settings.items()
            if each and each[1] != value and not each[0].endswith(ALTER_SYSTEM)
        ]
        if file.endswith(ALTER_SYSTEM):
            lines.append(f"ALTER SYSTEM has set {name}")
        elif others:
            lines.append(f"{name} in {file} differs from {listed(others)}")
    return lines


def _print(cluster: Cluster, excess: list[Excess]) -> None:
    hosts = {m.name: _differences[m.name] for m in inventory if _differences.get(m.name)}
    if hosts:
        run.exit_with(DRIFT_STATUS)
    left_out = [each.name for each in cluster.hosts if each.name not in _differences]
    if cluster.verify.format == "json":
        access = [each._asdict() for each in excess]
        document = {"cluster": cluster.general.name, "drift": hosts, "access": access}
        run.report(json.dumps(document | {"not_compared": left_out}, indent=2))
        return
    width = max(map(len, hosts), default=0)
    lines = [
        f"  {name:<{width}}  {line}" for name, differing in hosts.items() for line in differing
    ]
    title = "differs from its settings" if hosts else "matches its settings"
    title += f" (not compared: {listed(left_out)})" if left_out else ""
    run.report("\n".join(["", f"Cluster {cluster.general.name} {title}", *lines]))
