"""Without each need, a real failover fails at its stage. After the repair, it completes."""

from contextlib import nullcontext, suppress

import psycopg
import pytest

from pgha.agents.findings.model import ARCHIVE, FOLLOW, RETURN, STAGES, TAKE_OVER
from pgha.chaos.target import TargetError
from tests.e2e.support import deadlines, needs
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import sample

pytestmark = pytest.mark.long
# Without a broken need, each stage passes in the same time.
CONTROLS = {f"nothing to {s}": needs.Break("", s, "true", "true") for s in STAGES}
BREAKS = needs.breaks() | CONTROLS
# Longer than each stage takes, as the controls show.
SECONDS = {TAKE_OVER: 30, FOLLOW: 10, RETURN: 75, ARCHIVE: 35}


def promoted(replicas):
    role = "psql -Atc 'SELECT pg_is_in_recovery()'"
    return next((n for n in replicas if bed.on(n, role, False, user="postgres") == "f"), "")


def followers(replicas):
    names = "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'"
    return bed.sql(new, names).split() if (new := promoted(replicas)) else []


def writes():
    with suppress(psycopg.Error), bed.connect(bed.RW) as session:
        return session.execute("SET synchronous_commit = local; CREATE TEMP TABLE t ()")


def archives():
    check = "pgbackrest --stanza=pgha --archive-timeout=8 check && echo passed"
    return bed.on("pgbackrest", check, False, user="postgres").endswith("passed")


@pytest.mark.parametrize("name", sample(BREAKS, always=CONTROLS))
def test_a_failover_needs_it(cluster, name):
    each, (old, replicas) = BREAKS[name], needs.roles()
    has_passed = {
        TAKE_OVER: lambda: followers(replicas) and writes(),
        FOLLOW: lambda: followers(replicas),
        RETURN: lambda: old in followers(replicas),
        ARCHIVE: archives,
    }[each.stage]
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    with needs.lacking(each) as member:
        if each.need in ("tags", "watchdog"):
            bed.wait_until("the reload", lambda: each[:2] in needs.unmet(member))
        if each.stage == RETURN:
            bed.on(old, needs.DIVERGE)
        if each.stage == RETURN or each.need == "quorum":
            bed.docker("kill", bed.container(old))
        else:
            bed.on(old, "systemctl stop patroni")
        try:
            if each.stage != TAKE_OVER:
                bed.wait_until("a promotion", lambda: promoted(replicas), deadlines.FAILOVER)
            if each.stage == RETURN:
                bed.docker("start", bed.container(old))
            with nullcontext() if name in CONTROLS else pytest.raises(TargetError):
                bed.wait_until(each.stage, has_passed, SECONDS[each.stage])
        finally:
            bed.docker("start", bed.container(old))
    # Patroni tries a rewind only once.
    restart = "systemctl restart patroni && echo done"
    bed.wait_until("its boot", lambda: bed.on(old, restart, check=False))
    bed.wait_until("the repair", archives if each.stage == ARCHIVE else writes, deadlines.REJOIN)
