"""The mark of a pg_rewind, and the repair of a member that has kept it."""

import os
import signal
import subprocess
from types import SimpleNamespace
from typing import Any

import pytest

from pgha.agents.common import origin
from pgha.agents.findings import rewind
from pgha.operations.util import files

# The script's dry run fails at once. The real run says when it has begun, and waits.
PG_REWIND = '#!/bin/sh\n[ "$1" != --dry-run ] || exit 1\necho $$; exec sleep 60'


def program(path, text):
    path.write_text(text)
    path.chmod(0o755)


@pytest.fixture
def running(tmp_path):
    """The script, and the process of its pg_rewind."""
    program(tmp_path / "pg_rewind", PG_REWIND)
    script = files.render("patroni/pgha-pg-rewind.j2", bin=tmp_path, mark=origin.REWINDING)
    command = ["sh", "-c", script, "sh", "-D", tmp_path, "--source-server", "host=node1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True) as process:
        assert process.stdout
        yield process, int(process.stdout.readline())
        process.kill()


def test_a_canceled_script_ends_pg_rewind_and_leaves_no_mark(tmp_path, running):
    script, child = running
    assert (tmp_path / origin.REWINDING).exists()
    assert not origin.is_half_rewound(tmp_path)
    os.kill(child, signal.SIGSTOP)
    script.terminate()
    assert script.wait(30)
    assert not (tmp_path / origin.REWINDING).exists()
    with pytest.raises(ProcessLookupError):
        os.kill(child, 0)


def test_after_a_power_failure_the_data_is_not_rewound_again(tmp_path, running):
    script, _ = running
    os.killpg(script.pid, signal.SIGKILL)
    again = subprocess.run(script.args, capture_output=True, text=True, timeout=30)
    assert (again.returncode, "`pgha reinit`" in again.stderr) == (1, True)
    assert origin.is_half_rewound(tmp_path)


@pytest.mark.parametrize(
    ("has_mark", "status", "other", "is_replaced"),
    [
        (True, {}, "primary", True),
        (True, {}, "standby_leader", True),
        (False, {}, "primary", False),
        (True, {}, "replica", False),  # a candidate, which the gate may refuse
        (True, {"pause": True}, "primary", False),
        (True, {"state": "creating replica"}, "primary", False),
    ],
)
def test_only_marked_data_is_replaced_and_only_from_a_primary(
    tmp_path, monkeypatch, has_mark, status, other, is_replaced
):
    settings: Any = SimpleNamespace(data_dir=tmp_path)
    member = SimpleNamespace(
        name="node2", status=status, api=lambda *_: {"role": other},
        members=[{"name": "node1", "host": "10.0.0.11", "role": "leader", "state": "running"}],
        expected={"patroni_config": "config.yml"}, gate={"patroni": {"scope": "pgha"}},
    )  # fmt: skip
    if has_mark:
        os.mkfifo(tmp_path / origin.REWINDING)
    program(tmp_path / "patronictl", f"#!/bin/sh\necho Success: for $6; : >{tmp_path}/replaced")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(rewind, "Member", lambda _: member)
    rewind.repair(settings)
    assert (tmp_path / "replaced").exists() == is_replaced
    if is_replaced:
        program(tmp_path / "patronictl", "#!/bin/sh\necho Failed: reinitialize, status code=503")
        with pytest.raises(RuntimeError, match="code=503"):
            rewind.repair(settings)
