"""What PostgreSQL's data needs from its parameters. It would not start otherwise."""

from collections.abc import Mapping
from typing import Any, NotRequired, TypedDict

from pgha.model.errors import ClusterError
from pgha.model.systems.extensions import PRELOAD, split


class DataNeeds(TypedDict):
    """Replication slots and prepared transactions.

    + logical: the names of logical slots
    + libraries: shared_preload_libraries, if it comes from a file that Patroni's would override
    """

    slots: int
    logical: list[str]
    prepared: int
    libraries: NotRequired[str | None]


def require_for_data(host: str, parameters: Mapping[str, Any], needs: DataNeeds) -> None:
    """Require that parameters allow the libraries, slots and prepared transactions of a host."""
    libraries = needs.get("libraries") or ""
    if {*split(libraries)} - {*split(parameters.get(PRELOAD, ""))}:
        raise ClusterError(
            f"{host} loads {libraries} through postgresql.base.conf, which a deploy overrides",
            f'Add "{PRELOAD}": "{libraries}" to postgresql_parameters.',
        )
    if needs["logical"] and parameters["wal_level"] != "logical":
        slot = needs["logical"][0]
        raise ClusterError(
            f"cannot lower wal_level: {host} has the logical replication slot {slot}",
            'Keep it with "wal_level": "logical" in postgresql_parameters, or drop the slot:'
            f" SELECT pg_drop_replication_slot('{slot}').",
        )
    for name, default, existing, what in (
        ("max_replication_slots", 10, needs["slots"], "replication slots"),
        ("max_prepared_transactions", 0, needs["prepared"], "prepared transactions"),
    ):
        value = str(parameters.get(name, default))
        if value.isdecimal() and int(value) < existing:
            raise ClusterError(
                f"cannot lower {name}: {host} has {existing} {what}",
                f"Set it to {existing} or more in postgresql_parameters.",
            )
