"""Damaged pages are found and named, and the runbook of docs/damage.md repairs the member."""

import json

import pytest

from pgha.agents.findings.verification import RESULT
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import described, kinds
from tests.e2e.support.prometheus import wait_for
from tests.e2e.support.settings import PATRONICTL

pytestmark = [pytest.mark.alerts, pytest.mark.long, pytest.mark.usefixtures("cluster")]
VERIFY = "systemctl restart --wait pgha-verify-pages"
WRITE = "dd of={path} bs=1 count=16 conv=notrunc status=none"
# By table. A base backup alone finds only the first.
DAMAGE = {
    "content": f"yes | {WRITE} seek={100 * 8192 + 4000}",
    "header": f"yes | {WRITE} seek={100 * 8192}",
    "zeros": f"{WRITE} seek={100 * 8192} if=/dev/zero",
    "deleted": "rm {path}",
}


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


def damage(member: str, table: str) -> None:
    """Create a table, and damage it on one member. After VACUUM FULL, it is not in memory."""
    path, position = bed.sql(
        bed.primary(),
        f"\\c app\nDROP TABLE IF EXISTS {table};"
        f" CREATE TABLE {table} WITH (autovacuum_enabled = off)"
        f" AS SELECT generate_series(1, 50000); VACUUM FULL {table}; CHECKPOINT;"
        f" SELECT pg_relation_filepath('{table}'), pg_current_wal_lsn()",
    ).split("|")
    replayed = f"SELECT NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= '{position}'"
    bed.wait_until("the table", lambda: bed.sql(member, replayed) == "t", deadlines.COMMAND)
    bed.sql(member, "CHECKPOINT")
    bed.on(member, DAMAGE[table].format(path=f"/data/pgdata/{path}"))


def repair(member: str) -> None:
    bed.on(member, f"{PATRONICTL} reinit --force --wait pgha {member}", timeout=deadlines.REJOIN)
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    bed.on(member, VERIFY)
    assert json.loads(bed.on(member, f"cat {RESULT}"))["damaged"] == []
    assert kinds(member) == set()


def test_a_query_reads_a_damaged_page_of_the_primary() -> None:
    primary, count = bed.primary(), "\\c app\nSELECT count(*) FROM content"
    damage(primary, "content")
    with pytest.raises(AssertionError, match="invalid page in block 100"):
        bed.sql(primary, count)
    named = f"{primary}, app: table public.content is damaged: block 100"
    assert f"failed: {named}" in described()["pages"]
    wait_for(f"DataDamaged {primary}")
    assert bed.pyinfra("day2/switchover.py", "-y").code == 0
    assert named in bed.pyinfra("day2/status.py", "-y").stdout
    repair(primary)
    assert bed.sql(primary, count) == "50000"


def test_the_verification_finds_what_no_query_has_read() -> None:
    replica = next(name for name in bed.NODES if name != bed.primary())
    for table in DAMAGE:
        damage(replica, table)
    assert "damage" not in kinds(replica)
    for member in bed.NODES:
        bed.on(member, VERIFY)
    pages = described()["pages"]
    assert pages.count("is damaged: ") == pages.count(f"{replica}, app: table public.") == 3
    assert "and 1 more of this kind" in pages
    repair(replica)


def test_a_verification_does_not_hold_up_a_switchover() -> None:
    primary, slow = bed.primary(), "postgresql_verify_mib_per_second=1"
    bed.sql(primary, "CREATE TABLE big WITH (fillfactor = 10) AS SELECT generate_series(1, 6e5)")
    bed.deploy("--data", "phases=patroni", "--data", slow)
    bed.on(primary, "systemctl restart pgha-verify-pages")
    reads = "SELECT 1 FROM pg_stat_progress_basebackup WHERE backup_streamed > 0"
    bed.wait_until("the verification", lambda: bed.sql(primary, reads), deadlines.COMMAND)
    assert bed.pyinfra("day2/switchover.py", "-y").code == 0
    assert f"{primary}: the verification did not finish" in described()["pages"]
