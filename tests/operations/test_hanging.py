"""A command ends if its host hangs, also if no service there reports that."""

import os
import subprocess
from itertools import islice

import pytest

from pgha.facts.processes import READ_PROCESSES, blocked_in
from pgha.operations.util import hanging

REPORT = 'pgha_member_hangs{member="node1",cause="its disk hangs"} 1\n'


def process(name="pgbackrest", state="D", pid=30, parent=1, switches=5):
    return (
        f"Name:\t{name}\nState:\t{state} (words)\nPid:\t{pid}\nPPid:\t{parent}\n"
        f"voluntary_ctxt_switches:\t{switches}\n"
    )


def reason(monkeypatch, outputs):
    """Return why a command ends after these looks at its host, or ""."""
    looks = iter([*outputs, None])
    monkeypatch.setattr(hanging, "_look", lambda _: next(looks))
    monkeypatch.setattr("gevent.sleep", lambda _: None)
    (first,) = islice(filter(None, hanging._reasons("node1", None)), 1)
    return "" if "has not answered" in first else first


OWN = "pgha_sshd=10\n" + process("sudo", "S", 20, 10)


@pytest.mark.parametrize(
    ("outputs", "expected"),
    [
        ([REPORT] * 4, "its disk hangs"),
        ([REPORT] * 3 + ["", REPORT], ""),
        ([process()] * 9, "its process 30 (pgbackrest) has waited for a disk for 120 s"),
        ([process()] * 8, ""),
        ([process(switches=number) for number in range(20)], ""),  # a disk that is only slow
        ([process(state="S")] * 20, ""),
        ([process("postgres", "T")] * 9, "its process 30 (postgres) has been frozen for 120 s"),
        ([OWN + process("df")] * 20, ""),
        (
            [OWN + process("df", parent=20)] * 9,
            "its process 30 (df) has waited for a disk for 120 s",
        ),
    ],
)
def test_a_command_ends_only_if_its_host_makes_no_progress(monkeypatch, outputs, expected):
    assert reason(monkeypatch, outputs) == expected


@pytest.mark.skipif(not os.path.isdir("/proc/self"), reason="this is not Linux")  # noqa: PTH112
def test_the_kernel_shows_a_frozen_process_of_the_same_parent():
    with subprocess.Popen(["sh", "-c", "kill -STOP $$"]) as frozen:
        os.waitpid(frozen.pid, os.WUNTRACED)
        output = subprocess.run(["sh", "-c", READ_PROCESSES], capture_output=True, text=True).stdout
        frozen.kill()
    assert (str(frozen.pid), "T") in [(each.pid, each.state) for each in blocked_in(output)]
