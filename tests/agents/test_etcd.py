"""The agents' client of etcd."""

import ssl
from unittest.mock import patch

import pytest

from pgha.agents.common.etcd import Etcd

PATRONI = {"namespace": "/service/", "scope": "pgha", "etcd3": {"username": "u", "password": "p"}}


@pytest.mark.parametrize(("on_change", "watches"), [(None, 0), (print, 1)])
def test_only_a_client_that_waits_for_changes_starts_a_watch(on_change, watches):
    with (
        patch.object(Etcd, "_post", return_value={"token": "token"}),
        patch("pgha.agents.common.etcd.Thread") as thread,
    ):
        Etcd(on_change).connect(PATRONI, "node1:2379", ssl.create_default_context())
    assert thread.return_value.start.call_count == watches
