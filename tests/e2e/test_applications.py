"""What stops applications: the check names each, its alert fires, and its hint helps.

The alerts have their deployed limits, but do not wait.
"""

import csv
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from typing import Any

import psycopg
import pytest

from pgha.model.text import VERBATIM
from pgha.operations.checks.pools import WAIT_SECONDS
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken, described, kinds
from tests.e2e.support.prometheus import firing, query, sensitive_rules, wait_for

pytestmark = [pytest.mark.alerts, pytest.mark.long, pytest.mark.usefixtures("cluster")]
Start = Callable[..., psycopg.Connection[Any]]

# By check and a part of its evidence, what causes it.
SITUATIONS = {
    ("sequences", "integer column s.orders.id ends at 2147483647 (100 %)"):
        "CREATE TABLE orders (id serial); SELECT setval('orders_id_seq', 2147483647)",
    ("sequences", "integer column s.lines.bill ends"):
        "CREATE TABLE bills (id bigint GENERATED ALWAYS AS IDENTITY (START 1800000000) UNIQUE);"
        " CREATE TABLE lines (bill int REFERENCES bills (id)); INSERT INTO bills DEFAULT VALUES",
    ("sequences", 's."dö\'wn""\\" is at -90'):
        'CREATE SEQUENCE "dö\'wn""\\" INCREMENT -1 MINVALUE -100;'
        " SELECT setval('\"dö''wn\"\"\\\"', -90)",
    ("sequences", "behind the values in s.loaded.id"):
        "CREATE TABLE loaded (id serial PRIMARY KEY); INSERT INTO loaded DEFAULT VALUES;"
        " INSERT INTO loaded SELECT generate_series(2, 20)",
    ("sequences", "behind the values in s.merged.id"):
        "CREATE TABLE merged (id serial PRIMARY KEY); SELECT setval('merged_id_seq', 500);"
        " INSERT INTO merged VALUES (1), (501), (502); ANALYZE merged",
    ("tables", "index s.once of s.twice is invalid"):
        "CREATE TABLE twice AS VALUES (1), (1);\n\\set ON_ERROR_STOP 0\n"
        "CREATE UNIQUE INDEX CONCURRENTLY once ON twice (column1);\n\\set ON_ERROR_STOP 1\n"
        "DELETE FROM twice",
    ("tables", "constraint tree_up_fkey is not enforced"):
        "CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree);"
        " ALTER TABLE tree DISABLE TRIGGER ALL",
    ("tables", "trigger audit on s.audited is disabled"):
        "CREATE TABLE audited (); CREATE TRIGGER audit BEFORE UPDATE ON audited FOR EACH ROW"
        " EXECUTE FUNCTION suppress_redundant_updates_trigger();"
        " ALTER TABLE audited DISABLE TRIGGER audit",
    ("tables", "s.events has no partition for rows from"):
        "CREATE TABLE events (day date) PARTITION BY RANGE (day); CREATE TABLE events_1"
        " PARTITION OF events FOR VALUES FROM (current_date - 30) TO (current_date)",
    ("tables", "UPDATE and DELETE fail on s.keyless"):
        "CREATE TABLE keyless (n int); CREATE PUBLICATION changes FOR TABLE keyless",
    ("tables", "materialized view s.totals fail"):
        "CREATE MATERIALIZED VIEW totals AS SELECT 1 WITH NO DATA",
    ("tables", "s.cache is unlogged"): "CREATE UNLOGGED TABLE cache ()",
    ("tables", "constraint positive of s.prices is NOT VALID"):
        "CREATE TABLE prices (n int);"
        " ALTER TABLE prices ADD CONSTRAINT positive CHECK (n > 0) NOT VALID",
    ("tables", "policies of s.tenants do not apply"):
        "CREATE TABLE tenants (); CREATE POLICY own ON tenants USING (false)",
    ("tables", "collation s.german had version 1"):
        "CREATE COLLATION german (provider = icu, locale = 'de', version = '1');"
        " CREATE TABLE words (word text COLLATE german PRIMARY KEY)",
    ("tables", "autovacuum is disabled for s.queue, which has 20000 dead rows"):
        "CREATE TABLE queue WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 20000);"
        " DELETE FROM queue",
    ("logins", "password of role app has expired (2020-01-01"):
        "ALTER ROLE app VALID UNTIL '2020-01-01'",
    ("logins", "password of role rewind_user expires on"):
        "SELECT now() + '3 days' AS soon \\gset\nALTER ROLE rewind_user VALID UNTIL :'soon'",
    ("logins", "role app lacks the privilege CONNECT"): "REVOKE CONNECT ON DATABASE app FROM app",
    ("configuration", "default_transaction_read_only = on for role app"):
        "ALTER ROLE app SET default_transaction_read_only = on",
    ("configuration", "session_replication_role = replica for database app"):
        "ALTER DATABASE app SET session_replication_role = replica",
    ("configuration", "statement_timeout = 30 for role app in database app"):
        "ALTER ROLE app IN DATABASE app SET statement_timeout = 30",
    ("configuration", "autovacuum = off for the server"):
        "ALTER SYSTEM SET autovacuum = off; SELECT pg_reload_conf()",
}  # fmt: skip
# These look like some of them, and are fine.
HARMLESS = """
CREATE SEQUENCE ring MAXVALUE 10 CYCLE; SELECT setval('ring', 10);
CREATE TABLE wide (id bigserial PRIMARY KEY); SELECT setval('wide_id_seq', 3e9::bigint);
CREATE TABLE emptied (id serial PRIMARY KEY);
INSERT INTO emptied SELECT FROM generate_series(1, 99);
ANALYZE emptied; TRUNCATE emptied RESTART IDENTITY; INSERT INTO emptied DEFAULT VALUES;
CREATE TABLE endless (day date) PARTITION BY RANGE (day);
CREATE TABLE endless_1 PARTITION OF endless FOR VALUES FROM ('2020-01-01') TO (MAXVALUE);
"""


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


