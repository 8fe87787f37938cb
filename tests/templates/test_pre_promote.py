"""pgha-pre-promote runs the gate and the guard of the sites, also in its test."""

import subprocess

import pytest

from operations.util import files


@pytest.mark.parametrize(
    ("gate", "guard", "arguments", "expected"),
    [
        ("echo", "echo", [], (0, "pre-promote allow")),
        ("echo", "echo", ["test"], (0, "pre-promote test test")),
        ("echo", "false", ["test"], (1, "pre-promote test")),
        ("echo", "", ["test"], (0, "pre-promote test")),
        ("false", "echo", [], (1, "")),
    ],
)
def test_it_fails_if_either_fails(gate, guard, arguments, expected):
    script = files.render("patroni/pgha-pre-promote.j2", program=gate, site_guard=guard)
    done = subprocess.run(["sh", "-c", script, "-", *arguments], capture_output=True, text=True)
    assert (done.returncode, " ".join(done.stdout.split())) == expected
