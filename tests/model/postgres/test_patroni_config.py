"""Merging settings into the dynamic configuration: examples, and generated documents."""

import copy
from collections.abc import Mapping
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pgha.model.postgres.patroni_config import APPLIED, dynamic_configuration, merge, parameters
from tests.support.clusters import cluster_with


def patroni_merge(config: dict[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    """Apply a patch like Patroni's `patch_config`.

    None removes a key, dictionaries are merged, and a value is replaced if its text differs.
    """
    config = copy.deepcopy(config)
    for name, value in patch.items():
        if value is None:
            config.pop(name, None)
        elif isinstance(config.get(name), dict) and isinstance(value, dict):
            config[name] = patroni_merge(config[name], value)
        elif name not in config or isinstance(value, dict) or str(config[name]) != str(value):
            config[name] = copy.deepcopy(value)
    return config


def flat(document: Mapping[str, Any], path: tuple[str, ...] = ()) -> dict[tuple[str, ...], Any]:
    values: dict[tuple[str, ...], Any] = {}
    for key, value in document.items():
        key_path = (*path, key)
        values |= flat(value, key_path) if isinstance(value, dict) else {key_path: value}
    return values


# Small documents with few keys, so that they overlap. Lower-case keys have values, and upper-case
# keys have documents.
LEAVES = st.dictionaries(
    st.sampled_from("abc"), st.sampled_from([1, 2, 30, "on", "off", "2GB"]), max_size=3
)


@st.composite
def documents(draw: st.DrawFn, depth: int = 2) -> dict[str, Any]:
    document: dict[str, Any] = dict(draw(LEAVES))
    if depth:
        for name in draw(st.sets(st.sampled_from("PQ"))):
            if inner := draw(documents(depth - 1)):
                document[name] = inner
    return document


@given(live=documents(), applied=documents(), desired=documents())
def test_the_patch_applies_the_settings_and_changes_nothing_else(
    live: dict[str, Any], applied: dict[str, Any], desired: dict[str, Any]
) -> None:
    before = live | ({APPLIED: applied} if applied else {})
    after = flat(patroni_merge(before, merge(before, desired).patch))
    merged = {path: value for path, value in after.items() if path[0] != APPLIED}
    settings, dropped = flat(desired), flat(applied).keys() - flat(desired).keys()
    foreign = {p: v for p, v in flat(live).items() if p not in settings and p not in dropped}
    assert merged == settings | foreign
    assert {p[1:]: v for p, v in after.items() if p[0] == APPLIED} == settings


@given(live=documents(), applied=documents(), desired=documents())
def test_a_second_merge_changes_nothing(
    live: dict[str, Any], applied: dict[str, Any], desired: dict[str, Any]
) -> None:
    before = live | {APPLIED: applied}
    after = patroni_merge(before, merge(before, desired).patch)
    again = merge(after, desired)
    assert (again.patch, again.lines) == ({}, ())


@given(live=documents(), applied=documents(), desired=documents())
def test_each_changed_key_is_listed(
    live: dict[str, Any], applied: dict[str, Any], desired: dict[str, Any]
) -> None:
    before = live | {APPLIED: applied}
    current, settings = flat(live), flat(desired)
    changed = {p for p in settings if current.get(p) != settings[p]}
    changed |= {p for p in flat(applied) if p not in settings and p in current}
    listed = [line.partition(":")[0] for line in merge(before, desired).lines]
    assert listed == [".".join(path) for path in sorted(changed)]


def test_merge() -> None:
    live = {
        "ttl": 30,
        "postgresql": {"parameters": {"work_mem": "4MB", "jit": "off", "theirs": "on"}},
        APPLIED: {"ttl": 30, "postgresql": {"parameters": {"work_mem": "4MB", "jit": "off"}}},
    }
    desired = {"ttl": 40, "postgresql": {"parameters": {"work_mem": "8MB", "new": 1}}}
    result = merge(live, desired)
    assert result.lines == (
        "postgresql.parameters.jit: 'off' -> (not set)",
        "postgresql.parameters.new: (not set) -> 1",
        "postgresql.parameters.work_mem: '4MB' -> '8MB'",
        "ttl: 30 -> 40",
    )
    parameters = {"jit": None, "new": 1, "work_mem": "8MB"}
    changes = {"ttl": 40, "postgresql": {"parameters": parameters}}
    assert result.patch == {**changes, APPLIED: changes}


def test_merge_into_a_cluster_without_a_record() -> None:
    live = {"ttl": 30, "loop_wait": 10, "theirs": {"kept": True}}
    result = merge(live, {"ttl": 30})
    assert result.lines == ()
    assert result.patch == {APPLIED: {"ttl": 30}}


def test_merge_after_a_key_was_removed_by_hand() -> None:
    result = merge({APPLIED: {"gone": 1}}, {})
    assert result.lines == ()
    assert result.patch == {APPLIED: {"gone": None}}


# Patroni replaces a value only if its text differs, so a patch for these would never end.
SAME_TEXT = [("100", 100), (100, "100"), ("1.1", 1.1)]


@pytest.mark.parametrize(("live", "desired"), SAME_TEXT)
def test_values_with_the_same_text_are_equal(live: Any, desired: Any) -> None:
    before = {"x": live, APPLIED: {"x": live}}
    after = patroni_merge(before, merge(before, {"x": desired}).patch)
    assert merge(after, {"x": desired}).patch == {}


# Equal in Python, but not for Patroni.
DIFFERENT_TEXT = [(1, True), (True, 1), (0, False), (1, 1.0)]


@pytest.mark.parametrize(("live", "desired"), DIFFERENT_TEXT)
def test_values_with_different_text_are_replaced(live: Any, desired: Any) -> None:
    before = {"x": live, APPLIED: {"x": live}}
    after = patroni_merge(before, merge(before, {"x": desired}).patch)
    assert repr(after["x"]) == repr(desired)


@pytest.mark.parametrize(
    ("live", "applied", "desired"),
    [
        ({"x": 1}, {"x": 1}, {"x": {"y": 1}}),
        ({"x": {"y": 1}}, {"x": {"y": 1}}, {"x": 1}),
        ({"x": 1}, {}, {"x": {"y": 1}}),
    ],
    ids=["value_to_document", "document_to_value", "foreign_value_to_document"],
)
def test_a_value_and_a_document_can_replace_each_other(
    live: dict[str, Any], applied: dict[str, Any], desired: dict[str, Any]
) -> None:
    before = live | {APPLIED: applied}
    after = patroni_merge(before, merge(before, desired).patch)
    assert after == desired | {APPLIED: desired}


@pytest.mark.parametrize("members", range(2, 10))
def test_a_replica_takes_over_when_a_minority_of_the_members_is_lost(members: int) -> None:
    groups = {f"node{number}": ["postgres"] for number in range(1, members + 1)}
    addresses = {name: f"10.0.1.{number}" for number, name in enumerate(groups, 1)}
    removed: dict[str, list[str]] = {
        name: [] for name in ("node1", "node2", "node3") if name not in groups
    }
    cluster = cluster_with(
        groups=removed | groups | {"etcd1": ["etcd"]}, addresses=addresses | {"etcd1": "10.0.2.1"}
    )
    confirming = dynamic_configuration(cluster)["synchronous_node_count"]
    # Patroni's rule (QuorumStateResolver): a replica needs the votes of `quorum` other replicas.
    quorum = (members - 1) - confirming
    lost = max(1, (members - 1) // 2)  # the primary among them
    assert quorum <= members - lost - 1


def test_lock_waits_are_not_logged_every_two_seconds() -> None:
    """Before PostgreSQL 19, each check of the client repeats the message of log_lock_waits."""
    assert parameters(cluster_with())["client_connection_check_interval"] == "30s"
