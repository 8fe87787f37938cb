"""A mistake gets the same message in each Python file that a user writes."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from pgha.model.secrets import store
from tests.pyinfra_pgha.projects import CONFIG_LINE
from tests.support.clusters import SECRETS
from tests.support.home import Home
from tests.support.scripts import ENVIRONMENT

pytestmark = pytest.mark.slow
FILES = {
    "inventory.py": "# The hosts\nfrom tests.inventories.running import *\n",
    "config.py": f"# The configuration\n{CONFIG_LINE}\n",
    "deploy.py": "from pyinfra_pgha import deploy_cluster\ndeploy_cluster()\n",
}
# What follows the two lines of a file, the file's encoding, and the error.
MISTAKES = [
    ("x = (", "utf-8", "line 3: '(' was never closed\n    HINT: Correct this line."),
    ("    x = 1", "utf-8", "line 3: unexpected indent\n    HINT: Remove this line's indentation."),
    ("x = y", "utf-8", "line 3: NameError: name 'y' is not defined\n    HINT: Correct this line."),
    ("# Büro", "cp1252", "'utf-8' codec can't decode byte 0xfc"),
    ("", "utf-16", "'utf-8' codec can't decode byte 0xff"),
    ("", "utf-16-le", "source code string cannot contain null bytes\n    HINT: Save it in the"),
    ("", "utf-8-sig", "line 1: invalid non-printable character U+FEFF"),
]
ASCII_LOCALE = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Home:
    for name, value in (ENVIRONMENT | {"PGHA_SIMULATION": "{}"}).items():
        monkeypatch.setenv(name, value)
    store.create(SECRETS, tmp_path / "secrets.yml")
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    return Home(tmp_path)


@pytest.mark.parametrize(("line", "encoding", "error"), MISTAKES)
@pytest.mark.parametrize("name", FILES)
def test_a_mistake_is_named_with_its_file_and_line(home: Home, name, line, encoding, error):
    (home.path / name).write_text(f"{FILES[name]}{line}\n", encoding=encoding)
    done = home.pgha("plan")
    assert done.returncode == 1
    separator = "," if error.startswith("line") else ":"
    assert f"Error: {home.path / name}{separator} {error}" in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize("name", ["config.py", "deploy.py"])
def test_so_is_one_in_a_file_that_it_imports(home: Home, name):
    (home.path / name).write_text(f"import steps\n{FILES[name]}")
    (home.path / "steps.py").write_text("\nx = (\n")
    assert "steps.py, line 2: '(' was never closed" in home.refused("plan")


def test_a_drift_check_names_the_line_of_the_script(home: Home):
    (home.path / "deploy.py").write_text(f"x = y\n{FILES['deploy.py']}")
    assert "deploy.py, line 1: NameError" in home.refused("drift")


@pytest.mark.parametrize(
    ("line", "status", "expected"),
    [("# Büro", 0, "cluster"), ("x = Büro", 1, "deploy.py, line 3: NameError")],
)
def test_a_plan_works_in_an_ascii_locale(home: Home, line, status, expected):
    (home.path / "deploy.py").write_text(f"{FILES['deploy.py']}{line}\n", encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "-m", "pgha", "plan"],
        cwd=home.path,
        env=os.environ | ASCII_LOCALE | {"XDG_STATE_HOME": str(home.path)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == status, done.stdout
    assert expected in done.stdout
    assert "Traceback" not in done.stdout
