"""Hosts that leave a cluster: the inventory without them, and when they may not leave."""

from itertools import product
from pathlib import Path
from typing import Any

import pytest

from pgha.model.deploy.membership import ListedHost, is_described, refuse_running
from pgha.model.errors import ClusterError
from pgha.model.inventory.editing import without_hosts
from pgha.model.inventory.removal import etcd_order, primary_to_move
from pgha.model.safety import EtcdMember, PatroniMember
from tests.support.clusters import cluster_with
from tests.support.refusals import in_form, refusal

NODE = ("etcd", "postgres")
FIVE: dict[str, Any] = {
    "groups": {"node4": NODE, "node5": NODE},
    "addresses": {"node4": "10.0.0.14", "node5": "10.0.0.15"},
}


def names(group: str, **changes: Any) -> list[str]:
    return [host.name for host in cluster_with(**changes).group(group)]


# --- what remains of the inventory ------------------------------------------------------------


def test_hosts_leave_all_their_groups() -> None:
    assert names("", leaving="node2, node4", **FIVE) == [
        "node1", "node3", "haproxy", "pgbackrest", "node5",
    ]  # fmt: skip


def test_a_host_leaves_one_group() -> None:
    options = {"leaving": "node3", "leaving_group": "postgres"}
    assert names("postgres", **options) == ["node1", "node2"]
    assert names("etcd", **options) == ["node1", "node2", "node3"]


def test_a_new_etcd_member_takes_the_place_of_one_that_leaves() -> None:
    groups = {"pgbackrest": ("pgbackrest", "etcd")}
    assert "an even number" in refusal(groups=groups).problem
    assert names("etcd", groups=groups, leaving="node3") == ["node1", "node2", "pgbackrest"]


@pytest.mark.parametrize(
    ("leaving", "problem", "hint"),
    [
        ("node3", "etcd would have 2 members", "`etcd = etcd + pgbackrest`"),
        ("haproxy", "no host would be left in the group haproxy", "deploy first"),
        ("node1,node2,node3", "no host would be left in the group postgres", "day2/destroy.py"),
        ("pgbackrest", "it is the repository host", "Replace a host"),
    ],
)
def test_the_rest_has_to_be_a_cluster(leaving: str, problem: str, hint: str) -> None:
    error = refusal(leaving=leaving)
    assert problem in error.problem
    assert hint in error.hint


def test_strict_durability_keeps_its_last_replica() -> None:
    assert "has no replica" in refusal(leaving="node2,node3", cluster_durability="strict").problem


# --- members that the inventory lacks ---------------------------------------------------------


def test_a_member_with_a_new_name_or_address_is_still_described() -> None:
    cluster = cluster_with()
    assert is_described(ListedHost("postgres", "db2", "10.0.0.12"), cluster)
    assert is_described(ListedHost("postgres", "node2", "10.0.0.99"), cluster)
    assert not is_described(ListedHost("haproxy", "node2", "10.0.0.12"), cluster)


