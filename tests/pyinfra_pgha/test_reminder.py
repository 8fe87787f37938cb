"""A command that leaves out a project's steps says so, if it changes their URL or CA."""

import pytest

from pgha.model.settings import EFFECTS
from pgha.operations.own_steps import CLIENT_SETTINGS, REMINDER
from tests.pyinfra_pgha.projects import APP, CALL

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("command", "steps", "is_due"),
    [
        ("rotate passwords app", APP, True),
        ("rotate ca prepare", APP, True),
        ("remove @fake/haproxy2", APP, True),
        ("rotate passwords app", "local.include('tasks/web.py')\n", True),
        ("rotate passwords app", "import shop\n", True),
        ("rotate passwords app", "", False),
        ("rotate passwords replication", APP, False),
        ("rotate certificates", APP, False),
        ("remove @fake/node3 --from postgres", APP, False),
        ("deploy --only-cluster", APP, False),
    ],
)
def test_a_command_ends_with_the_reminder(project, command, steps, is_due, monkeypatch):
    monkeypatch.setenv("PGHA_GROUPS", '{"haproxy2": ["haproxy"]}')
    project.write("tasks/web.py", "from pyinfra_pgha import connection_url")
    names = "ca_certificate, connection_url, " if steps == APP else ""
    project.write("deploy.py", f"from pyinfra_pgha import {names}deploy_cluster\n{CALL}{steps}")
    run = project.run("pgha", *command.split(), "-y")
    assert run.code == 0, run.output
    assert run.output.count(REMINDER) == is_due
    assert run.stdout.rstrip().endswith(REMINDER) == is_due


@pytest.mark.parametrize(("options", "is_due"), [(["--only-cluster"], True), ([], False)])
def test_a_new_address_needs_the_steps(project, options, is_due):
    project.deployed_with(haproxy_rw_port=5000)
    project.write("group_data/all.py", "haproxy_rw_port = 5100")
    run = project.pgha(CALL + APP, "deploy", "-y", *options)
    assert run.code == 0, run.output
    assert (REMINDER in run.output) == is_due


def test_the_settings_exist():
    assert {*CLIENT_SETTINGS} <= {*EFFECTS}
