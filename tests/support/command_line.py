"""Run `pyinfra` or `pgha` in processes that share its imports, which take longer than a run.

This module is also the program of the server that imports them once and forks for each run.
"""

import gevent.monkey

if __name__ == "__main__":  # before all other imports, as in pyinfra's own entry point
    gevent.monkey.patch_all()

import gc
import json
import os
import signal
import subprocess
import sys
import traceback
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, NoReturn

from jinja2 import TemplateSyntaxError

from pgha import PROJECT

TIMEOUT = 60
PROGRAMS = {"pyinfra": "pyinfra_cli.main", "pgha": "pgha.__main__"}
# pyinfra reads these when it imports its fake connector, which the simulation does in the server.
NO_DELAY = {"PYINFRA_FAKE_DELAY": "0", "PYINFRA_FAKE_DELAY_JITTER": "0"}


def run(
    arguments: tuple[str, ...],
    environment: Mapping[str, str],
    program: str = "pyinfra",
    folder: Path = PROJECT,
) -> tuple[int, str, str]:
    """Return the exit status of a run, and what it has printed on stdout and stderr."""
    with TemporaryFile("w+") as stdout, TemporaryFile("w+") as stderr:
        server = _server(program, is_simulated="PGHA_SIMULATION" in environment)
        assert server.stdin is not None
        assert server.stdout is not None
        files = [f"/proc/{os.getpid()}/fd/{file.fileno()}" for file in (stdout, stderr)]
        job = {"arguments": arguments, "environment": dict(environment), "files": files}
        server.stdin.write(json.dumps(job | {"folder": str(folder)}) + "\n")
        server.stdin.flush()
        code = int(server.stdout.readline())
        return code, stdout.read(), stderr.read()


@cache
def _server(program: str, is_simulated: bool) -> subprocess.Popen[str]:
    # The simulation's imports take as long as a short run. They include psycopg, and other runs
    # have to be possible without that.
    modules = ["tests.support.simulation"] if is_simulated else []
    return subprocess.Popen(
        [sys.executable, "-m", "tests.support.command_line", program, *modules],
        cwd=PROJECT, env=os.environ | NO_DELAY, text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
    )  # fmt: skip


def _compile_templates() -> None:
    files = import_module("pgha.operations.util.files")
    for name in files._templates().list_templates():
        # The cache on the disk does not know with which brackets a template was compiled.
        if "[[" not in Path(files.TEMPLATES, name).read_text():
            with suppress(TemplateSyntaxError):
                files._templates().get_template(name)


def _serve() -> None:
    """Run the jobs from stdin, and print the exit status of each."""
    for line in sys.stdin:
        if (process := os.fork()) == 0:
            _run(**json.loads(line))
        _, status = os.waitpid(process, 0)
        print(os.waitstatus_to_exitcode(status), flush=True)


def _run(
    arguments: list[str], environment: dict[str, str], files: list[str], folder: str
) -> NoReturn:
    main = import_module(PROGRAMS[sys.argv[1]]).main
    signal.alarm(TIMEOUT)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.path[:0] = filter(None, environment.get("PYTHONPATH", "").split(":"))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    for number, path in enumerate(files, 1):
        os.dup2(os.open(path, os.O_WRONLY), number)
    sys.argv = [sys.argv[1], *arguments]
    code: Any = 0
    try:
        main()
    except SystemExit as end:
        code = end.code
    except BaseException:
        traceback.print_exc()
        code = 1
    if isinstance(code, str):
        print(code, file=sys.stderr)
        code = 1
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code or 0)


if __name__ == "__main__":
    from pgha.model import tasks

    tasks.has_own_commands = sys.argv[1] == "pgha"
    for module in (
        "pyinfra_cli.main",
        "pgha.cli.commands",
        "pgha.operations.procedures.upgrade.major",
        *sys.argv[2:],
    ):
        import_module(module)
    _compile_templates()
    gc.freeze()  # or each run would copy and search the objects of all imports
    _serve()
