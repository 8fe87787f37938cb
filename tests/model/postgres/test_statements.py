"""How an existing cluster gets pg_stat_statements: without a restart, and with its libraries."""

import json
from typing import Any

import pytest

from pgha.facts.patroni import PatroniStatus
from pgha.model.cluster import Cluster
from pgha.model.databases import installed_extensions
from pgha.model.deploy import record
from pgha.model.deploy.plan import NEXT_RESTART, Running, ends_sessions, plan
from pgha.model.errors import ClusterError
from pgha.model.postgres.patroni_config import APPLIED, dynamic_configuration, merge, parameters
from pgha.model.postgres.requirements import DataNeeds, require_for_data
from pgha.model.systems.extensions import PRELOAD, STATEMENTS
from tests.support.clusters import SECRETS, cluster_with
from tests.support.server_states import server


def existing(by_hand: str = "") -> dict[str, Any]:
    """Return the dynamic configuration of a cluster whose deploys have loaded no library."""
    live, applied = dynamic_configuration(cluster_with()), dynamic_configuration(cluster_with())
    del live["postgresql"]["parameters"][PRELOAD], applied["postgresql"]["parameters"][PRELOAD]
    live["postgresql"]["parameters"] |= {PRELOAD: by_hand} if by_hand else {}
    return live | {APPLIED: applied}


def costs(cluster: Cluster, live: dict[str, Any]) -> list[str]:
    records = {host.name: record.declared(cluster, host, SECRETS) for host in cluster.hosts}
    return [*plan(cluster, records, Running(live, {PRELOAD}))]


@pytest.mark.parametrize("by_hand", ["", "citus, auto_explain"])
def test_the_library_waits_for_the_next_restart(cluster: Cluster, by_hand: str) -> None:
    assert costs(cluster, existing(by_hand)) == [NEXT_RESTART]


def test_settings_that_name_it_get_their_restart() -> None:
    cluster = cluster_with(postgresql_databases={"app": {"extensions": [STATEMENTS]}})
    assert ends_sessions(costs(cluster, existing()))


def test_libraries_that_were_added_with_patronictl_stay(cluster: Cluster) -> None:
    desired = dynamic_configuration(cluster)
    patch = merge(existing("citus"), desired).patch
    assert patch == {"postgresql": {"parameters": {PRELOAD: f"citus,{STATEMENTS}"}}}
    assert merge(existing(f"citus, {STATEMENTS}"), desired).patch == {}


def test_libraries_of_the_base_file_are_not_overridden(cluster: Cluster) -> None:
    needs = DataNeeds(slots=0, logical=[], prepared=0, libraries="citus")
    with pytest.raises(ClusterError, match="node1 loads citus"):
        require_for_data("node1", parameters(cluster), needs)


@pytest.mark.parametrize(
    ("changes", "is_pending"),
    [
        ({PRELOAD: ("", STATEMENTS)}, False),
        ({PRELOAD: ("pg_cron", f"{STATEMENTS},pg_cron")}, False),
        ({PRELOAD: ("", f"{STATEMENTS},pg_cron")}, True),
        ({PRELOAD: ("pg_cron", STATEMENTS)}, True),
        ({PRELOAD: ("", STATEMENTS), "max_connections": ("100", "200")}, True),
    ],
)
def test_only_other_changes_are_a_pending_restart(
    changes: dict[str, Any], is_pending: bool
) -> None:
    reasons = {name: {"old_value": old, "new_value": new} for name, (old, new) in changes.items()}
    answer = json.dumps({"pending_restart": True, "pending_restart_reason": reasons})
    (member,) = PatroniStatus().process([f"node1 {answer}"])
    assert (member.pending_restart, member.awaits_statements) == (is_pending, not is_pending)


def test_the_extension_is_created_once() -> None:
    state = server({}, {})
    assert [*installed_extensions.own(state)] == []
    state["has_statements"] = False
    assert [each.database for each in installed_extensions.own(state)] == ["postgres"]
