"""Monitoring and rotations with two sites. The last test removes the first site."""

import re
import shutil

import pytest

from tests.e2e.support import deadlines, outputs, prometheus, sites
from tests.e2e.support import testbed as bed
from tests.e2e.support.sites import BOTH, LYON, OWN, PARIS, ready_roles

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("deployed")]


def test_the_following_site_is_monitored() -> None:
    ready_roles()
    with LYON.inventory.open("a") as inventory:
        inventory.write("monitoring = pgbackrest\n")
    PARIS.run("pgha deploy -y && pgha -c ../lyon deploy -y")

    def values(expression: str) -> list[float]:
        return [value for _, value in prometheus.query(expression, LYON.repository)]

    def alerts() -> set[str]:
        return {labels["alertname"] for labels, _ in prometheus.query("ALERTS", LYON.repository)}

    all_well = "pg_up or pgha_site_follows * pgha_site_other_up * pgha_site_writers"
    bed.wait_until("all metrics", lambda: values(all_well) == [1] * 2 * len(LYON.nodes))
    bed.wait_until("no alert, not even a pending one", lambda: not alerts(), deadlines.REJOIN)
    with sites.cut(LYON, PARIS, ports=[8433]), sites.held_wal(PARIS, LYON.leader()):
        PARIS.sql("CREATE TABLE lagging AS SELECT 1")
        bed.wait_until("an alert for the lag", lambda: "SiteLags" in alerts(), deadlines.REJOIN)
        assert min(values("pgha_site_lag_bytes")) > 0
    with sites.cut(LYON, PARIS):
        bed.wait_until("an alert", lambda: "OtherSiteDown" in alerts(), deadlines.REJOIN)


def test_passwords_and_the_ca_are_rotated() -> None:
    assert ready_roles() == BOTH
    PARIS.run("pgha rotate passwords && pgha -c ../lyon deploy")
    LYON.run("pgha rotate ca prepare")
    assert "trusts the next CA" in LYON.refused("pgha rotate ca replace")
    LYON.run("pgha -c ../paris deploy && pgha rotate ca replace && pgha -c ../paris deploy")
    ready_roles()
    outputs.follow(LYON, "sites", "lyon site switch", own=OWN)
    ready_roles()
    for site in BOTH:
        assert "lyon accepts writes, paris follows" in site.run("pgha check")


def test_the_first_site_is_removed() -> None:
    settings = LYON.path / "group_data" / "all.py"
    PARIS.run("pgha destroy --confirm paris")
    settings.write_text(re.sub(".*cluster_standby_of.*", "", settings.read_text()))
    shutil.rmtree(PARIS.path)
    LYON.run("pgha deploy -y && pgha check")
    assert (
        bed.on("node4", "ls /usr/local/*/pgha-site* /etc/systemd/system/pgha-site*", check=False)
        == ""
    )
