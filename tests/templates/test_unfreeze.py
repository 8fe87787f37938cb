"""pgha-unfreeze kills a frozen service, and no defect of its programs makes it kill another."""

import re
import signal
import subprocess
from pathlib import Path

import pytest

from pgha.chaos.target import wait_until
from pgha.operations import unfreeze
from tests.defects.inputs import EMPTY, MALFORMED, MISSING, OF_UNFREEZE, SLOW, defects_of
from tests.support.rendered import text_of
from tests.support.stubs import Host

TICKS = 3 * unfreeze.FROZEN_TICKS
DEFECTIVE = {MISSING: "exit 127", EMPTY: "", MALFORMED: "echo '???'; exit 3", SLOW: "sleep 0.02"}


@pytest.fixture
def service():
    """A process that never runs, but for which no request waits either."""
    with subprocess.Popen(["sleep", "120"]) as process:
        yield process
        process.kill()


@pytest.fixture
def host(tmp_path, service):
    host = Host(tmp_path)
    script = text_of("debian", "haproxy", unfreeze.SCRIPT)
    script, count = re.subn(r"while read -rt .*", f"for _ in {{1..{TICKS}}}; do", script)
    assert count == 1
    host.install("unfreeze", script)
    for name in ("systemctl", "pgrep"):
        host.stub(name, f"echo {service.pid}")
    host.stub("ss", f"echo 'tcp LISTEN 0 128 *:1 *:* users:((\"a\",pid={service.pid},fd=3))'")
    host.stub("nft")
    wait_until("its sleep", lambda: state_of(service) == "S")
    return host


def state_of(process):
    return Path(f"/proc/{process.pid}/stat").read_text().split()[2]


def test_a_stopped_process_is_killed(host, service):
    service.send_signal(signal.SIGSTOP)
    wait_until("its stop", lambda: state_of(service) == "T")
    assert "haproxy is frozen" in host.run("unfreeze").stdout
    assert service.wait(10) == -signal.SIGKILL


def test_a_process_that_ignores_a_request_is_killed(host, service):
    host.stub("ss", f"echo 'tcp LISTEN 3 128 *:1 *:* users:((\"a\",pid={service.pid},fd=3))'")
    host.run("unfreeze")
    assert service.wait(10) == -signal.SIGKILL


@pytest.mark.parametrize("defect", [None, *defects_of(OF_UNFREEZE)], ids=str)
def test_an_idle_process_is_left_alone(host, service, defect):
    if defect:
        host.stub(defect.name, DEFECTIVE[defect.manner])
    host.run("unfreeze")
    assert (host.calls("^systemctl kill"), service.poll()) == ([], None)