@pytest.fixture(scope="module", autouse=True)
def _alerts_at_once(deployed: None) -> Iterator[None]:
    with sensitive_rules():
        yield


@pytest.fixture(autouse=True)
def _schema(cluster: None) -> Iterator[None]:
    in_app("CREATE SCHEMA s AUTHORIZATION app")
    yield
    in_app("DROP SCHEMA s CASCADE; DROP PUBLICATION IF EXISTS changes")


@pytest.fixture
def start() -> Iterator[Start]:
    """A function that sends SQL in a new session of the application, and does not wait for it."""
    with ExitStack() as stack:

        def send(sql: str, port: int = bed.RW) -> psycopg.Connection[Any]:
            session = bed.connect(port, application_name="shop's")
            stack.callback(session.close)
            session.pgconn.send_query(sql.encode())
            return session

        yield send


def in_app(sql: str, member: str = "") -> str:
    return bed.sql(member or bed.primary(), f"\\c app\nSET search_path = s;\n{sql}")


def follow(*texts: str, member: str = "") -> None:
    """Run the statements in some hints."""
    print(*texts, sep="\n")
    lines = [line for text in texts for line in text.splitlines() if line.startswith(VERBATIM)]
    assert lines
    in_app("\n".join(lines), member)


def status() -> str:
    return " ".join(bed.pyinfra("day2/status.py", "-y").stdout.split())


def test_pgbench_and_harmless_objects_raise_nothing() -> None:
    primary, pgbench = bed.primary(), f"{bed.platform().postgresql_bin}/pgbench"
    in_app(HARMLESS)
    bed.on(primary, "systemctl restart pgha-findings")
    load = f"export PGOPTIONS=--search_path=s; {pgbench} -qi app && {pgbench} -c 20 -R 50 -T 70 app"
    bed.on(primary, load, user="postgres")
    assert query("count(pgha_findings_timestamp_seconds)")[0][1] == len(bed.NODES)
    assert query("max_over_time(pgha_finding[45s])") == []
    # Not just ALERTS: those from the start of the hosts stay in that result for five minutes.
    assert query("max_over_time(ALERTS[45s])") == []


def test_objects_roles_and_parameters() -> None:
    primary = bed.primary()
    in_app(";\n".join(SITUATIONS.values()))
    bed.on(primary, "systemctl restart pgha-findings")  # it reads tables only every five minutes
    found = described()
    try:
        assert [each for each in SITUATIONS if each[1] not in found[each[0]]] == []
        assert 'Fix the check "logins" first.' in found["writes"]
        wait_for(
            "LoginRefused", "PasswordExpiresSoon", "WritesWillFail", "InsertsFail",
            "IntegrityAtRisk", "VacuumHeldBack", "ConfigurationHarmful",
        )  # fmt: skip
    finally:
        follow(*(found[check] for check in sorted({check for check, _ in SITUATIONS})))
        in_app("ALTER COLLATION s.german REFRESH VERSION")  # the hint's second step
    assert kinds(primary) == set()


def test_leaked_connections(start: Start) -> None:
    with suppress(psycopg.OperationalError):
        while True:
            start("SELECT 1")
    found = described()
    culprit = r"are used up .* by role app in app, application \"shop's\".* clients: [\d.]+\.1 \("
    assert re.search(culprit, found["connections"])
    assert re.search(f"{culprit}.*pg_terminate_backend", status())
    assert "journalctl" not in found["writes"] + found["pooled_writes"] + found["virtual_ip"]
    wait_for("ConnectionsUsedUp")
    bed.deploy("--data", "phases=patroni,haproxy")
    follow(found["connections"])
    start("SELECT 1")


