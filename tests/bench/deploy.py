#!/usr/bin/env python3
"""Measure the commands that people wait for, and an idle cluster, beside an earlier release.

    python -m tests.bench.deploy [--release COMMIT] [--pairs 1] [--rounds 7]

Both versions get new containers in turn (testbed pgha-bench), which are removed at the end. A
complete run replaces docs/figures/deploys.md and its chart. No measured time fails the run, but a
deploy with nothing to do must not change a host.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from chaos.target import TargetError, wait_until
from tests.bench import tables
from tests.bench.tables import CHECK, FIRST, STATUS, UNCHANGED, Figures, Run
from tests.testbed import control
from tests.testbed.control import ROOT
from tests.testbed.hosts import STATE, hosts

TESTBED, RELEASE = "pgha-bench", "c25e9d6c"
PAGE = ROOT / "docs" / "figures" / "deploys.md"
IDLE_SECONDS = 60.0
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
    """Measure both versions, print the figures and remove the containers."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--release", default=RELEASE, help="the commit to compare with")
    parser.add_argument("--pairs", type=int, default=1, help="clusters of each version")
    parser.add_argument("--rounds", type=int, default=7, help="runs of each quick command")
    options = parser.parse_args(arguments)
    measured = attempt(lambda: compare(options.release, options.pairs, options.rounds))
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


def compare(release: str, pairs: int, rounds: int) -> None:
    old, new = Figures(), Figures()
    for _ in range(pairs):
        measure(old, control.release(release), rounds)
        measure(new, ROOT, rounds)
    page = tables.page(release, old, new, measure_several(rounds))
    print(page)
    if release == RELEASE:
        PAGE.write_text(page)
        PAGE.with_suffix(".svg").write_text(tables.plot(release, old, new))


def measure(figures: Figures, root: Path, rounds: int) -> None:
    """Add the figures of a new cluster of the version in a folder."""
    recreate_containers()
    figures.runs[FIRST].append(pgha(root, "deploy", "-y"))
    jobs = control.docker_exec(hosts(TESTBED)[-1].container, "systemctl list-jobs 'pgha-*'")
    wait_until("the first checks of the backups", lambda: "pgha-" not in run("jobs", jobs), 600)
    for _ in range(rounds):
        figures.runs[STATUS].append(pgha(root, "status"))
        figures.runs[CHECK].append(pgha(root, "check"))
        figures.runs[UNCHANGED].append(deploy_unchanged(root))
    figures.idle.append(measure_idle())
    say(f"an idle cluster: {sum(figures.idle[-1].values()):.0f} % of one core")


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
    program, seconds = [sys.executable, "pgha_cli"], dict[int, list[float]]()
    with tempfile.TemporaryDirectory() as top, ThreadPoolExecutor() as pool:
        [*pool.map(create, (f"node{number}" for number in range(1, 5)))]
        for number, arguments in [(1, ["-c", f"{top}/node1"]), (4, [top])] * rounds:
            began = time.monotonic()
            run("pgha status", [*program, "status", *arguments])
            seconds.setdefault(number, []).append(time.monotonic() - began)
    return seconds


def measure_idle() -> dict[str, float]:
    """Return the processor time that an idle cluster uses, in percent of one core, by program."""
    before = cpu_times()
    time.sleep(IDLE_SECONDS)
    after = cpu_times()
    hertz = os.sysconf("SC_CLK_TCK")
    return {name: (after[name] - before[name]) / hertz / IDLE_SECONDS * 100 for name in after}


def cpu_times() -> Counter[str]:
    """Return the processor time of all hosts so far, in ticks, by program."""
    times: Counter[str] = Counter()
    for host in hosts(TESTBED):
        for line in run(host.name, control.docker_exec(host.container, CPU_TIMES)).splitlines():
            name, _, numbers = line.rpartition("|")
            times[name] += sum(map(int, numbers.split()[11:15]))
    return times


def pgha(root: Path, *arguments: str) -> Run:
    """Run a command of the version in a folder, and print where its time went."""
    with tempfile.NamedTemporaryFile() as result:
        command = [sys.executable, "-P", str(COUNTING), result.name, "-c", control.INVENTORY]
        started = time.monotonic()
        output = run(f"pgha {arguments[0]}", [*command, *arguments], root=root)
        done = Run(time.monotonic() - started, output, **json.load(result))
    steps = (f"{step} {seconds:.1f}" for step, seconds in Counter(done.steps).most_common(4))
    say(f"{arguments[0]}: {done.seconds:.1f} s ({', '.join(steps)})")
    return done


def deploy() -> Run:
    return pgha(ROOT, "deploy", "-y")


def deploy_unchanged(root: Path) -> Run:
    """Deploy with nothing to do; raises BenchError if that changed a host."""
    done = pgha(root, "deploy", "-y")
    if "This deploy changed nothing" not in done.output:
        last_lines = done.output.splitlines()[-LAST_LINES:]
        raise BenchError("a deploy with nothing to do changed a host", last_lines)
    return done


def recreate_containers() -> None:
    """Replace all containers with new ones for three database hosts."""
    say("recreating the containers")
    run_testbed("down")
    shutil.rmtree(STATE / TESTBED, ignore_errors=True)
    run_testbed("up")


def run_testbed(command: str, nodes: int = 3) -> None:
    """Run a command of the testbed: "up" creates missing containers, "down" removes all."""
    run(f"testbed {command}", [sys.executable, "-m", "tests.testbed", command], nodes)


def run(what: str, command: Sequence[str], nodes: int = 3, root: Path = ROOT) -> str:
    """Return the output of a command that runs in the folder of a version."""
    variables = {"PGHA_TESTBED": TESTBED, "PGHA_NODES": str(nodes), "PYINFRA_PROGRESS": "off"}
    process = subprocess.run(
        command, cwd=root, env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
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
