"""pgha-pre-promote runs the gate and the guard of the sites, and then reserves timelines."""

import os
import subprocess

import pytest

from pgha.operations.util import files


def run(gate, guard, timelines, *arguments):
    script = files.render(
        "patroni/pgha-pre-promote.j2", program=gate, site_guard=guard, timelines=timelines
    )
    done = subprocess.run(["sh", "-c", script, "-", *arguments], capture_output=True, text=True)
    return done.returncode, " ".join(done.stdout.split())


@pytest.mark.parametrize(
    ("gate", "guard", "arguments", "expected"),
    [
        ("echo", "echo", [], (0, "pre-promote allow reserve")),
        ("echo", "false", [], (1, "pre-promote")),
        ("echo", "echo", ["test"], (0, "pre-promote test test")),
        ("echo", "false", ["test"], (1, "pre-promote test")),
        ("echo", "", ["test"], (0, "pre-promote test")),
        ("false", "echo", [], (1, "")),
    ],
)
def test_it_fails_if_either_fails(gate, guard, arguments, expected):
    assert run(gate, guard, "echo", *arguments) == expected


@pytest.mark.parametrize("timelines", ["false", "/missing"])
def test_the_timelines_prevent_no_promotion(timelines):
    assert run("true", "", timelines) == (0, "")


def test_the_guard_can_find_patroni():
    assert run("true", "sh -c 'echo $PGHA_PATRONI_PID'", "true") == (0, str(os.getpid()))


def test_the_guard_ends_when_patroni_cancels_the_promotion():
    guard = "sh -c 'echo started; exec sleep 60'"
    script = files.render(
        "patroni/pgha-pre-promote.j2", program="true", site_guard=guard, timelines="echo"
    )
    with subprocess.Popen(["sh", "-c", script], stdout=subprocess.PIPE, text=True) as hook:
        assert hook.stdout
        assert hook.stdout.readline() == "started\n"
        hook.terminate()
        assert hook.communicate(timeout=20)[0] == ""  # a guard that lives keeps the pipe open
    assert hook.returncode == 1
