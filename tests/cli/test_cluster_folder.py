"""`make cluster` creates a folder that overrides the defaults and keeps its own secrets."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.clusters import DEFAULTS, ROOT
from tests.support.scripts import pyinfra

pytestmark = pytest.mark.slow

NAME = "test-of-a-cluster-folder"
SHOW = """
import json
from pgha.operations import run, secrets
cluster = run.cluster()
print(json.dumps({
    "name": cluster.general.name,
    "parameters": cluster.postgresql.parameters,
    "secrets": str(secrets.secrets_source().path),
}))
"""


def make(name: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(
        ["make", "cluster", f"NAME={name}"], cwd=ROOT, capture_output=True, text=True
    )


@pytest.fixture
def folder() -> Iterator[Path]:
    """A new cluster folder whose hosts are made up."""
    path = ROOT / "clusters" / NAME
    assert make(NAME).returncode == 0
    inventory = path / "inventory.py"
    inventory.write_text(inventory.read_text().replace(f'("{NAME}-', f'("@fake/{NAME}-'))
    yield path
    shutil.rmtree(path)


def test_settings_are_merged_and_secrets_lie_beside_the_inventory(
    folder: Path, tmp_path: Path
) -> None:
    settings = folder / "group_data" / "all.py"
    # PostgreSQL ignores the case of names and of such values.
    changes = '"Max_Connections": 300, "WAL_compression": None, "wal_level": "LOGICAL",'
    settings.write_text(
        settings.read_text().replace("_parameters = {", f"_parameters = {{{changes}")
    )
    script = tmp_path / "show.py"
    script.write_text(SHOW)
    run = pyinfra(f"clusters/{NAME}/inventory.py", str(script), "-y")
    assert run.code == 0, run.stderr
    shown = json.loads(run.stdout.splitlines()[0])
    expected = DEFAULTS["postgresql_parameters"] | {"max_connections": 300, "wal_level": "logical"}
    del expected["wal_compression"]
    assert shown == {
        "name": NAME, "parameters": expected, "secrets": f"clusters/{NAME}/secrets.yml",
    }  # fmt: skip


def test_never_overwrites_a_cluster(folder: Path) -> None:
    before = (folder / "inventory.py").read_text()
    assert make(NAME).returncode != 0
    assert (folder / "inventory.py").read_text() == before


@pytest.mark.parametrize("name", ["", "Shop", "../shop", "a b"])
def test_refuses_a_name_that_patroni_would_refuse(name: str) -> None:
    done = make(name)
    assert done.returncode != 0
    assert "HINT: Run make cluster NAME=shop." in done.stdout
