"""A restored cluster that subscribes to another one says which subscriptions miss changes."""

from collections.abc import Iterator

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.restores import OLD, TARGET_QUERIES, restore
from tests.e2e.support.subscriber import PSQL, on_subscriber

pytestmark = [pytest.mark.backup, pytest.mark.long]

PUBLISHER = bed.HOSTS["pgbackrest"].address
START = """
cd /tmp && initdb -D publisher -A trust --no-sync >log &&
echo 'host all all samenet trust' >>publisher/pg_hba.conf &&
pg_ctl -D publisher -w -l log -o "-p 5499 -k /tmp -h '*' -c wal_level=logical" start >log
"""
SUBSCRIBE = (
    f"CREATE SUBSCRIPTION orders CONNECTION 'host={PUBLISHER} port=5499 dbname=postgres'"
    " PUBLICATION orders"
)


def on_cluster(sql: str) -> str:
    return bed.sql(bed.primary(), f"\\connect app\n{sql}")


def publish(number: int) -> None:
    on_subscriber(PSQL, stdin=f"INSERT INTO orders VALUES ({number})")


def wait_received(number: int) -> list[str]:
    """Wait for an order, and return all that the cluster has."""
    bed.wait_until(
        f"order {number}", lambda: on_cluster(f"SELECT 1 FROM orders WHERE id = {number}")
    )
    return on_cluster("SELECT id FROM orders ORDER BY id").split()


@pytest.fixture
def subscribed(cluster: None) -> Iterator[None]:
    on_subscriber(START)
    on_subscriber(
        PSQL, stdin="CREATE TABLE orders (id int); CREATE PUBLICATION orders FOR ALL TABLES"
    )
    on_cluster(f"CREATE TABLE orders (id int); {SUBSCRIBE}")
    yield
    on_cluster("DROP SUBSCRIPTION orders; DROP TABLE orders")
    on_subscriber("cd /tmp; pg_ctl -D publisher -m immediate stop; rm -r publisher")
    for node in bed.NODES:
        bed.on(node, f"rm -rf {OLD}")


def test_a_restore_names_a_subscription_that_needs_a_new_copy(subscribed: None) -> None:
    publish(1)
    wait_received(1)
    target = on_cluster(TARGET_QUERIES["time"])
    publish(2)
    wait_received(2)
    run = restore(target)
    assert run.code == 0, run.stderr[-6000:]
    assert "subscriptions orders in app, see docs/restore.md" in run.stdout
    publish(3)
    assert wait_received(3) == ["1", "3"]
    on_cluster(f"DROP SUBSCRIPTION orders; TRUNCATE orders; {SUBSCRIBE}")  # as that page says
    assert wait_received(3) == ["1", "2", "3"]
