"""Which query is slow? `pgha top`, the log and the metrics answer, and none has a password."""

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.prometheus import query
from tests.e2e.support.upgrading import pgha

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


def test_a_slow_query_is_in_the_list_the_log_and_the_metrics(cluster: None) -> None:
    primary = bed.primary()
    bed.sql(primary, "SELECT pg_stat_statements_reset()")
    with bed.connect(bed.RW) as connection:
        connection.execute('SELECT pg_sleep(2) AS "<b>slow", %s::text', ["private"])
    (line,) = [line for line in pgha("top", "--queries").splitlines() if "<b>slow" in line]
    number = int(line.split()[0])
    assert "I/O s" in pgha("top", primary, "--query", str(number))
    log = bed.on(primary, "journalctl -u patroni --since -5min")
    assert ("<b>slow" in log, "'private'" in log) == (True, False)
    sample = f"pgha_query_id_high == {number >> 32} and pgha_query_id_low == {number % 2**32}"
    bed.wait_until("the query's sample", lambda: query(sample), deadlines.SERVICE_BACK)


def test_many_different_queries_add_no_series(cluster: None) -> None:
    primary = bed.primary()
    bed.sql(primary, "".join(f"SELECT 1{', 1' * columns};\n" for columns in range(200)))
    series = f'count_over_time(pgha_query_calls{{host="{primary}"}}[1d])'
    bed.wait_until("all slots", lambda: len(query(series)) >= 50, deadlines.SERVICE_BACK)
    assert sorted(int(labels["slot"]) for labels, _ in query(series)) == [*range(1, 51)]


def test_a_session_that_blocks_another_comes_first(cluster: None) -> None:
    with bed.connect(bed.RW) as holder, bed.connect(bed.RW) as waiter:
        holder.execute("SELECT pg_advisory_lock(7)")
        waiter.pgconn.send_query(b"SELECT pg_advisory_lock(7)")
        waits = 'pgha_sessions_active{wait="Lock"} == 1'
        bed.wait_until("the wait's sample", lambda: query(waits), deadlines.SERVICE_BACK)
        rows = [line for line in pgha("top").splitlines() if "advisory_lock" in line]
        waiter.close()
        assert [f" {holder.info.backend_pid} " in row for row in rows] == [True, True]
        assert "Lock:advisory" in rows[1]


def test_no_password_is_kept_even_if_all_statements_are(cluster: None) -> None:
    primary = bed.primary()
    everything = (
        "pg_stat_statements.track = 'all'", "pg_stat_statements.track_utility = on",
        "log_min_duration_statement = 0",
    )  # fmt: skip
    bed.sql(primary, "".join(f"ALTER ROLE postgres SET {each};" for each in everything))
    try:
        bed.sql(primary, "ALTER ROLE app PASSWORD NULL; ALTER ROLE rewind_user PASSWORD 'drift'")
        bed.deploy("--data", "phases=patroni")
    finally:
        bed.sql(primary, "ALTER ROLE postgres RESET ALL")
    bed.connect(bed.RW).close()
    statements = bed.sql(primary, "SELECT query FROM pg_stat_statements")
    for text in (statements, bed.on(primary, "journalctl -o cat -u patroni")):
        assert "PASSWORD 'drift'" in text
        assert "PASSWORD 'SCRAM" not in text
        assert [name for name, secret in bed.secret_lines().items() if secret in text] == []
