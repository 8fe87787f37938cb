"""The script that runs pg_rewind for Patroni."""

import subprocess
from pathlib import Path

import pytest

from operations.util import files

SOURCE = "dbname=postgres user=rewind_user host=10.0.0.12"


@pytest.mark.parametrize("status", [0, 1])
def test_the_primary_writes_after_a_successful_rewind(status: int, tmp_path: Path) -> None:
    for name in ("pg_rewind", "psql"):
        program = tmp_path / name
        program.write_text(f'#!/bin/sh\necho "{name} $*" >>{tmp_path}/calls\nexit {status}\n')
        program.chmod(0o700)
    script = files.render("patroni/pgha-pg-rewind.j2", bin=tmp_path)
    arguments = ["--restore-target-wal", "-D", "/data/pgdata", "--source-server", SOURCE]
    done = subprocess.run(["sh", "-c", script, "sh", *arguments])
    assert done.returncode == status
    rewind, *writes = (tmp_path / "calls").read_text().splitlines()
    assert rewind == f"pg_rewind {' '.join(arguments)}"
    assert [write.startswith(f"psql -XAtq -d {SOURCE} -c SET") for write in writes] == (
        [True] if status == 0 else []
    )
