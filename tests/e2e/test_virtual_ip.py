"""The virtual IP: on one HAProxy host, and moved away from a host or HAProxy that fails."""

from collections.abc import Iterator
from contextlib import contextmanager

import psycopg

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import keepalives

PROXIES = [name for name, host in bed.HOSTS.items() if "haproxy" in host.groups]
WRITE = "SELECT pg_logical_emit_message(true, 'test', 'write')"


def holders() -> list[str]:
    """Return the HAProxy hosts that have the address, except for hosts that are down."""
    show = f"ip -o -4 address show to {bed.VIRTUAL_IP}"
    return [name for name in PROXIES if bed.on(name, f"{show} 2>/dev/null", check=False)]


def writes() -> bool:
    try:
        with bed.connect(bed.RW, host=bed.VIRTUAL_IP) as connection:
            connection.execute(WRITE)
    except psycopg.OperationalError:
        return False
    return True


def wait_until_moved_from(old: str) -> None:
    """Wait until another host has the address and clients can write through it."""
    others = [name for name in PROXIES if name != old]
    bed.wait_until(
        "a move of the virtual IP", lambda: holders() == others and writes(), deadlines.SERVICE_BACK
    )


@contextmanager
def waiting_for_an_answer(address: str, port: int) -> Iterator[None]:
    """Start a long query, and require that its client gets an error after the block."""
    query = f"SELECT pg_sleep(300), '{address}:{port}'"
    running = f"FROM pg_stat_activity WHERE query = $${query}$$"

    def has_noticed() -> bool:
        try:
            client.consume_input()
        except psycopg.OperationalError:
            return True
        return False

    connection = bed.connect(port, host=address, conninfo=keepalives())
    client, primary = connection.pgconn, bed.primary()
    try:
        client.send_query(query.encode())
        bed.wait_until("the query", lambda: bed.sql(primary, f"SELECT pid {running}"))
        assert not has_noticed()
        yield
        bed.wait_until("an error for the client", has_noticed, deadlines.SERVICE_BACK)
    finally:
        connection.close()
        bed.sql(primary, f"SELECT pg_terminate_backend(pid) {running}")


def test_one_host_has_the_virtual_ip_and_clients_can_write_through_it(cluster: None) -> None:
    assert len(holders()) == 1
    assert writes()


def test_the_virtual_ip_leaves_a_lost_host_and_does_not_return(cluster: None) -> None:
    (old,) = holders()
    try:
        with waiting_for_an_answer(bed.HOSTS[old].address, bed.RW):
            bed.on(old, "ip link set eth0 down")  # or its end would close the connections
            bed.docker("kill", "-s", "KILL", bed.HOSTS[old].container)
        every = ",".join(bed.HOSTS[name].address for name in (old, *PROXIES))
        with bed.connect(bed.RW, host=every, connect_timeout=3) as connection:
            connection.execute(WRITE)  # libpq tries the next host in the list
        wait_until_moved_from(old)
    finally:
        bed.docker("start", bed.HOSTS[old].container)
    active = "systemctl is-active pgha-firewall haproxy keepalived | sort -u"
    bed.wait_until(
        "start of the host",
        lambda: bed.on(old, active, check=False) == "active",
        deadlines.SERVICE_BACK,
    )
    assert bed.deploy().changes == []
    assert old not in holders(), "a second move would end every session again"


def test_the_virtual_ip_leaves_a_host_whose_haproxy_hangs(cluster: None) -> None:
    (old,) = holders()
    bed.on(old, "systemctl stop pgha-unfreeze; systemctl kill -s STOP haproxy")
    try:
        wait_until_moved_from(old)
    finally:
        bed.on(old, "systemctl kill -s CONT haproxy; systemctl start pgha-unfreeze")
    assert old not in holders()


def test_a_waiting_client_notices_that_the_virtual_ip_has_moved(cluster: None) -> None:
    (old,) = holders()
    try:
        with waiting_for_an_answer(bed.VIRTUAL_IP, bed.POOLED):
            bed.on(old, "systemctl stop keepalived")
    finally:
        bed.on(old, "systemctl start keepalived")
