"""Logical replication slots: the SQL that creates them, and their health check."""

from typing import Any

import pytest

from pgha.facts.databases import LogicalSlot, MemberSlots
from pgha.model.cluster import Cluster, Node
from pgha.model.databases import slots
from pgha.model.errors import ClusterError, NotReady
from pgha.model.postgres.access import pg_hba
from pgha.model.postgres.patroni_config import dynamic_configuration
from pgha.model.safety import PatroniMember
from pgha.model.settings.databases import Database
from pgha.operations.checks import slots as check
from pgha.operations.checks.result import NOTHING, CheckResult
from pgha.operations.patroni import failover_slots
from pgha.operations.procedures import switchover
from tests.support import harness
from tests.support.clusters import DEFAULTS, SECRETS, cluster_with

CDC = Database.model_validate({"slots": {"cdc": {}}})
DROPPED = Database.model_validate({"slots": {"cdc": {"state": "absent"}}})
PARAMETERS = DEFAULTS["postgresql_parameters"] | {"wal_level": "logical"}


def with_slot(**settings: Any) -> Cluster:
    databases = {"app": {"owner": "app", "slots": {"cdc": {}}}}
    given = {"postgresql_parameters": PARAMETERS, "postgresql_databases": databases}
    return cluster_with(**given | settings)


def sql(wanted: Database, existing: list[str], created: list[str]) -> list[str]:
    return [change.text for change in slots.changes("app", wanted, existing, created)]


def test_a_new_slot_is_created_and_noted() -> None:
    created, noted = sql(CDC, [], [])
    assert "pg_create_logical_replication_slot('cdc', 'pgoutput', failover => true)" in created
    assert noted == "ALTER DATABASE \"app\" SET pgha.slots = 'cdc';"
    assert sql(CDC, ["cdc"], ["cdc"]) == []


def test_an_interrupted_deploy_is_completed() -> None:
    assert sql(CDC, ["cdc"], []) == ["ALTER DATABASE \"app\" SET pgha.slots = 'cdc';"]


def test_a_lost_slot_is_not_created_again() -> None:
    assert sql(CDC, [], ["cdc"]) == []
    assert slots.differences(CDC, [], ["cdc"]) == ([], [], ["cdc"])


def test_a_slot_is_dropped_only_if_it_is_absent() -> None:
    assert sql(Database.model_validate({}), ["cdc"], ["cdc"]) == []
    forget = 'ALTER DATABASE "app" RESET pgha.slots;'
    assert sql(DROPPED, ["cdc"], ["cdc"]) == [
        "app: SELECT pg_catalog.pg_drop_replication_slot('cdc');",
        forget,
    ]
    assert sql(DROPPED, [], ["cdc"]) == [forget]


def test_replicas_can_copy_the_slots() -> None:
    configuration = dynamic_configuration(with_slot())
    assert configuration["ignore_slots"] == [{"type": "logical"}]
    assert configuration["postgresql"]["parameters"]["sync_replication_slots"] == "on"
    line = "hostssl postgres replicator 10.0.0.12/32 scram-sha-256"
    assert line in pg_hba(with_slot())
    assert line not in pg_hba(cluster_with())


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"postgresql_parameters": {}}, "the replication slot cdc needs wal_level = logical"),
        (
            {"postgresql_parameters": PARAMETERS | {"hot_standby_feedback": "off"}},
            "hot_standby_feedback is off",
        ),
        (
            {
                "postgresql_databases": {
                    name: {"owner": "app", "slots": {"cdc": {}}} for name in "ab"
                }
            },
            "two databases have a slot cdc",
        ),
    ],
)
def test_slots_that_cannot_work_are_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(ClusterError, match=problem):
        with_slot(**settings)


def slot(**changes: Any) -> LogicalSlot:
    healthy = LogicalSlot(
        survives=True, is_copy=False, is_lost=False, is_active=False, retained_mib=3
    )
    return {**healthy, **changes}  # type: ignore[typeddict-item]


def outcome(primary: dict[str, LogicalSlot], copy: LogicalSlot | None = None) -> tuple[str, str]:
    copies = {"cdc": copy or slot(is_copy=True)}
    result = check.evaluate(
        with_slot(),
        {
            "node1": MemberSlots(in_recovery=True, slots=copies),
            "node2": MemberSlots(in_recovery=False, slots=primary),
        },
    )
    assert result
    return result.status, result.evidence


