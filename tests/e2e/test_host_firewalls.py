"""A cluster whose hosts had ufw, rules of nftables that drop by default, firewalld, and nothing."""

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken, verify
from tests.e2e.support.firewalls import NFTABLES, can_connect, open_to_outsider

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]
FOR_CLIENTS = {bed.RW, bed.RO, bed.POOLED}
ONLY_FIREWALL = ("--data", "phases=firewall")


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.FIREWALLS


def test_all_checks_pass_and_a_second_deploy_changes_nothing() -> None:
    code, checks = verify()
    assert (code, checks["firewall"], checks["virtual_ip"]) == (0, "ok", "ok"), checks
    assert bed.deploy().changes == []


def test_a_client_reaches_only_haproxy_and_a_stranger_nothing() -> None:
    """The own rules of two hosts open a port of the cluster to everyone."""
    assert [open_to_outsider(node) for node in bed.NODES] == [FOR_CLIENTS] * 3
    others = 'cluster_client_networks=["192.0.2.0/24"]'
    bed.deploy("--data", others, *ONLY_FIREWALL)
    assert [open_to_outsider(host) for host in bed.HOSTS] == [set()] * 4
    bed.deploy(*ONLY_FIREWALL)
    assert "192.0.2.0" not in bed.on("node1", "ufw status")


def test_other_ports_stay_as_the_host_has_them() -> None:
    start = "systemd-run -q --unit own --socket-property ListenStream=8080 sleep 60"
    for host in bed.HOSTS:
        with broken(host, start, "systemctl stop 'own.*'"):
            assert can_connect("outsider", host, 8080) == (host == "pgbackrest")
    assert not can_connect("outsider", "node2", 22)


@pytest.mark.parametrize(
    ("host", "reload"),
    [
        ("node1", "ufw reload"),
        ("node2", "nft -f /etc/nftables.conf"),
        ("node2", "systemctl restart nftables"),
        ("node3", "systemctl restart firewalld"),
    ],
)
def test_the_rules_survive_a_reload_of_the_hosts_firewall(host: str, reload: str) -> None:
    bed.on(host, reload)
    bed.wait_until("the port", lambda: can_connect("pgbackrest", host, 5432), deadlines.COMMAND)
    assert open_to_outsider(host) == FOR_CLIENTS


def test_the_rules_are_there_after_a_reboot() -> None:
    for node in bed.NODES:
        bed.TARGET.control.power(node, "restart")
        states.wait_healthy()
        assert open_to_outsider(node) == FOR_CLIENTS
        assert bed.on(node, "systemctl --failed --plain --no-legend") == ""


def test_destroy_leaves_each_firewall_as_it_was() -> None:
    run = bed.pyinfra("day2/destroy.py", "-y", "--data", "confirm=pgha")
    assert run.code == 0, run.stderr[-3000:]
    own = ["ufw limit 22/tcp", "ufw allow 5432/tcp"]
    assert bed.on("node1", "ufw show added").splitlines()[1:] == own
    assert bed.on("node2", "cat /etc/nftables.conf") == NFTABLES
    rules = bed.on("node2", "nft list ruleset")
    assert "policy drop" in rules
    assert "pgha" not in rules
    assert bed.on("node3", "firewall-cmd --list-ports") == "2379/tcp"
    assert "pgha" not in bed.on("node3", "firewall-cmd --get-policies")
