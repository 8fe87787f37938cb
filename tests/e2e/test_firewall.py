"""Each port accepts connections only from the hosts that need it."""

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.firewalls import can_connect

# Source, target and port.
OPEN = [("haproxy", "node1", 8008), ("haproxy", "node1", 5432), ("node2", "node1", 2380),
        ("outsider", "haproxy", 5000), ("outsider", "node1", 22)]  # fmt: skip
CLOSED = [("outsider", "node1", port) for port in (2379, 2380, 5432, 8008)]
CLOSED += [("haproxy", "node1", 2379), ("pgbackrest", "node1", 8008), ("outsider", "haproxy", 7000)]


@pytest.mark.parametrize(("source", "target", "port"), OPEN)
def test_allowed_connections_are_accepted(
    cluster: None, source: str, target: str, port: int
) -> None:
    assert can_connect(source, target, port)


@pytest.mark.parametrize(("source", "target", "port"), CLOSED)
def test_other_connections_are_rejected(cluster: None, source: str, target: str, port: int) -> None:
    assert not can_connect(source, target, port)


@pytest.mark.long
def test_a_deploy_removes_rules_that_the_settings_no_longer_have(cluster: None) -> None:
    networks = 'cluster_client_networks=["192.0.2.0/24"]'
    bed.deploy("--data", networks, "--data", "phases=firewall")
    assert not can_connect("outsider", "haproxy", 5000)
    bed.deploy("--data", "phases=firewall")
    assert can_connect("outsider", "haproxy", 5000)
