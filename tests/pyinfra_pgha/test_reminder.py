"""A command that leaves out a project's steps says so, if it changes their URL or CA."""

import pytest

from pgha.model.settings import EFFECTS
from pgha.operations.own_steps import CLIENT_SETTINGS, REMINDER
from tests.pyinfra_pgha.projects import APP, CALL

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("command", "is_due"),
    [
        ("rotate passwords app", True),
        ("rotate ca prepare", True),
        ("remove @fake/haproxy2", True),
        ("rotate passwords replication", False),
        ("rotate certificates", False),
        ("remove @fake/node3 --from postgres", False),
        ("deploy --only-cluster", False),
    ],
)
def test_a_command_ends_with_the_reminder(project, command, is_due, monkeypatch):
    monkeypatch.setenv("PGHA_GROUPS", '{"haproxy2": ["haproxy"]}')
    run = project.pgha(CALL + APP, *command.split(), "-y")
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
