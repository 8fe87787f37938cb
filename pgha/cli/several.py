"""Look at several clusters side by side. Each has a process of its own, which may fail or hang."""

import json
import os
import re
import shutil
import signal
import sys
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO, Any, NoReturn

import click
from gevent.os import fork_gevent

from pgha.agents.findings.model import LEVELS
from pgha.cli import scripts
from pgha.model.tasks import TASKS
from pgha.model.text import count, printable, some, table
from pgha.operations.checks.drift import DRIFT_STATUS
from pgha.operations.util.screen import ERASE

SECONDS = {"status": 60, "check": 600, "drift": 600}
AT_ONCE = 12
Document = dict[str, Any]
HEADER = ("Cluster", "Status", "Primary", "Replicas", "Failover", "Backup (UTC)", "Versions", "")


def show(task: str, inventories: Mapping[str, Path], is_json: bool) -> NoReturn:
    """Print a line for each cluster, the worst first, and exit with the status of the worst."""
    results = _run_all(task, inventories) if task != "status" else {}
    clusters = _run_all("status", inventories)  # shows the readiness test that a check has run
    for name, result in results.items():
        level, problems = _judge(result)
        clusters[name] |= {task: result, "status": level, "problems": problems}
    documents = [{"folder": name, **each} for name, each in sorted(clusters.items())]
    documents.sort(key=lambda each: (LEVELS.index(each["status"]), bool(each.get("primary"))))
    worst = documents[0]["status"]
    if is_json:
        click.echo(json.dumps({"status": worst, "clusters": documents}, indent=2))
    else:
        width = shutil.get_terminal_size().columns if sys.stdout.isatty() else sys.maxsize
        for line in table([HEADER, *map(_row, documents)]):
            click.echo(line[: max(width, 120)])
    if task == "drift" and worst == "warning":
        sys.exit(DRIFT_STATUS)
    sys.exit(1 if worst == "failed" else 0)


def _judge(result: Document) -> tuple[str, list[str]]:
    """Return the level and the problems in the result of `check` or `drift`."""
    if "problems" in result:
        return "failed", result["problems"]
    if result.get("drift"):
        return "warning", [f"{host}: {some(lines)}" for host, lines in result["drift"].items()]
    checks = [c for level in LEVELS[:2] for c in result.get("checks", ()) if c["status"] == level]
    return checks[0]["status"] if checks else "ok", [
        f"{c['name']}: {c['evidence']}" for c in checks
    ]


def _row(cluster: Document) -> tuple[str, ...]:
    replicas = [each["state"] for each in cluster.get("members", ()) if each["role"] != "leader"]
    backup, problems = cluster.get("last_backup", ""), cluster["problems"]
    more = f"({len(problems)} problems) " if len(problems) > 1 else ""
    cells = (
        cluster["folder"], cluster["status"], cluster.get("primary") or "-",
        f"{replicas.count('streaming')} of {len(replicas)}" if replicas else "-",
        (cluster.get("failover") or "-").partition(",")[0],
        "".join(re.findall(r"\d\d-\d\d \d\d:\d\d", backup)) or backup.partition(",")[0] or "-",
        "/".join(cluster.get("versions", {}).values()) or "-",
        more + "".join(problems[:1]).partition("\n")[0],
    )  # fmt: skip
    return tuple(map(printable, cells))


def _run_all(task: str, inventories: Mapping[str, Path]) -> dict[str, Document]:
    waiting, results = [*inventories], dict[str, Document]()
    running = dict[int, tuple[str, IO[bytes], IO[bytes]]]()
    with ExitStack() as stack:
        stack.callback(_end, running)
        while waiting or running:
            _progress(f"  {task}: {len(results)} of {count(len(inventories), 'cluster')}")
            if waiting and len(running) < AT_ONCE:
                name = waiting.pop(0)
                output, errors = (stack.enter_context(TemporaryFile()) for _ in range(2))
                running[_start(task, inventories[name], output, errors)] = name, output, errors
            else:
                pid, status = os.wait()
                name, *files = running.pop(pid)
                results[name] = _result(task, os.waitstatus_to_exitcode(status), *files)
    _progress("")
    return results


def _end(pids: Iterable[int]) -> None:
    for pid in pids:
        os.kill(pid, signal.SIGKILL)


def _progress(text: str) -> None:
    if sys.stderr.isatty():
        click.echo(f"{ERASE}{text}", err=True, nl=False)


def _start(task: str, inventory: Path, output: IO[bytes], errors: IO[bytes]) -> int:
    """Run a task in a fork, which need not import all modules again."""
    if pid := fork_gevent():
        return int(pid)
    status = 1
    try:
        os.setsid()  # without a terminal, nothing asks for a password
        for target, source in enumerate((os.open(os.devnull, 0), output.fileno(), errors.fileno())):
            os.dup2(source, target)
        signal.alarm(SECONDS[task])
        scripts.run(inventory, TASKS[task].script, {"verify_format": "json"})
    except SystemExit as end:
        status = int(end.code or 0)
    except Exception as error:
        click.echo(f"Error: {error}", err=True)
    finally:
        os._exit(status)


def _result(task: str, status: int, output: IO[bytes], errors: IO[bytes]) -> Document:
    output.seek(0)
    errors.seek(0)
    # An inventory may print something, too.
    document = re.search(rb"^\{\n.*\n\}", output.read(), re.DOTALL | re.MULTILINE)
    # A drift check that exits with 1 has missed a host, so its result is incomplete.
    if document and not (task == "drift" and status == 1):
        return dict(json.loads(document[0]))
    problems = re.findall(r"^Error: (.*)", errors.read().decode(errors="replace"), re.MULTILINE)
    late = [f"no result within {SECONDS[task]} s"] if status == -signal.SIGALRM else []
    return {"status": "failed", "problems": late or problems or [f"exit status {status}"]}
