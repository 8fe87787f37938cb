"""A week of real applications on the pooled port. The same ones without a pool are the oracle."""

import json

import pytest

from tests.e2e.support import checks, deadlines, frameworks, settings
from tests.e2e.support import testbed as bed
from tests.e2e.support.frameworks import FRAMEWORKS, errors, migration, serving, wait_working
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("installed", "cluster")]

# The last migration of each framework calls this function.
HALFWAY = "CREATE FUNCTION halfway() RETURNS void RETURN pg_advisory_xact_lock(1)"
WAITING = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"


@pytest.fixture(scope="module")
def installed(deployed):
    frameworks.install()
    with bed.connect(bed.RW) as session:
        session.execute(HALFWAY)
    for name in FRAMEWORKS:
        migrate_as_in_the_manual(name, 1)


def migrate_as_in_the_manual(name, number):
    tool = migration(name, number, bed.RW)
    assert tool.wait() == 0, tool.lines


def test_migrations_cause_only_the_errors_of_a_direct_connection():
    with serving(bed.RW) as direct, serving(bed.POOLED) as pooled:
        for name in FRAMEWORKS:
            migrate_as_in_the_manual(name, 2)
            tool = migration(name, 3, bed.POOLED)
            # The reset has already released the lock of Rails and node-pg-migrate.
            assert tool.wait() == 0 or "Failed to release" in str(tool.lines), tool.lines
            migrate_as_in_the_manual(name, 3)
        with serving(bed.POOLED) as restarted:
            pass
    assert errors(pooled) <= errors(direct)
    assert errors(restarted) == set()


def test_a_killed_migration_can_be_repeated():
    with serving(bed.RW) as direct, serving(bed.POOLED) as pooled:
        with bed.connect(bed.RW) as session, session.transaction():
            session.execute("SELECT halfway()")
            tools = [migration(name, 4, bed.POOLED) for name in FRAMEWORKS]
            bed.wait_until(
                "the middle of each migration",
                lambda: session.execute(WAITING).fetchone() == (len(tools),), deadlines.COMMAND,
            )  # fmt: skip
            for tool in tools:
                tool.kill()
        for name in FRAMEWORKS:
            migrate_as_in_the_manual(name, 4)
    assert errors(pooled) <= errors(direct)


def dumped_rows(port, table="dumped"):
    """Return the rows in a dump of a table, or None if pg_dump fails."""
    login = f"host={bed.VIRTUAL_IP} port={port} user=app dbname=app"
    dump = f"pg_dump --table public.{table} '{login}' || echo FAILED"
    command = f"read -r PGPASSWORD; export PGPASSWORD; {dump}"
    lines = bed.on(bed.NODES[0], command, stdin=bed.secrets()["app"]).splitlines()
    return None if "FAILED" in lines else [line for line in lines if line.startswith("row ")]


def test_a_dump_works_or_the_check_names_its_port():
    rows = ["row 1", "row 2"]
    with bed.connect(bed.RW) as session:
        session.execute("CREATE TABLE dumped AS VALUES ('row 1'), ('row 2')")
    with serving(bed.POOLED) as pooled:
        assert dumped_rows(bed.RW) == rows
        outputs = [dumped_rows(bed.POOLED) for _ in range(5)]
    assert errors(pooled) == set()
    assert all(output in (rows, None) for output in outputs), outputs
    if None in outputs:
        advice = "".join(text for text in checks.described().values() if "warning" in text)
        assert f"to port {bed.RW}" in advice or "to the port for writes" in advice, outputs


def test_no_dump_omits_the_rows_that_a_policy_hides():
    with bed.connect(bed.RW) as session:
        if session.info.server_version < 180000:
            pytest.skip("docs/limits.md names this fault")
        session.execute(
            "CREATE TABLE hidden AS VALUES ('row 1'), ('row 2');"
            " ALTER TABLE hidden ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;"
            " CREATE POLICY first_row ON hidden USING (column1 = 'row 1')"
        )
    assert dumped_rows(bed.RW, "hidden") is None
    assert dumped_rows(bed.POOLED, "hidden") is None


def test_no_planned_change_causes_an_error():
    roles = json.dumps({"app": {"parameters": {"statement_timeout": "77s"}}})
    with serving(bed.POOLED) as pooled, bed.connect(bed.POOLED, host=bed.VIRTUAL_IP) as session:
        bed.deploy("--data", f"postgresql_roles={roles}", "--limit", "postgres")
        assert session.execute("SHOW statement_timeout").fetchone() == ("77s",)
        pgha("rotate", "passwords", "app", "-y")
        pgha("reconnect")
        wait_working(pooled)
        old = bed.primary()
        bed.deploy("--data", settings.parameters(shared_buffers="160MB"))
        assert (settings.values("shared_buffers"), bed.primary() != old) == ({"160MB"}, True)
    assert errors(pooled) == set()
