#!/usr/bin/env python3
"""Measure the commands that people wait for, and an idle cluster: small, large and with 7 hosts.

    python -m tests.bench.deploy [--rounds 7]

The clusters get new containers in turn (testbed pgha-bench), which are removed at the end. A
complete run replaces docs/figures/deploys.md and its chart, and prints where the time goes. No
measured time fails the run, but a deploy with nothing to do must not change a host.
"""

import argparse
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from pgha.chaos.target import TargetError, wait_until
from tests.bench import alternatives, large, tables
from tests.bench.tables import CHECK, DRIFT, FIRST, STATUS, UNCHANGED, Figures, Run
from tests.testbed import control
from tests.testbed.control import ROOT
from tests.testbed.hosts import STATE, hosts

TESTBED, MANY_NODES = "pgha-bench", 7
PAGE = ROOT / "docs" / "figures" / "deploys.md"
IDLE_SECONDS = 300.0  # the members look into their databases only that often
# The program of each process, or the unit if that is Python, and its figures.
CPU_TIMES = """for process in /proc/[0-9]*; do
    read -r stat <$process/stat || continue
    name=${stat#*(} && name=${name%)*}
    [ "$name" != python3 ] || name=$(grep -om1 'pgha-[a-z-]*' $process/cgroup)
    echo "$name|${stat##*) }"
done 2>/dev/null; true"""
COUNTING = ROOT / "tests" / "bench" / "counting.py"
LAST_LINES = 12  # of a failed command's stderr: enough for pyinfra's error messages


