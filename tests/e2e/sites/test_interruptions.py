"""A planned change of the site that writes is interrupted."""

import pytest

from tests.e2e.support import deadlines, sites
from tests.e2e.support import testbed as bed
from tests.e2e.support.sampling import sample
from tests.e2e.support.sites import BOTH, PARIS, ready_roles, roles, without_loss

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]


@pytest.mark.parametrize("step", sample(["request", "granted", "stopped", "promoted"], ["stopped"]))
def test_a_change_continues_after_the_command_and_all_guards_are_killed(step: str) -> None:
    writing, following = ready_roles()
    old = writing.leader()
    reached = {
        "request": lambda: '"request"' in following.config(),
        "granted": lambda: '"granted"' in writing.config(),
        "stopped": lambda: bed.on(old, "ls /data/pgdata/standby.signal", check=False),
        "promoted": following.is_set_to_write,
    }[step]
    with without_loss(PARIS):
        following.kill_when(reached, "site", "switch")
        for node in (old, *following.nodes):
            bed.on(node, "systemctl kill -s KILL pgha-site")
        following.wait_writing()
        assert roles() == (following, writing)


def test_a_change_waits_for_a_promotion_if_the_old_primary_is_lost_in_it() -> None:
    writing, following = ready_roles()
    old = writing.leader()
    with sites.load(BOTH, following):
        following.kill_when(lambda: '"granted"' in writing.config(), "site", "switch")
        bed.docker("kill", bed.container(old))
        bed.wait_until("another leader", lambda: writing.leader() not in ("", old))
        assert "no site accepts writes" in following.shell("pgha check").stdout
        promote = ("site", "promote", "--confirm", following.name)
        following.kill_when(following.is_set_to_write, *promote)
        for node in following.nodes:
            bed.on(node, "systemctl kill -s KILL pgha-site")
        following.run(f"pgha {' '.join(promote)}")
        bed.docker("start", bed.container(old))
        assert roles(deadlines.FAR_REWIND) == (following, writing)
    following.sql("SELECT pg_switch_wal()")
    bed.wait_until("the WAL of pg_rewind", lambda: "no gap" in writing.shell("pgha check").stdout)
