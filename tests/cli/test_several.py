"""`pgha status`, `check` and `drift` of several simulated clusters."""

import json
import os
import subprocess
import sys

import pytest

from pgha.cli.folder import find_inventories
from pgha.model.errors import ClusterError
from tests.support.clusters import ROOT
from tests.support.scripts import ENVIRONMENT

HANGS = "import signal, time; signal.alarm(min(signal.alarm(0), 1)); time.sleep(99)"


def add(folder, start="", settings="", **state):
    (folder / "group_data").mkdir(parents=True)
    (folder / "group_data/all.py").write_text(settings)
    start += f"\nimport os as _os; _os.environ['PGHA_SIMULATION'] = {json.dumps(state)!r}\n"
    (folder / "inventory.py").write_text(
        start + (ROOT / "tests/inventories/running.py").read_text()
    )


def pgha(folder, *arguments):
    environment = os.environ | ENVIRONMENT | {"XDG_STATE_HOME": str(folder / ".state")}
    return subprocess.run(
        [sys.executable, "-m", "pgha", *arguments], cwd=folder, env=environment,
        capture_output=True, text=True,
    )  # fmt: skip


def test_the_worst_cluster_comes_first_and_hides_no_other(tmp_path):
    add(tmp_path / "a-healthy", start="print('hello')")
    add(tmp_path / "b/paused", is_paused=True)
    add(tmp_path / "hanging", start=HANGS)
    add(tmp_path / "headless", primary="")
    add(tmp_path / "typo", settings="pgbouncer_pool_size = 'many'")
    done = pgha(tmp_path, "status", ".")
    rows = [" ".join(line.split()) for line in done.stdout.splitlines()[1:]]
    assert (done.returncode, done.stderr) == (1, "")
    expected = {
        "hanging failed": "no result within 60 s", "headless failed": "no primary",
        "typo failed": "pgbouncer_pool_size", "b/paused warning": "paused",
        "a-healthy ok": "@fake/node2 2 of 2 ready",
    }  # fmt: skip
    for row, (start, part) in zip(rows, expected.items(), strict=True):
        assert (row.startswith(start), part in row) == (True, True), row


def test_json_has_each_cluster_once(tmp_path):
    add(tmp_path / "shop")
    done = pgha(tmp_path, "status", "--json", "shop", ".")
    (shop,) = json.loads(done.stdout)["clusters"]
    assert (done.returncode, shop["folder"], shop["primary"]) == (0, "shop", "@fake/node2")


def test_the_inventories_of_other_software_are_not_run(tmp_path):
    for name in (".hidden", "vendor/pgha", "venv/lib"):
        add(tmp_path / name)
    for name in ("vendor/pgha/pyproject.toml", "venv/pyvenv.cfg"):
        (tmp_path / name).touch()
    with pytest.raises(ClusterError, match="there is no cluster in or below"):
        find_inventories([str(tmp_path)])
