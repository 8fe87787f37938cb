"""Which faults a drill accepts, and what it says before it starts."""

from pathlib import Path

import pytest
from pyinfra.api.exceptions import PyinfraError

from pgha.chaos.catalogue import FAULTS
from pgha.operations.procedures import drill
from tests.support.clusters import cluster_with
from tests.support.scripts import FAKE, pyinfra, refused


def test_all_selects_every_fault_for_drills() -> None:
    assert [fault.name for fault in drill.selected_faults("all")] == drill.DRILL_FAULTS
    assert not any("host" in name for name in drill.DRILL_FAULTS)


@pytest.mark.parametrize("name", [None, "primary-killed", "nonsense"])
def test_other_faults_are_refused(name: str | None) -> None:
    with pytest.raises(
        PyinfraError,
        match="--data fault=all, or name one of patroni-killed",
    ):
        drill.selected_faults(name)


def test_confirmation_names_the_cluster_and_the_faults() -> None:
    text = "\n".join(drill.announcement(cluster_with(), [FAULTS["switchover"]]))
    assert "the cluster pgha" in text
    assert "switchover: a replica becomes the primary" in text


def test_missing_psycopg_is_reported_with_the_command_that_installs_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "psycopg.py").write_text("raise ModuleNotFoundError(name='psycopg')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    error = refused(pyinfra(FAKE, "day2/drill.py", "-y", "--data", "fault=all"))
    assert "a drill needs the Python package psycopg, which is not installed" in error
    assert "run pipx install --force '.[drill]'." in error