@pytest.mark.parametrize(
    ("members", "problem", "command"),
    [
        (
            [
                ListedHost("postgres", "node4", "", True),
                ListedHost("postgres", "node5", "", True, True),
            ],
            "node5 is the primary, but is not in the group postgres",
            "pgha remove node5,node4",
        ),
        (
            [ListedHost("postgres", "node4", "", True), ListedHost("etcd", "node4", "", True)],
            "node4 is a running replica, but is not in the group postgres",
            "pgha remove node4",
        ),
        ([ListedHost("etcd", "node4", "", True)], "is a running etcd member", "pgha remove node4"),
        ([ListedHost("haproxy", "node1", "", True)], "HAProxy", "pgha remove node1 --from haproxy"),
    ],
)
def test_no_running_member_may_leave_the_inventory(
    members: list[ListedHost], problem: str, command: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pgha.model.tasks.has_own_commands", True)
    with pytest.raises(ClusterError) as caught:
        refuse_running([ListedHost("postgres", "lost", ""), *members], cluster_with())
    assert problem in in_form(caught.value).problem
    assert f"`{command}`" in caught.value.hint


def test_a_stopped_member_may_leave_the_inventory() -> None:
    refuse_running([ListedHost("postgres", "node4", "10.0.0.14")], cluster_with())


# --- PostgreSQL -------------------------------------------------------------------------------


def members(**states: str) -> list[PatroniMember]:
    return [
        PatroniMember(name, "leader" if state == "running" else "replica", state)
        for name, state in states.items()
    ]


def test_only_a_primary_that_leaves_is_moved() -> None:
    assert primary_to_move(members(a="running", b="streaming"), ["b"]) == "a"
    assert primary_to_move(members(a="running", b="unreachable"), ["a"]) == ""


@pytest.mark.parametrize(
    ("states", "problem"),
    [
        ({"a": "streaming", "b": "unreachable"}, "no primary is running"),
        ({"a": "starting", "b": "running"}, "while a is starting"),
        ({"b": "running"}, "the last database host"),
    ],
)
def test_no_data_is_deleted_unless_the_others_have_it(states: dict[str, str], problem: str) -> None:
    with pytest.raises(ClusterError) as caught:
        primary_to_move(members(**states), ["a"])
    assert problem in in_form(caught.value).problem


# --- etcd -------------------------------------------------------------------------------------


@pytest.mark.parametrize("size", [1, 2, 3, 4, 5])
def test_no_removal_of_etcd_members_loses_the_quorum(size: int) -> None:
    """For every choice of members that stay, and of members that are down."""
    everyone = [EtcdMember(f"{n}", f"node{n}", f"https://10.0.0.{n}:2380") for n in range(size)]
    allowed = 0
    for states in product(product([True, False], repeat=2), repeat=size):
        staying = [m.address for m, (stays, _) in zip(everyone, states, strict=True) if stays]
        healthy = {m.address for m, (_, is_up) in zip(everyone, states, strict=True) if is_up}
        if len(healthy) <= size // 2:
            continue  # etcd reports no members
        try:
            order = etcd_order(everyone, staying, healthy)
        except ClusterError as error:
            in_form(error)
            assert not staying or not healthy.issuperset(staying)
            continue
        allowed, left = allowed + 1, {member.address for member in everyone}
        for member in order:
            left.remove(member.address)
            assert len(left & healthy) > len(left) // 2
        assert left == {*staying}
    assert allowed


# --- the inventory's file ---------------------------------------------------------------------

INVENTORY = """_ssh = {"ssh_user": "deploy"}
_nodes = [
    ("node1", {"ssh_hostname": "10.0.0.11", **_ssh}),
    ("node2", {  # in another rack
        "ssh_hostname": "10.0.0.12", **_ssh}),
    ("node3", {"ssh_hostname": "10.0.0.13", **_ssh}),
]
postgres = _nodes  # PostgreSQL and Patroni
"""


def test_only_the_lines_of_a_host_are_deleted(tmp_path: Path) -> None:
    (path := tmp_path / "inventory.py").write_text(INVENTORY)
    lines = INVENTORY.splitlines(keepends=True)
    assert without_hosts(path, ["node2"]) == "".join(lines[:3] + lines[5:])


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("etcd = _nodes[:1]", "node1"),
        ("haproxy = [_nodes[2]]", "node2"),
        ('haproxy = [("proxy1", {}), ("proxy2", {})]', "proxy2"),
        ('haproxy = [(f"proxy{n}", {}) for n in (1, 2)]', "proxy2"),
    ],
)
def test_an_inventory_is_kept_if_deleting_lines_is_not_enough(
    tmp_path: Path, line: str, name: str
) -> None:
    (path := tmp_path / "inventory.py").write_text(f"{INVENTORY}{line}\n")
    assert without_hosts(path, [name]) is None
