"""A program on a host works after each step of its update, and a broken version is refused."""

import subprocess
import sys
from dataclasses import replace

import pytest

from pgha.agents import early_failover, findings, fork, restore, site_guard
from pgha.operations.util import files, programs

pytestmark = pytest.mark.slow


@pytest.fixture
def install(tmp_path, monkeypatch):
    """A function that returns the commands to install a version below tmp_path."""
    monkeypatch.setattr(programs, "LIBRARY", f"{tmp_path}/lib")
    monkeypatch.setattr(programs, "HAS_PYTHON", "true")
    monkeypatch.setattr(programs, "PATRONI_PYTHON", f"echo {sys.executable}")
    sources, owner = programs._sources, {"user": tmp_path.owner(), "group": tmp_path.group()}

    def commands(package, addition=""):
        changed = {name: text + addition for name, text in sources(package).items()}
        monkeypatch.setattr(programs, "_sources", lambda _: changed)
        desired = programs.of(package, f"{tmp_path}/launcher")
        cleanup = programs.remove_others(package, f"{tmp_path}/released")
        return [*files.write([replace(file, **owner) for file in desired], cleanup)]

    return commands


def run(command):
    stdin = command.connector_arguments["_stdin"]
    return subprocess.run(["sh", "-c", command.get_raw_value()], input=stdin, text=True).returncode


def usage(folder):
    return subprocess.run([folder / "launcher"], capture_output=True, text=True).stderr


def test_a_program_works_after_each_step_of_an_update(install, tmp_path):
    assert not any(map(run, install(early_failover)))
    (old,) = (tmp_path / "lib").iterdir()
    for command in install(early_failover, "# changed\n"):
        assert run(command) == 0
        assert usage(tmp_path).startswith("Usage: pgha-early-failover")
    (new,) = (tmp_path / "lib").iterdir()
    assert new != old


def test_a_version_that_cannot_be_imported_does_not_replace_the_old_one(install, tmp_path):
    assert not any(map(run, install(early_failover)))
    assert [*map(run, install(early_failover, "import missing\n"))][-1] != 0
    assert usage(tmp_path).startswith("Usage: pgha-early-failover")


@pytest.mark.parametrize("package", [findings, fork, restore, site_guard])
def test_the_other_programs_can_be_imported_alone(install, package):
    assert not any(map(run, install(package)))


def test_a_batch_keeps_contents_out_of_its_command_and_writes_no_file_that_is_cut_off(tmp_path):
    texts = ["sécret '\\n $x\n", "", "a\n" * 50_000, "last\n"]
    owner = tmp_path.owner(), tmp_path.group()
    batch, _ = files.write([files.File(f"{tmp_path}/{n}", t, *owner) for n, t in enumerate(texts)])
    command, stdin = batch.get_raw_value(), str(batch.connector_arguments["_stdin"])
    assert "cret" not in command
    for received, complete in ((stdin[:-101], 2), (stdin, 3)):
        done = subprocess.run(["sh", "-c", command], input=received, text=True)
        assert (done.returncode == 0) == (received == stdin)
        assert [path.read_text() for path in sorted(tmp_path.iterdir())] == texts[:complete]
