"""`pgha reboot` and `pgha upgrade --reboot`, under write load."""

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import (
    is_ready,
    pgha,
    publish_updates,
    started,
    writing,
)

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]


def test_reboot_the_primary() -> None:
    primary = bed.primary()
    before = started(primary, "systemd-journald")
    with writing() as clients:
        pgha("reboot", primary, "-y")
    assert started(primary, "systemd-journald") != before
    assert bed.primary() != primary
    assert clients.pooled_errors == []


def test_other_packages_need_the_option_reboot() -> None:
    publish_updates("procps")
    assert "not included without --reboot" in pgha("upgrade")
    before = {host: started(host, "systemd-journald") for host in bed.HOSTS}
    with writing():
        bed.kill_at("Reboot", bed.command("day2/upgrade.py", "-y", "--data", "reboot=yes"))
        bed.wait_until(
            "the first reboot",
            lambda: any(journal(host) not in ("", before[host]) for host in bed.NODES),
        )
        bed.wait_until("the cluster to settle", is_ready, deadlines.REJOIN)
        pgha("upgrade", "--reboot", "-y")
    assert [host for host in bed.HOSTS if journal(host) == before[host]] == []
    assert "is up to date" in pgha("upgrade", "--reboot")


def journal(host: str) -> str:
    """Return what changes when a host reboots; "" while it is down."""
    return bed.on(host, "systemctl show -p InvocationID --value systemd-journald", check=False)
