"""Which certificates etcd accepts, and when its members begin to accept only members as peers."""

from types import SimpleNamespace

import pytest

from pgha.facts.etcd import AcceptedPeers, EtcdMembers
from pgha.model.errors import ClusterError
from pgha.model.safety import EtcdMember
from pgha.model.tls import ETCD_PEER_NAME, client_certificate, utc_now
from pgha.operations.etcd import members
from pgha.operations.migrations import etcd_peers
from tests.support import harness
from tests.support.cases import FOLDER, read_case
from tests.support.clusters import CA, cluster_with
from tests.support.local_facts import read

CLUSTER = cluster_with()
NAMES = ["node1", "node2", "node3"]


@pytest.fixture
def decide(monkeypatch):
    def decide(states, active=NAMES, issues=True, listed=(11, 12, 13), healthy=(11, 12, 13)):
        known = [EtcdMember("1", "", f"https://10.0.0.{n}:2380") for n in listed]
        votes = {f"https://10.0.0.{n}:2379": True for n in healthy}
        state = dict(zip(NAMES, states.split(), strict=True))
        monkeypatch.setattr(
            etcd_peers, "read_if_up", lambda _, name, **__: state[name].strip("?") or None
        )
        monkeypatch.setattr(
            etcd_peers, "read", lambda f, *_, **__: known if f is EtcdMembers else votes
        )
        run = SimpleNamespace(active_hosts=lambda: active, includes_phase=lambda _: issues)
        monkeypatch.setattr(etcd_peers, "run", run)
        node = SimpleNamespace(cluster=CLUSTER, platform=harness.PLATFORMS["debian"])
        return vars(etcd_peers.decide)["__wrapped__"](node)

    return decide


@pytest.mark.parametrize(
    ("states", "changes", "strict", "restarting"),
    [
        pytest.param("none none none", {"active": NAMES[:2]}, NAMES, [], id="first_start"),
        pytest.param("all all all", {}, NAMES, NAMES, id="earlier_release"),
        pytest.param("members all all", {}, NAMES, NAMES[1:], id="interrupted"),
        pytest.param("members all all", {"active": NAMES[1:]}, NAMES[:1], [], id="then_limited"),
        pytest.param("members ? none", {"active": NAMES[2:]}, NAMES[::2], [], id="replaced_host"),
        pytest.param("members members members", {"healthy": ()}, NAMES, [], id="stays"),
    ],
)
def test_members_require_the_name(decide, states, changes, strict, restarting):
    assert decide(states, **changes) == (strict, restarting)


@pytest.mark.parametrize(
    ("states", "changes"),
    [
        pytest.param("all all all", {"active": NAMES[:2]}, id="limit"),
        pytest.param("all all all", {"issues": False}, id="without_certificates"),
        pytest.param("none none none", {"issues": False}, id="first_start_without_certificates"),
        pytest.param("all all all", {"healthy": (11, 12)}, id="member_down"),
        pytest.param("all all all", {"listed": ()}, id="no_quorum"),
        pytest.param("all all all", {"listed": (11, 12, 13, 14)}, id="member_leaves"),
        pytest.param("all all none", {"listed": (11, 12)}, id="two_voters"),
        pytest.param("all all none", {"active": NAMES[2:]}, id="new_member_alone"),
        pytest.param("? none none", {"active": NAMES[1:]}, id="unknown_member"),
    ],
)
def test_no_member_begins_if_that_could_lose_the_quorum(decide, states, changes):
    assert decide(states, **changes) == ([], [])


def test_only_etcd_has_the_name():
    cluster = cluster_with(monitoring_networks=["10.2.0.0/24"], pgbackrest_transport="tls")
    identities = [each for host in cluster.hosts for each in cluster.identities(host)]
    named = [each.name for each in identities if ETCD_PEER_NAME in each.dns]
    assert named == [f"etcd@{name}" for name in NAMES]


@pytest.mark.parametrize(("name", "state"), [("", "all"), (ETCD_PEER_NAME, "members")])
def test_a_later_run_reads_what_a_member_accepts(tmp_path, name, state):
    case = read_case(FOLDER / "etcd.members.start/debian-bare.yaml") | {
        "arguments": {"peer_name": name}
    }
    environment = tmp_path / "etcd"
    environment.write_text(harness.run(members.start, case).files["/etc/default/etcd"])
    assert read(AcceptedPeers(), drop_in=str(tmp_path), environment=str(environment)) == state
    assert read(AcceptedPeers(), drop_in="/none", environment=str(environment)) == "none"


@pytest.mark.parametrize("role", ["root", "pgbackrest@node1"])
def test_no_role_gets_the_certificate_of_etcds_root_or_of_pgbackrest(role):
    with pytest.raises(ClusterError, match=f"cannot create a certificate for {role}"):
        client_certificate(CA, role, 1, utc_now())