def test_slots_with_copies_pass() -> None:
    assert outcome({"cdc": slot()}) == ("ok", "cdc retains 3 MiB of WAL")


@pytest.mark.parametrize(
    ("primary", "copy", "problem"),
    [
        ({}, None, "cdc does not exist"),
        ({"cdc": slot(is_lost=True)}, None, "cdc is lost"),
        ({"cdc": slot(retained_mib=2100)}, None, "retains 2100 MiB of WAL, and is lost at 4096"),
        ({"cdc": slot(retained_mib=2100, is_active=True)}, None, "connected, but confirms nothing"),
        ({"cdc": slot(), "own": slot(survives=False)}, None, "own has no copies"),
        ({"cdc": slot()}, slot(is_copy=False), "node1 has no complete copy of cdc"),
    ],
)
def test_slots_that_would_be_lost_fail(
    primary: dict[str, LogicalSlot], copy: LogicalSlot | None, problem: str
) -> None:
    status, evidence = outcome(primary, copy)
    assert status == "failed"
    assert problem in evidence


def test_without_a_primary_there_is_no_result() -> None:
    assert check.evaluate(with_slot(), {}) is None


def test_members_without_logical_replication_report_nothing() -> None:
    cluster = cluster_with()
    node = Node(cluster, cluster.host("node1"), harness.PLATFORMS["debian"])
    assert check.collect(node, SECRETS) is NOTHING


def test_postgresql_19_can_have_slots_that_no_setting_provides_for() -> None:
    def evaluate(slots: dict[str, LogicalSlot]) -> CheckResult | None:
        member = MemberSlots(in_recovery=False, slots=slots)
        return check.evaluate(cluster_with(postgresql_version=19), {"node1": member})

    assert evaluate({}) is None
    result = evaluate({"own": slot()})
    assert result
    assert result.status == "failed"
    assert "own would be lost" in result.evidence


@pytest.mark.parametrize(
    ("exists", "copies", "is_refused"),
    [
        (True, {"cdc": slot(is_copy=True)}, False),
        (True, {"cdc": slot()}, True),
        (True, {}, True),
        (False, {"cdc": slot(is_copy=True)}, True),
        (False, {}, False),
    ],
)
def test_the_primary_waits_until_replicas_have_the_same_slots(
    monkeypatch: pytest.MonkeyPatch, exists: bool, copies: dict[str, LogicalSlot], is_refused: bool
) -> None:
    monkeypatch.setattr(failover_slots, "changed_slots", lambda: {"cdc": exists})
    replica = {"LogicalSlots": MemberSlots(in_recovery=True, slots=copies)}
    case = {
        "cluster": {"postgresql_parameters": PARAMETERS},
        "facts": {
            "AdvancedSlots": {"cdc": "0/3000060"},
            "LogicalSlots": MemberSlots(in_recovery=False, slots={"cdc": slot()}),
        },
        "peers": dict.fromkeys(("node2", "node3"), replica),
    }
    refusal = harness.run(failover_slots.wait_copied, case).refusal
    assert (refusal is not None) == is_refused


@pytest.mark.parametrize(
    ("candidate", "with_copy", "problem"),
    [
        (None, "node3", None),  # node2 has less lag, but not the slot
        ("node3", "node3", None),
        ("node2", "node3", "node2 does not have copies of all replication slots"),
        (None, "", "does not have copies of all replication slots"),
    ],
)
def test_a_switchover_needs_a_replica_with_all_slots(
    candidate: str | None, with_copy: str, problem: str | None
) -> None:
    members = [
        PatroniMember("node1", "leader", "running"),
        PatroniMember("node2", "quorum_standby", "streaming", lag=0),
        PatroniMember("node3", "quorum_standby", "streaming", lag=8),
    ]
    own = MemberSlots(in_recovery=False, slots={"cdc": slot()})
    cluster = with_slot()
    here = harness.FakeHost("node1", {"LogicalSlots": own}, cluster, harness.Outcome())
    peers = {
        name: {
            "LogicalSlots": MemberSlots(
                in_recovery=True, slots={"cdc": slot(is_copy=name == with_copy)}
            )
        }
        for name in ("node2", "node3")
    }
    node = Node(cluster, cluster.host("node1"), harness.PLATFORMS["debian"])
    with harness._fake_pyinfra({"peers": peers}, cluster, here):
        if problem:
            with pytest.raises(NotReady, match=problem):
                switchover._plan(node, members, candidate)
        else:
            assert switchover._plan(node, members, candidate)[1].name == "node3"
