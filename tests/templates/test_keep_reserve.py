"""pgha-keep-reserve: when it stops a command, and how much room it reports."""

import subprocess
from pathlib import Path

import pytest

from pgha.operations.util import files
from tests.support.clusters import cluster_with

GIB = 1024 * 1024  # in df's unit


@pytest.fixture
def disk(tmp_path: Path) -> Path:
    """The script, with a df that prints the size and free space in the file `space`."""
    for name, text in {
        "keep-reserve": files.render("pgbackrest/pgha-keep-reserve.j2", cluster=cluster_with()),
        "df": '#!/bin/sh\necho head; read -r size free <space; echo "/dev/x $size 1 $free 1% /"\n',
    }.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    return tmp_path


def run(disk: Path, *command: str) -> subprocess.CompletedProcess[str]:
    environment = {"PATH": f"{disk}:/usr/bin:/bin"}
    return subprocess.run(
        ["./keep-reserve", "/data", *command],
        cwd=disk, env=environment, capture_output=True, text=True, timeout=30,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("size", "free", "room"),
    [(100 * GIB, 6 * GIB, 1024), (100 * GIB, 4 * GIB, -1024), (1000 * GIB, 11 * GIB, 1024)],
)
def test_the_room_does_not_count_the_reserve(disk: Path, size: int, free: int, room: int) -> None:
    (disk / "space").write_text(f"{size} {free}\n")
    assert run(disk).stdout == f"{room}\n"


def test_a_command_keeps_its_exit_status(disk: Path) -> None:
    (disk / "space").write_text(f"{100 * GIB} {50 * GIB}\n")
    assert run(disk, "sh", "-c", "exit 7").returncode == 7
    assert run(disk, "sh", "-c", "exit 0").returncode == 0


def test_a_command_that_reaches_the_reserve_is_stopped(disk: Path) -> None:
    (disk / "space").write_text(f"{100 * GIB} {50 * GIB}\n")
    # If the child process survived, `run` would time out, because it holds the output open.
    fill = f"echo {100 * GIB} {GIB} >space; sleep 60 & wait"
    done = run(disk, "sh", "-c", fill)
    assert done.returncode == 28
    assert "stopped sh: the disk of /data is almost full" in done.stderr


def test_without_room_a_command_does_not_start(disk: Path) -> None:
    (disk / "space").write_text(f"{100 * GIB} {GIB}\n")
    assert run(disk, "touch", "started").returncode == 28
    assert not (disk / "started").exists()


def test_a_command_goes_on_while_the_size_is_unknown(disk: Path) -> None:
    (disk / "df").write_text("#!/bin/sh\nexit 1\n")
    assert run(disk, "sleep", "2").returncode == 0
