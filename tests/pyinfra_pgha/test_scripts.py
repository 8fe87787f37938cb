"""Which scripts call pgha, seen without running them."""

import pytest

from pyinfra_pgha import scripts

IMPORT, CALL = "from pyinfra_pgha import deploy_cluster\n", "deploy_cluster()\n"
CALLING = {
    "plain": {"deploy.py": IMPORT + CALL},
    "renamed": {"deploy.py": "from pyinfra_pgha import deploy_cluster as database\ndatabase()"},
    "module": {"deploy.py": "import pyinfra_pgha\npyinfra_pgha.deploy_cluster(_env={})"},
    "renamed module": {"deploy.py": "import pyinfra_pgha as pgha\npgha.deploy_cluster()"},
    "star": {"deploy.py": f"from pyinfra_pgha import *\n{CALL}"},
    "included": {"deploy.py": "local.include('tasks/db.py')", "tasks/db.py": IMPORT + CALL},
    "included by a neighbor": {
        "deploy.py": "local.include(filename='tasks/all.py')",
        "tasks/all.py": "local.include('./db.py'); local.include('deploy.py')",
        "tasks/db.py": IMPORT + CALL,
    },
    "imported": {
        "deploy.py": "from tasks.db import database\ndatabase()",
        "tasks/db.py": f"{IMPORT}def database():\n    {CALL}",
    },
    "line ends of Windows": {"deploy.py": (IMPORT + CALL).replace("\n", "\r\n")},
}
NOT_CALLING = {
    "no file": {},
    "comment": {"deploy.py": f"{IMPORT}# {CALL}"},
    "docstring": {"deploy.py": f'"""{IMPORT}{CALL}"""'},
    "own function": {"deploy.py": f"def deploy_cluster(): pass\n{CALL}"},
    "only the URL": {"deploy.py": "import pyinfra_pgha\npyinfra_pgha.connection_url('app')"},
    "unused file": {"deploy.py": "print('tasks/db.py')", "tasks/db.py": IMPORT + CALL},
}


@pytest.mark.parametrize("name", CALLING | NOT_CALLING)
def test_a_call_is_found(name, tmp_path):
    (tmp_path / "tasks").mkdir()
    for path, text in (CALLING | NOT_CALLING)[name].items():
        (tmp_path / path).write_text(text)
    assert scripts.calls_deploy(tmp_path / "deploy.py", tmp_path) == (name in CALLING)
