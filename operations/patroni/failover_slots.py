"""Replication slots: a service on each member keeps them usable."""

from collections.abc import Sequence
from contextlib import suppress

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.databases import AdvancedSlots, LogicalSlot, LogicalSlots
from pgha.facts.patroni import PatroniConfig
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.safety import PatroniMember
from pgha.model.systems.versions import Feature
from pgha.model.tasks import command
from pgha.operations import Commands, operation, packages, run
from pgha.operations.postgresql.databases import changed_slots
from pgha.operations.util import files, services
from pgha.operations.util.files import File
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once
from pgha.operations.util.wait import wait_until

SCRIPT, UNIT = "/usr/local/bin/pgha-failover-slots", "pgha-failover-slots.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
# The service sets this parameter on each member, since Patroni 4.1 does not.
PARAMETER = "synchronized_standby_slots"
# A replica looks for new slots every 30 s at least, and needs two looks.
COPIED_SECONDS = 180.0


@operation("Keep replication slots after a failover")
def configure(node: Node) -> Commands:
    """Run the service if wal_level is logical, or for an older Patroni; remove it otherwise."""
    if node.cluster.has_failover_slots or _needs_renewal(node):
        yield from _run_service(node)
    elif UNIT_FILE in files.read([], also=[UNIT_FILE])["paths"]:
        yield StringCommand(f"systemctl disable --now {UNIT} && rm -f {UNIT_FILE} {SCRIPT}")
    else:
        host.noop("Patroni keeps the slots usable")


def _needs_renewal(node: Node) -> bool:
    """Before PostgreSQL 17, a replica streams with an invalid slot, and nothing waits for it."""
    version = node.cluster.postgresql.version
    return version >= 17 and not packages.supports(node, Feature.SLOT_RENEWAL)


def _run_service(node: Node) -> Commands:
    values = {**node.server, "script": SCRIPT}
    desired = [
        File(SCRIPT, files.render("patroni/pgha-failover-slots.j2", **values), mode="755"),
        File(UNIT_FILE, files.render("patroni/pgha-failover-slots.service.j2", **values)),
    ]
    yield from services.apply(UNIT, desired, [SCRIPT, UNIT_FILE])


@operation("Wait until replicas have copied new replication slots")
def wait_copied(node: Node) -> None:
    """Wait until the replicas of this run have the slots that this run has created or dropped.

    Without a subscriber, no replica could complete its copy, and a failover would lose the slot.
    With an old copy, no replica could start with a lower wal_level.
    """
    active = run.active_hosts()
    members = [member for member in node.cluster.promotable_members if member.name in active]
    positions = {name: "" for name, exists in changed_slots().items() if exists}

    def is_copied() -> bool:
        own = read(LogicalSlots, **node.server)
        if own is None or own["in_recovery"]:
            return True  # the primary waits for this replica
        if positions:
            advanced = read(AdvancedSlots, fresh=True, **node.server, positions=positions)
            positions.update(advanced or {})
        return all(_has_changed(node, member.name) for member in members if member != node.host)

    if changed_slots():
        wait_until(
            f"copies of {', '.join(changed_slots())} on the replicas", is_copied, COPIED_SECONDS,
            "Look at `journalctl -u patroni` on the replicas.",
        )  # fmt: skip
    host.noop("the replicas have the same slots")


@operation("Wait until this replica has copied the replication slots")
def wait_for_copies(node: Node) -> None:
    """Give a new replica time to copy the slots. The health checks report those that it lacks."""
    active = set(run.active_hosts()) - {node.name}
    others = [member.name for member in node.cluster.postgres_members if member.name in active]

    def has_copies() -> bool:
        own = read(LogicalSlots, fresh=True, **node.server)
        is_primary = own is not None and not own["in_recovery"]
        return is_primary or not any(missing_copies(node, name, node.name) for name in others)

    if node.cluster.has_failover_slots and not node.host.is_dedicated:
        with suppress(ClusterError):  # a copy is complete only when its subscriber has connected
            wait_until("copies of the replication slots", has_copies, COPIED_SECONDS, "")
    host.noop("waiting changes nothing")


def _has_changed(node: Node, replica: str) -> bool:
    """Return whether a replica has copied the slots that this run has created or dropped."""
    copies = _read(node, replica)
    return all(
        name in copies and copies[name]["is_copy"] if exists else name not in copies
        for name, exists in changed_slots().items()
    )


def missing_copies(node: Node, primary: str, replica: str) -> list[str] | None:
    """Return the slots that a promotion of a replica would lose; None if that is unknown."""
    original = read(LogicalSlots, on=primary, fresh=True, **node.server)
    if original is None:
        return None
    if node.cluster.other and original["in_recovery"]:
        return []  # at a site that follows: PostgreSQL copies slots only from a primary
    copies = _read(node, replica)
    return [
        name
        for name, slot in original["slots"].items()
        if slot["survives"] and not slot["is_lost"]
        and not (name in copies and copies[name]["is_copy"])
    ]  # fmt: skip


def with_copies(node: Node, members: Sequence[PatroniMember]) -> list[PatroniMember]:
    """Return the primary, and the replicas that have copies of all its slots."""
    primary = next((member.name for member in members if member.is_leader), "")
    if not (primary and (node.cluster.has_failover_slots or _is_configured(node, primary))):
        return list(members)
    missing = {m.name: missing_copies(node, primary, m.name) for m in members if not m.is_leader}
    if None in missing.values():
        raise ClusterError(
            f"cannot switch over: could not read the replication slots of {primary}",
            "End some of its sessions if it has no free connection."
            f" `{command('switchover', force='yes')}` may lose slots.",
            hosts=[primary],
        )
    return [member for member in members if not missing.get(member.name)]


@once
def _is_configured(node: Node, primary: str) -> bool:
    """Return whether the running cluster copies slots. It can differ from the settings."""
    url = node.cluster.rest_url(node.cluster.host(primary))
    configuration = read(PatroniConfig, url=url)
    if configuration is None:
        return True  # unknown, so read the slots
    parameters = configuration.get("postgresql", {}).get("parameters", {})
    return bool(parameters.get("sync_replication_slots") == "on")


def _read(node: Node, name: str) -> dict[str, LogicalSlot]:
    found = read(LogicalSlots, on=name, fresh=True, **node.server)
    return found["slots"] if found else {}
