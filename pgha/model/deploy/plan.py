"""What a deploy will change, and what that costs the clients of the cluster."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from itertools import pairwise
from typing import Any

from pgha.model.cluster import Cluster
from pgha.model.deploy.record import Record, settings, version
from pgha.model.errors import ClusterError
from pgha.model.postgres.patroni_config import (
    STRICT,
    WATCHDOG_MARGIN,
    dynamic_configuration,
    merge,
    names_statements,
)
from pgha.model.safety import lowers
from pgha.model.secrets import Secrets, ca_rotation, replaced_passwords
from pgha.model.settings import EFFECTS
from pgha.model.settings.types import Effect
from pgha.model.systems import sizing
from pgha.model.systems.extensions import only_adds_statements
from pgha.model.tasks import command
from pgha.model.text import listed

LONGEST_VALUE = 40
NEW_UNITS = "restarts services whose units differ, one host at a time"
RESTARTS, SWITCHOVER = "restarts PostgreSQL on", "with one switchover"
NEXT_RESTART = "takes effect with the next restart of PostgreSQL, and causes none"
PARAMETERS = "postgresql_parameters"
NEW_PURPOSE = "changes the purpose of replicas; PostgreSQL may restart there"
POOLER_FIX = "installs a security fix and restarts PgBouncer, one host at a time"
ENDING_SESSIONS = (NEW_UNITS, NEW_PURPOSE, POOLER_FIX, Effect.ADDRESS, Effect.PRIMARY)


@dataclass(frozen=True)
class Running:
    """What the running cluster reports.

    + configuration: Patroni's dynamic configuration, None if Patroni does not answer
    + restart_parameters: the parameters that PostgreSQL cannot change without a restart
    + pending: the members that need a restart already
    + restarts_in_place: the primary restarts without a switchover when it applies these restarts
    + purposes: of the members that answer, by name
    """

    configuration: Mapping[str, Any] | None = None
    restart_parameters: Collection[str] = ()
    pending: Sequence[str] = ()
    restarts_in_place: bool = False
    primary: str = ""
    purposes: Mapping[str, str] = field(default_factory=dict)


def plan(
    cluster: Cluster,
    applied: Mapping[str, Record],
    running: Running,
    restarts_later: bool = False,
    secrets: Sequence[Secrets] = (),
) -> dict[str, list[str]]:
    """Return the changes of a deploy, grouped by what they cost.

    + applied: the records of the hosts in this run, by name
    + restarts_later: PostgreSQL is not restarted in this run
    + secrets: the current ones, then those that the deploy replaces them with
    """
    groups: defaultdict[str, list[str]] = defaultdict(list)
    known = [record for record in applied.values() if record.version]
    if new := [name for name, record in applied.items() if not record.version]:
        groups["sets up"] = [", ".join(new)]
    changed = _changed_settings(known, settings(cluster))
    for name, (old, value) in changed.items():
        groups[EFFECTS[name]] += _changes(name, old, value)
    if old_versions := {record.version for record in known} - {version()}:
        groups[NEW_UNITS].append(
            _change("version of this project", ", ".join(sorted(old_versions)), version())
        )
    hardware = cluster.hardware
    if hardware and any(record.hardware != asdict(hardware) for record in applied.values()):
        sizes = sizing.parameters(hardware, cluster.postgresql.parameters).items()
        hosts = "promotable member" if cluster.dedicated_ports else "database host"
        groups[f"sizes PostgreSQL for {hardware}, which every {hosts} has"] = [
            ", ".join(f"{name} = {value}" for name, value in sizes)
        ]
    _add_parameters(groups, cluster, running, [*applied], restarts_later)
    _add_durability(groups, cluster, running)
    _add_purposes(groups, cluster, running, [*applied])
    _add_secrets(groups, secrets, applied)
    return dict(groups)


def new_watchdog(cluster: Cluster) -> str:
    """Return what it means that a host gets a watchdog."""
    seconds = cluster.patroni.ttl - WATCHDOG_MARGIN
    return f"arms a watchdog, which resets the primary's host if Patroni hangs for {seconds} s"


def ends_sessions(groups: Iterable[str]) -> bool:
    """Return whether sessions of clients end in a deploy with these costs."""
    return any(cost in ENDING_SESSIONS or cost.startswith(RESTARTS) for cost in groups)


def changes_for_history(cluster: Cluster, applied: Iterable[Record]) -> list[str]:
    """Return the names of the settings that change. Only numbers and switches have their values.

    Any text can be a secret, and so can any value of PostgreSQL's parameters.
    """
    changes = set()
    wanted = settings(cluster)
    for record in applied:
        for name, new in wanted.items():
            old = record.settings.get(name, new) if record.version else new
            if isinstance(old, Mapping) and isinstance(new, Mapping):
                changes |= {f"{name}.{key}" for key in {*old, *new} if old.get(key) != new.get(key)}
            elif old != new:
                has_numbers = all(isinstance(each, int | float | None) for each in (old, new))
                changes.add(_change(name, old, new) if has_numbers else name)
    return sorted(changes)


def _changed_settings(
    applied: Iterable[Record], wanted: Mapping[str, Any]
) -> dict[str, tuple[Any, Any]]:
    """Return the old and the new value of the settings that differ on any host."""
    return {
        name: (record.settings.get(name), value)
        for record in applied
        for name, value in wanted.items()
        if name != PARAMETERS and record.settings.get(name) != value
    }


def _add_parameters(
    groups: dict[str, list[str]],
    cluster: Cluster,
    running: Running,
    hosts: Collection[str],
    restarts_later: bool,
) -> None:
    """Add PostgreSQL's parameters, which are compared with the running cluster."""
    if running.configuration is None:
        return
    patch = merge(running.configuration, dynamic_configuration(cluster)).patch
    old = running.configuration.get("postgresql", {}).get("parameters", {})
    reloads, restarts, in_place = list[str](), list[str](), running.restarts_in_place
    for name, value in patch.get("postgresql", {}).get("parameters", {}).items():
        changes = restarts if name in running.restart_parameters else reloads
        if only_adds_statements(name, old.get(name), value) and not names_statements(cluster):
            changes = groups.setdefault(NEXT_RESTART, [])
        changes.append(_change(f"{PARAMETERS}.{name}", old.get(name), value))
        in_place |= lowers(name, old.get(name), value)
    if reloads:
        groups["reloads PostgreSQL; sessions continue"] = reloads
    members = [member.name for member in cluster.postgres_members if member.name in hosts]
    if not restarts:
        members = [name for name in members if name in running.pending]
        restarts = ["a restart is pending from an earlier change"]
    if members and restarts_later:
        groups[f"postpones restarts of PostgreSQL on {listed(members)}"] = restarts
    elif members:
        order = f", one at a time, {'without a switchover' if in_place else SWITCHOVER}"
        several = order if len(members) > 1 else ""
        groups[f"{RESTARTS} {listed(members)}{several}"] = restarts


