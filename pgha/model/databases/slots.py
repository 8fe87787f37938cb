"""Logical replication slots on the primary, as the settings of their database describe them."""

from collections import Counter
from collections.abc import Collection, Iterator
from typing import NamedTuple

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Database, absent, present
from pgha.model.settings.parameters import ON
from pgha.model.sql import SHARED, Statement, literal, name_of

CREATED = "pgha.slots"
"""A parameter of each database that names the slots which deploys have created there.

If one of them does not exist, it was lost. A new one would silently skip all changes since then, so
a deploy never creates it again. Like the database, this parameter survives failovers and restores.
"""

LOST_HINT = 'See "A replication slot is lost" in docs/troubleshooting.md.'


def names(cluster: Cluster) -> list[str]:
    """Return the slots that the settings describe."""
    return [name for d in cluster.databases.values() for name in present(d.slots)]


def check(cluster: Cluster) -> None:
    """Raise ClusterError for slots that PostgreSQL could not create, or not copy to replicas."""
    slots = Counter(names(cluster))
    if slots and cluster.postgresql.version < 17:
        raise ClusterError(
            f"the replication slot {next(iter(slots))} needs PostgreSQL 17 or newer: with"
            f" {cluster.postgresql.version}, a failover would lose it",
            "Remove it from the settings until `pgha upgrade --major 18` has run.",
        )
    if not cluster.has_failover_slots:
        if slots:
            raise ClusterError(
                f"the replication slot {next(iter(slots))} needs wal_level = logical",
                'Add "wal_level": "logical" to postgresql_parameters.',
            )
        return
    if (name := max(slots, key=slots.__getitem__, default="")) and slots[name] > 1:
        raise ClusterError(f"two databases have a slot {name}", "Use another name in one of them.")
    feedback = cluster.postgresql.parameters.get("hot_standby_feedback", "on")
    if str(feedback).lower() not in ON:
        raise ClusterError(
            f"hot_standby_feedback is {feedback}, but logical replication needs it on",
            "Remove it from postgresql_parameters. A failover would lose the slots.",
        )


def changes(
    database: str, wanted: Database, existing: Collection[str], created: Collection[str]
) -> Iterator[Statement]:
    """Return the SQL that creates and drops the slots of a database.

    + created: the names in the parameter CREATED
    """
    new, dropped, _ = differences(wanted, existing, created)
    for name in new:
        # This waits until the open transactions have ended, but not for hours.
        function = "pg_catalog.pg_create_logical_replication_slot"
        arguments = f"{literal(name)}, {literal(wanted.slots[name].plugin)}, failover => true"
        yield Statement(
            database,
            f"SET statement_timeout = '1min'; SELECT {function}({arguments});"
            " RESET statement_timeout;",
        )
    for name in dropped:
        yield Statement(database, f"SELECT pg_catalog.pg_drop_replication_slot({literal(name)});")
    noted = {*created, *new} | (present(wanted.slots).keys() & {*existing})
    noted -= absent(wanted.slots).keys()
    if noted != {*created}:
        yield note(database, noted)


def note(database: str, names: Collection[str]) -> Statement:
    """Return the SQL that notes in a database which slots deploys have created there."""
    value = f"SET {CREATED} = {literal(','.join(sorted(names)))}" if names else f"RESET {CREATED}"
    return Statement(SHARED, f"ALTER DATABASE {name_of(database)} {value};")


class Differences(NamedTuple):
    """The slots to create and to drop, and those that were lost."""

    new: list[str]
    dropped: list[str]
    lost: list[str]


def differences(
    wanted: Database, existing: Collection[str], created: Collection[str]
) -> Differences:
    missing = present(wanted.slots).keys() - {*existing}
    return Differences(
        new=sorted(missing - {*created}),
        dropped=sorted(absent(wanted.slots).keys() & {*existing}),
        lost=sorted(missing & {*created}),
    )
