"""The check of patroni.yml, for versions of Patroni that reject quorum commit."""

import os
import subprocess
from pathlib import Path

import pytest
import yaml

from pgha.operations.patroni.members import VALIDATE, VALIDATE_EXCEPT_QUORUM
from tests.support.rendered import text_of

QUORUM = "bootstrap.dcs.synchronous_mode quorum is not a boolean"
OTHER = "bootstrap.dcs.ttl 5 didn't pass validation: Wrong value"


@pytest.mark.parametrize(
    ("status", "errors", "printed"),
    [
        (0, [], None),
        (1, [QUORUM], None),
        (1, [QUORUM, OTHER], OTHER),
        (1, [OTHER], OTHER),
        (1, [f"{QUORUM} or so"], f"{QUORUM} or so"),
        (137, [], ""),
    ],
)
def test_only_this_error_is_ignored(
    status: int, errors: list[str], printed: str | None, tmp_path: Path
) -> None:
    (tmp_path / "errors").write_text("\n".join(errors))
    program = tmp_path / "runuser"
    program.write_text(f"#!/bin/sh\ncat {tmp_path}/errors >&2\nexit {status}\n")
    program.chmod(0o700)
    path = f"{tmp_path}:{os.environ['PATH']}"
    command = VALIDATE_EXCEPT_QUORUM.replace("{}", "/dev/null")
    done = subprocess.run(["sh", "-c", command], env={"PATH": path}, capture_output=True, text=True)
    assert done.returncode == (0 if printed is None else 1)
    assert done.stderr.strip() == (printed or "")


def test_an_etcd_member_that_is_down_does_not_count(tmp_path: Path) -> None:
    """Patroni connects to each etcd host in the file that it validates."""
    (tmp_path / "runuser").write_text('#!/bin/sh\nshift 3\nexec "$@"\n')
    (tmp_path / "patroni").write_text(
        f'#!/bin/sh\nstat -c %a "$3" >{tmp_path}/mode\nexec cat "$3"\n'
    )
    for program in ("runuser", "patroni"):
        (tmp_path / program).chmod(0o700)
    config = tmp_path / "config.yml"
    config.write_text(text_of("debian", "node1", "/etc/patroni/config.yml"))
    done = subprocess.run(
        ["sh", "-c", VALIDATE.replace("{}", str(config))],
        env={"PATH": f"{tmp_path}:{os.environ['PATH']}", "TMPDIR": str(tmp_path)},
        capture_output=True, text=True, check=True,
    )  # fmt: skip
    validated, written = yaml.safe_load(done.stdout), yaml.safe_load(config.read_text())
    assert ":2379" not in done.stdout
    assert len(written["etcd3"].pop("hosts")) == 3
    del validated["etcd3"]["srv"]
    assert validated == written
    assert (tmp_path / "mode").read_text() == "600\n"
    assert not [*tmp_path.glob("tmp.*")]
