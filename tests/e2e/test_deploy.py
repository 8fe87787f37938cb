"""A deploy turns bare hosts into a cluster. A second deploy changes nothing."""

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed

pytestmark = pytest.mark.el


@pytest.mark.long
def test_a_deploy_completes_what_killed_deploys_have_begun() -> None:
    states.enter_bare()
    for operation in bed.FIRST_DEPLOY:
        bed.kill_at(operation, bed.command("deploy.py", "-y"))
    bed.deploy()
    assert bed.healthy()
    assert bed.deploy().changes == []


@pytest.mark.smoke
def test_a_second_deploy_changes_nothing(cluster: None) -> None:
    assert bed.deploy().changes == []


def test_a_dry_run_shows_no_secret(cluster: None) -> None:
    run = bed.pyinfra("deploy.py", "--dry", "--diff", "-vvv", "--debug")
    assert run.code == 0, run.stderr[-2000:]
    for name, secret in bed.secret_lines().items():
        assert secret not in run.stdout + run.stderr, f"the secret {name} is in the output"


@pytest.mark.parametrize("unit", ["etcd.service", "patroni.service", "pgha-firewall.service"])
def test_services_start_with_the_host(cluster: None, unit: str) -> None:
    assert bed.on("node1", f"systemctl is-enabled {unit}") == "enabled"


@pytest.mark.smoke
def test_no_systemd_unit_has_failed(cluster: None) -> None:
    for host in bed.HOSTS:
        assert bed.on(host, "systemctl --failed --plain --no-legend") == ""
