"""The limit of client sessions applies to clients, never to the cluster's own connections."""

import re

import pytest

from pgha.operations import haproxy, pgbouncer
from tests.support import harness
from tests.support.rendered import BARE, HAPROXY_CFG, sections


@pytest.mark.parametrize("version", ["1.8.27", "2.4.22", "3.2.26"])
def test_the_limit_of_clients_leaves_room_for_health_checks_and_pools(version: str) -> None:
    case = {
        "host": "haproxy",
        "facts": BARE | {"InstalledPackages": {"haproxy": version}},
        "cluster": {"haproxy_max_connections": 300},
    }
    config = sections(harness.run(haproxy.configure, case).files[HAPROXY_CFG])
    for section, port in (("listen rw", 5000), ("frontend ro", 5001)):
        assert {f"bind :{port} maxconn 300", f"bind 127.0.0.1:{port}"} <= set(config[section])
    others = [line for lines in config.values() for line in lines if re.match("maxconn", line)]
    assert others == (["maxconn 1500"] if version == "1.8.27" else [])


@pytest.mark.parametrize(("clients", "files"), [(4000, 65536), (50_000, 65536), (100_000, 110_000)])
def test_pgbouncer_can_open_a_file_for_each_client(clients: int, files: int) -> None:
    case = {"host": "haproxy", "facts": BARE, "cluster": {"haproxy_max_connections": clients}}
    written = harness.run(pgbouncer.configure, case).files
    assert f"LimitNOFILE={files}\n" in written[pgbouncer.DROP_IN]