def _add_durability(groups: dict[str, list[str]], cluster: Cluster, running: Running) -> None:
    """Add a change of the durability, which the number of members can cause, too."""
    if not running.configuration or bool(running.configuration.get(STRICT)) == cluster.is_strict:
        return
    if cluster.is_strict:
        groups["enforces strict durability: writes stop while no replica is streaming"] = [
            'to let the primary continue alone, set cluster_durability = "quorum"'
        ]
    else:
        groups["ends strict durability"] = ["without a replica, commits have only one copy"]


def _add_purposes(
    groups: defaultdict[str, list[str]], cluster: Cluster, running: Running, hosts: Collection[str]
) -> None:
    """Add the members that get another purpose; raises ClusterError for the primary."""
    for name, old in running.purposes.items():
        new = cluster.host(name).purpose
        if new and name == running.primary:
            raise ClusterError(
                f"{name} is the primary, so it cannot become a dedicated replica",
                f"Run `{command('switchover')}` first.",
            )
        if old != new and name in hosts:
            groups[NEW_PURPOSE].append(_change(name, old or None, new or None))


def _add_secrets(
    groups: defaultdict[str, list[str]], secrets: Sequence[Secrets], applied: Mapping[str, Record]
) -> None:
    """Add what the deploy rotates, and the hosts that have missed an earlier rotation."""
    current = secrets[0].generation if secrets else 0
    if behind := [name for name, record in applied.items() if 0 < record.secrets < current]:
        groups["completes an earlier change of the secrets"] = [listed(behind)]
    for before, after in pairwise(secrets):
        if passwords := replaced_passwords(before, after):
            groups["rotates passwords; sessions continue"].append(", ".join(passwords))
        if before.backup_cipher != after.backup_cipher:
            groups["rotates the passphrase"].append("takes a full backup to each repository")
        if before.ca != after.ca:
            step = ca_rotation.stage(after.ca).value
            groups["rotates the CA; restarts etcd, one member at a time"].append(step)


def _changes(name: str, old: Any, new: Any) -> list[str]:
    """Return a line for the change of a setting; for a list such as access rules, one per item."""
    if not (isinstance(old, list) and any(isinstance(item, Mapping) for item in (*old, *new))):
        return [_change(name, old, new)]
    lines = [f"{name}: - {_item(item)}" for item in old if item not in new]
    lines += [f"{name}: + {_item(item)}" for item in new if item not in old]
    return lines or [f"{name}: another order"]


def _item(item: Mapping[str, Any]) -> str:
    values = {key: ",".join(map(str, v)) if isinstance(v, list) else v for key, v in item.items()}
    return " ".join(f"{key}={value}" for key, value in values.items() if value)


def _change(name: str, old: Any, new: Any) -> str:
    if isinstance(old, Mapping) and isinstance(new, Mapping):  # such as the roles by name
        differing = {key for key in new if key not in old or new[key] != old[key]}
        dropped = {key for key in differing if _is_absent(new[key])}
        kinds = {
            "new": differing - dropped - old.keys(),
            "changed": (differing - dropped) & old.keys(),
            "dropped": dropped,
            "removed": old.keys() - new.keys(),
        }
        lists = [f"{kind} {', '.join(sorted(keys))}" for kind, keys in kinds.items() if keys]
        return f"{name}: {'; '.join(lists)}"
    return f"{name}: {_text(old)} -> {_text(new)}"


def _is_absent(item: Any) -> bool:
    return isinstance(item, Mapping) and item.get("state") == "absent"


def _text(value: Any) -> str:
    text = "(not set)" if value is None else str(value)
    return text if len(text) <= LONGEST_VALUE else f"{text[: LONGEST_VALUE - 1]}…"