def test_a_forgotten_transaction_blocks_a_migration_and_all_queries(start: Start) -> None:
    in_app("SET ROLE app; CREATE TABLE orders (note text)")
    blocker = start("BEGIN; SELECT * FROM s.orders WHERE note = 'secret'")
    start("ALTER TABLE s.orders ADD paid bool")
    for _ in range(20):
        start("SELECT count(*) FROM s.orders")
    wait_for("SessionsBlocked", "TransactionForgotten")
    locks = described()["locks"]
    for text in (locks, status()):
        assert f"21 sessions wait behind session {blocker.info.backend_pid} (role app" in text
        assert re.search(r"idle in transaction, for 00:.*WHERE note = '\.\.\.'.*ALTER TABLE", text)
    follow(locks)
    assert in_app("SELECT count(paid) FROM orders") == "0"


def longest_wait_for_a_pool() -> int:
    show = f"cd /; psql --csv -h /run/pgbouncer -p {bed.POOLED} -c 'SHOW POOLS'"
    pools = csv.DictReader(bed.on("haproxy", show, user="pgbouncer").splitlines())
    return max(int(pool["maxwait"]) for pool in pools)


def test_a_full_pool_and_the_limit_of_a_role(start: Start) -> None:
    for _ in range(25):
        start("BEGIN", bed.POOLED)
    bed.wait_until("a wait that counts", lambda: longest_wait_for_a_pool() >= WAIT_SECONDS)
    in_app("ALTER ROLE app CONNECTION LIMIT 5")
    try:
        found = described()  # first, since clients wait only for a minute
        wait_for("ConnectionLimitReached")
    finally:
        in_app("ALTER ROLE app CONNECTION LIMIT -1")
    assert "of 5, the limit of role app" in found["connections"]
    assert "HAProxy's clients: PgBouncer" in found["connections"]
    assert re.match(r"failed: haproxy: \d+ clients of role app waited", found["pools"])


def test_a_replica_runs_out_of_locks() -> None:
    replica = next(name for name in bed.NODES if name != bed.primary())
    with pytest.raises(AssertionError, match="out of shared memory"):
        bed.sql(replica, "SELECT count(pg_advisory_xact_lock(n)) FROM generate_series(1, 999999) n")
    assert "max_locks_per_transaction" in described()["errors"]
    wait_for(f"ResourceExhausted {replica}")


def test_a_subscription_has_lost_its_publisher() -> None:
    alter = "ALTER SUBSCRIPTION feed"
    in_app(
        "CREATE SUBSCRIPTION feed CONNECTION 'dbname=gone' PUBLICATION p WITH (connect = false);"
        f" {alter} ENABLE"
    )
    try:
        assert "subscription feed in app does not apply changes" in described()["replication"]
        wait_for("ChangesNotApplied")
    finally:
        in_app(f"{alter} DISABLE; {alter} SET (slot_name = NONE); DROP SUBSCRIPTION feed")


def test_only_a_disk_of_the_cluster_is_critical() -> None:
    """Containers have no devices of their own, so a tmpfs has to count as a disk."""
    mount = "mkdir {0} && mount -t tmpfs -o size=1m disk {0} && fallocate -l 1000K {0}/filler"
    remove, replica = "umount {0} && rmdir {0}", next(n for n in bed.NODES if n != bed.primary())
    link = "/data/pgdata/pg_tblspc/99999"
    with (
        broken("haproxy", mount.format("/srv/other"), remove.format("/srv/other")),
        broken(replica, mount.format("/srv/space"), remove.format("/srv/space")),
        broken(replica, f"ln -s /srv/space {link} && systemctl restart pgha-disks", f"rm {link}"),
        sensitive_rules(DiskAlmostFull=("tmpfs|", ""), OtherDiskAlmostFull=("tmpfs|", "")),
    ):
        wait_for("OtherDiskAlmostFull haproxy", f"DiskAlmostFull {replica}")
        assert "DiskAlmostFull haproxy" not in firing()


def test_stopped_checks_are_reported() -> None:
    units = "pgha-verify-pages.timer", "pgha-findings"
    with (
        broken("node1", f"systemctl stop {units[0]}", f"systemctl start {units[0]}"),
        broken("node2", f"systemctl stop {units[1]}", f"systemctl start {units[1]}"),
        sensitive_rules(FindingsMissing=("[5m]", "[1m]")),
    ):
        wait_for("PagesNotVerified node1", "FindingsMissing node2")