class BenchError(Exception):
    """A measurement failed; `last_lines` are the end of the failed command's output."""

    def __init__(self, message: str, last_lines: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.last_lines = last_lines


def main(arguments: Sequence[str] | None = None) -> int:
    """Measure all clusters, print the figures and remove the containers."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--rounds", type=int, default=7, help="runs of each quick command")
    options = parser.parse_args(arguments)
    measured = attempt(lambda: compare(options.rounds))
    return 0 if attempt(lambda: run_testbed("down")) and measured else 1


def attempt(work: Callable[[], object]) -> bool:
    """Return whether `work` succeeded; print its error if not."""
    try:
        work()
    except BenchError as error:
        for line in error.last_lines:
            print(f"    {line}", file=sys.stderr)
        print(f"error: {error}", file=sys.stderr)
    except TargetError as error:
        print(f"error: {error}", file=sys.stderr)
    except KeyboardInterrupt:
        print("error: interrupted", file=sys.stderr)
    else:
        return True
    return False


def compare(rounds: int) -> None:
    os.environ["PGHA_MONITORING"] = "1"  # as in the demo
    small = measure_new(3, rounds)
    instead = {
        STATUS: [seconds_of(alternatives.patronictl_list(TESTBED)) for _ in range(rounds)],
        UNCHANGED: [seconds_of(alternatives.EXEC) for _ in range(rounds)],
    }
    instead[CHECK] = instead[UNCHANGED]
    scripts = {
        host.container: alternatives.installation(on(host.container, alternatives.READ_PACKAGES))
        for host in hosts(TESTBED)
    }
    clusters = {tables.SMALL: small, tables.LARGE: measure_large(rounds)}
    instead[FIRST] = [measure_installation(scripts)]
    clusters[f"{MANY_NODES} hosts"] = measure_new(MANY_NODES, rounds)
    del os.environ["PGHA_MONITORING"], os.environ["PGHA_NODES"]
    page = tables.page(clusters, instead, measure_several(rounds))
    print(page, tables.profile(clusters), sep="\n")
    PAGE.write_text(page)
    PAGE.with_suffix(".svg").write_text(tables.plot(clusters))


def measure_new(nodes: int, rounds: int) -> Figures:
    """Return the figures of a new cluster with this number of database hosts."""
    os.environ["PGHA_NODES"] = str(nodes)
    recreate_containers()
    first, repository = deploy(), hosts(TESTBED)[-1].container
    jobs = "systemctl list-jobs 'pgha-*'"
    wait_until("the first checks of the backups", lambda: "pgha-" not in on(repository, jobs), 600)
    figures = measure(control.INVENTORY, rounds)
    figures.runs[FIRST].append(first)
    return figures


def measure_large(rounds: int) -> Figures:
    """Make the running cluster a large one, and return its figures."""
    say(f"adding {large.DESCRIPTION}")
    repository = hosts(TESTBED)[-1].container
    on(repository, large.TAKE_BACKUPS, "postgres")
    on(primary(), f"psql -Xqv ON_ERROR_STOP=1 <<'END'{large.OBJECTS}END", "postgres")
    on(repository, f"{large.BACKUP} --type=incr", "postgres")
    with tempfile.TemporaryDirectory() as folder:
        inventory = str(large.inventory(Path(folder)))
        pgha(inventory, "deploy", "-y")
        return measure(inventory, rounds)


def measure(inventory: str, rounds: int) -> Figures:
    figures = Figures()
    for _ in range(rounds):
        figures.runs[STATUS].append(pgha(inventory, "status"))
        figures.runs[CHECK].append(pgha(inventory, "check"))
        figures.runs[DRIFT].append(pgha(inventory, "drift"))
        figures.runs[UNCHANGED].append(deploy_unchanged(inventory))
    figures.idle = measure_idle(primary())
    say(f"an idle primary: {sum(figures.idle.values()):.1f} % of one core")
    return figures


def measure_installation(scripts: Mapping[str, str]) -> float:
    """Return how long bare hosts take to run a script each, all at once."""
    recreate_containers()
    began = time.monotonic()
    with ThreadPoolExecutor(len(scripts)) as pool:
        [*pool.map(on, scripts, scripts.values())]
    return time.monotonic() - began


def seconds_of(command: Sequence[str]) -> float:
    began = time.monotonic()
    run(shlex.join(command), command)
    return time.monotonic() - began


def measure_several(rounds: int) -> dict[int, list[float]]:
    """Return the seconds of `pgha status` for one and for four clusters, of one host each."""
    os.environ["PGHA_TESTBED"] = TESTBED  # these modules read it when they are imported
    from tests.e2e.support import states
    from tests.e2e.support.folder import Folder

    def create(name: str) -> None:
        folder = Folder(Path(top, name))
        folder.create()
        folder.describe([name], haproxy="_nodes", pgbackrest="_nodes")
        run(f"the deploy of {name}", [*program, "-c", str(folder.path), "deploy", "-y"])

    say("deploying four small clusters")
    states.enter_bare(False, PGHA_NODES="4", PGHA_SHARED="1")
    program, seconds = [sys.executable, "-m", "pgha"], dict[int, list[float]]()
    with tempfile.TemporaryDirectory() as top, ThreadPoolExecutor() as pool:
        [*pool.map(create, (f"node{number}" for number in range(1, 5)))]
        for number, arguments in [(1, ["-c", f"{top}/node1"]), (4, [top])] * rounds:
            seconds.setdefault(number, []).append(seconds_of([*program, "status", *arguments]))
    return seconds


def measure_idle(container: str) -> dict[str, float]:
    """Return the processor time that an idle host uses, in percent of one core, by program."""
    before = cpu_times(container)
    time.sleep(IDLE_SECONDS)
    after = cpu_times(container)
    hertz = os.sysconf("SC_CLK_TCK")
    return {name: (after[name] - before[name]) / hertz / IDLE_SECONDS * 100 for name in after}


def cpu_times(container: str) -> Counter[str]:
    """Return the processor time of a host so far, in ticks, by program."""
    times: Counter[str] = Counter()
    for line in on(container, CPU_TIMES).splitlines():
        name, _, numbers = line.rpartition("|")
        times[name] += sum(map(int, numbers.split()[11:15]))
    return times


def primary() -> str:
    """Return its container."""
    members = (host.container for host in hosts(TESTBED) if "postgres" in host.groups)
    query = "psql -XAtc 'SELECT pg_is_in_recovery()'"
    return next(each for each in members if on(each, query, "postgres").strip() == "f")


def on(container: str, command: str, user: str = "root") -> str:
    return run(f"a command on {container}", control.docker_exec(container, command, user))


def pgha(inventory: str, *arguments: str) -> Run:
    """Run a command, and print where its time went."""
    with tempfile.NamedTemporaryFile() as result:
        command = [sys.executable, "-P", str(COUNTING), result.name, "-c", inventory]
        started = time.monotonic()
        output = run(f"pgha {arguments[0]}", [*command, *arguments])
        done = Run(time.monotonic() - started, output, **json.load(result))
    steps = (f"{step} {seconds:.1f}" for step, seconds in Counter(done.steps).most_common(4))
    say(f"{arguments[0]}: {done.seconds:.1f} s ({', '.join(steps)})")
    return done


def deploy() -> Run:
    return pgha(control.INVENTORY, "deploy", "-y")


def deploy_unchanged(inventory: str) -> Run:
    """Deploy with nothing to do; raises BenchError if that changed a host."""
    done = pgha(inventory, "deploy", "-y")
    if "This deploy changed nothing" not in done.output:
        last_lines = done.output.splitlines()[-LAST_LINES:]
        raise BenchError("a deploy with nothing to do changed a host", last_lines)
    return done


def recreate_containers() -> None:
    """Replace all containers with new ones."""
    say("recreating the containers")
    run_testbed("down")
    shutil.rmtree(STATE / TESTBED, ignore_errors=True)
    run_testbed("up")


def run_testbed(command: str, nodes: int = 0) -> None:
    """Run a command of the testbed: "up" creates missing containers, "down" removes all."""
    run(f"testbed {command}", [sys.executable, "-m", "tests.testbed", command], nodes)


def run(what: str, command: Sequence[str], nodes: int = 0) -> str:
    """Return the output of a command. Without `nodes`, the environment selects their number."""
    variables = {"PGHA_TESTBED": TESTBED, "PYINFRA_PROGRESS": "off"}
    variables |= {"PGHA_NODES": str(nodes)} if nodes else {}
    process = subprocess.run(
        command, cwd=ROOT, env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
        capture_output=True, text=True, errors="replace",
    )  # fmt: skip
    if process.returncode != 0:
        last_lines = process.stderr.strip().splitlines()[-LAST_LINES:]
        last_lines += [line for line in process.stdout.splitlines() if " FAILED " in line]
        raise BenchError(f"{what} failed with exit status {process.returncode}", last_lines)
    return process.stdout


def say(message: str) -> None:
    """Print a progress message."""
    print(f"-- {message}", file=sys.stderr, flush=True)


if __name__ == "__main__":
    sys.exit(main())
