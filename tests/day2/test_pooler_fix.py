"""A deploy replaces a PgBouncer in which a client can run SQL as another role."""

import pytest

from pgha.model.deploy.plan import POOLER_FIX, ends_sessions
from tests.support.scripts import data, simulate

VULNERABLE = {"pgbouncer": "1.26.1-1", "updates": ["pgbouncer", "patroni"]}


def test_a_deploy_announces_and_installs_the_fix(secrets_file, tmp_path):
    log = tmp_path / "commands"
    run = simulate("deploy.py", secrets=secrets_file, log=str(log), **VULNERABLE)
    assert run.code == 0, run.output
    assert POOLER_FIX in run.output
    assert ends_sessions([POOLER_FIX])
    commands = log.read_text()
    assert (
        commands.index("touch -c /etc/systemd/system/pgbouncer.service.d/pgha.conf")
        < commands.index("/pgha-install-updates pgbouncer")
        < commands.index("systemctl restart pgbouncer")
    )
    assert "pgha-install-updates patroni" not in commands


@pytest.mark.parametrize(
    ("state", "options"),
    [
        ({"updates": []}, {}),
        ({"pgbouncer": "1.26.2-1"}, {}),
        ({"held": ["pgbouncer"]}, {}),
        ({}, {"phases": "packages"}),  # PgBouncer would not restart
        ({}, {"bootstrap": "empty"}),  # the first step of a restore
        ({}, {"new_data": "@fake/node3"}),
        ({}, {"replaced_hosts": "@fake/node3"}),
    ],
)
def test_other_deploys_keep_the_package(secrets_file, state, options):
    run = simulate(
        "deploy.py", "--dry", *data(**options), secrets=secrets_file, **VULNERABLE | state
    )
    assert run.code == 0, run.output
    assert POOLER_FIX not in run.output
    assert "Install updates" not in run.output


@pytest.mark.parametrize(
    ("script", "has_fix"), [("day2/rotate_passwords.py", False), ("day2/drift.py", True)]
)
def test_a_rotation_keeps_the_package_and_drift_reports_it(secrets_file, script, has_fix):
    run = simulate(script, "--dry", secrets=secrets_file, **VULNERABLE)
    assert "This deploy of cluster" in run.output
    assert (POOLER_FIX in run.output) == has_fix
