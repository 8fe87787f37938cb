"""Which parameters preflight refuses on a running member."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any

from pgha.model.cluster import Node
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.postgres.patroni_config import dynamic_configuration
from pgha.operations.patroni import parameters
from tests.support import harness
from tests.support.clusters import DEFAULTS, cluster_with

STARTS = {"memory_mib": 700, "huge_pages": 350}
NOTHING = {"slots": 0, "logical": [], "prepared": 0}


def live(**values: Any) -> dict[str, Any]:
    """Return the dynamic configuration of the default settings, with other parameters."""
    document = dynamic_configuration(cluster_with())
    document["postgresql"]["parameters"] |= values
    return document


def refusal(
    live: dict[str, Any],
    case: Mapping[str, Any] = MappingProxyType({}),
    rules: Sequence[Mapping[str, Any]] = DEFAULTS["postgresql_access_rules"],
    wanted: Mapping[str, Any] = MappingProxyType({}),
    **facts: Any,
) -> str:
    """Return why preflight refuses a run, or the hosts that need no further test.

    Reading any other fact raises KeyError.

    + rules: the access rules at the last deploy
    + wanted: the settings that have changed since then
    """
    cluster = cluster_with(**wanted)
    here = harness.FakeHost("node1", {}, cluster, harness.Outcome())
    here.facts = facts
    node = Node(cluster, cluster.host("node1"), harness.PLATFORMS["debian"])
    with harness._fake_pyinfra(case, cluster, here):
        try:
            settings = record.settings(cluster_with(postgresql_access_rules=rules))
            parameters.refuse_invalid(node, live, Record(settings=settings))
            return ", ".join(parameters._tested())
        except ClusterError as error:
            return str(error)


def test_applied_parameters_are_not_tested_again() -> None:
    assert refusal(live()) == "node1"


def test_new_access_rules_are_tested_with_the_running_parameters() -> None:
    error = refusal(
        live(), rules=[], TemporaryInstance={"rule": "no such option"}, ExistingNeeds=NOTHING
    )
    assert "pg_hba.conf would contain an error: no such option" in error


def test_a_host_without_postgresql_is_tested_later() -> None:
    assert refusal({}, TemporaryInstance=None) == ""


def test_new_parameters_start() -> None:
    old = live(max_connections=999)
    assert refusal(old, TemporaryInstance=STARTS, ExistingNeeds=NOTHING) == "node1"


def test_new_parameters_do_not_start() -> None:
    error = refusal(live(max_connections=999), TemporaryInstance={"error": "no such library"})
    assert "PostgreSQL on node1 does not start with the new parameters: no such library" in error


def test_a_library_is_tested_later_if_this_run_installs_packages() -> None:
    facts: dict[str, Any] = {"TemporaryInstance": STARTS, "ExistingNeeds": NOTHING}
    library = {"postgresql_parameters": {"shared_preload_libraries": "timescaledb"}}
    packages = {"postgresql_packages": ["postgresql-18-timescaledb"]}
    assert refusal(live(), wanted=library, **facts) == "node1"
    assert refusal(live(), wanted=library | packages, **facts) == ""


def test_members_outside_the_run_are_tested_too() -> None:
    case = {
        "active": ["node1"],
        "peers": {"node2": "unreachable", "node3": {"TemporaryInstance": {"error": "no library"}}},
    }
    error = refusal(
        live(max_connections=999), case, TemporaryInstance=STARTS, ExistingNeeds=NOTHING
    )
    assert "PostgreSQL on node3 does not start with the new parameters: no library" in error


def test_a_logical_slot_keeps_wal_level() -> None:
    old, needs = live(wal_level="logical"), NOTHING | {"slots": 1, "logical": ["cdc"]}
    error = refusal(old, TemporaryInstance=STARTS, ExistingNeeds=needs)
    assert "cannot lower wal_level: node1 has the logical replication slot cdc" in error


def test_unreadable_slots_keep_wal_level_but_nothing_else() -> None:
    error = refusal(live(wal_level="logical"), TemporaryInstance=STARTS, ExistingNeeds=None)
    assert "could not read the replication slots of node1" in error
    down = live(shared_preload_libraries="none")
    assert refusal(down, TemporaryInstance=STARTS, ExistingNeeds=None) == "node1"
