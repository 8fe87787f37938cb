"""pgha-wal-directory loses no WAL, wherever it is interrupted."""

import subprocess

import pytest

from pgha.operations.util import files


@pytest.fixture
def run(tmp_path):
    """Return a function that runs the script, after some shell code that may sabotage it."""
    (tmp_path / "wal").mkdir()
    (tmp_path / "data/pg_wal").mkdir(parents=True)
    (tmp_path / "data/pg_wal/segment").write_text("commits")
    script = files.render("patroni/pgha-wal-directory.j2", wal_dir=tmp_path / "wal", prefix="w")

    def run(action, before=""):
        command = ["sh", "-c", f"{before}\n{script}", "sh", action, tmp_path / "data"]
        return subprocess.run(command).returncode

    return run


@pytest.mark.parametrize("last", ["ln", "cp", "mv", "sync"])
def test_the_next_move_completes_a_killed_one(run, tmp_path, last):
    assert run("move", f'{last}() {{ command {last} "$@"; kill -9 $$; }}') != 0
    assert run("move") == run("move") == 0
    assert [path.resolve() for path in tmp_path.glob("data/*")] == [*tmp_path.glob("wal/*")]
    assert (tmp_path / "data/pg_wal/segment").read_text() == "commits"
    assert run("remove") == 0
    assert [*tmp_path.glob("*/*")] == []


@pytest.mark.parametrize("obstacle", ['touch "$2/postmaster.pid"', 'cp() { mkdir "$3"; false; }'])
def test_the_wal_stays_with_a_running_server_or_a_full_disk(run, tmp_path, obstacle):
    run("move", obstacle)
    assert (tmp_path / "data/pg_wal/segment").read_text() == "commits"
    assert [*tmp_path.glob("wal/*")] == []
