#!/usr/bin/env python3
"""Measure deploys and health checks by size of the cluster, and what an idle cluster costs.

    python -m tests.bench.deploy [--only demo first unchanged idle failover growth] [--rounds 5]

Runs on its own containers (testbed pgha-bench), which are removed at the end. A complete run
replaces docs/figures/deploys.md and its chart. No measured time fails the run, but a deploy with
nothing to do must not change a host.
"""

import argparse
import json
import os
import shlex
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from chaos.target import TargetError
from operations.packages.apt import APT, NO_MAIN_CLUSTER, PGDG_KEYRING, PGDG_SOURCES
from operations.util import files
from tests.bench import failover_page, goals, tables
from tests.bench.tables import Figures, Round, Run
from tests.testbed import control, image
from tests.testbed.control import ROOT
from tests.testbed.engine import TestbedError
from tests.testbed.hosts import Host, hosts
from tests.testbed.system import system_of

TESTBED = "pgha-bench"
PARTS = ("demo", "first", "unchanged", "idle", "failover", "growth")
# "failover" replaces the figures of `make bench-failover` with those of only three trials.
PAGE_PARTS = tuple(part for part in PARTS if part != "failover")
SIZES = (3, 7, 15)
# The smallest cluster has six hosts. If 18 hosts on two cores run their checks at once, the
# primary gets a ninth of a core, and requests to it time out. Real hosts have cores of their own.
CHECKED_AT_ONCE = 6
FAILOVERS = ("primary-killed", "primary-and-etcd-leader-killed", "switchover")
PAGE = ROOT / "docs" / "figures" / "deploys.md"
IDLE_SECONDS = 60.0
# By program: the processor time of its processes and of their children that have ended, in ticks.
CPU_TIMES = "cat /proc/[0-9]*/stat 2>/dev/null | sed 's/^[0-9]* (\\(.*\\)) /\\1|/'"
COUNTING = ROOT / "tests" / "bench" / "counting.py"
LAST_LINES = 12  # of a failed command's stderr: enough for pyinfra's error messages


@dataclass(frozen=True)
class Tree:
    """A checkout of the project, and the testbed that it deploys to."""

    root: Path
    testbed: str


THIS_TREE = Tree(ROOT, TESTBED)


class BenchError(Exception):
    """A measurement failed; `last_lines` are the end of the failed command's output."""

    def __init__(self, message: str, last_lines: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.last_lines = last_lines


def main(arguments: Sequence[str] | None = None) -> int:
    """Measure the requested parts, print the figures and remove the containers."""
    options = parser().parse_args(arguments)
    figures = Figures()
    measured = attempt(lambda: measure(figures, options))
    page = tables.page(figures)
    print(page, goals.table(figures, failover_page.read()), sep="\n")
    if measured and set(options.only) >= set(PAGE_PARTS):
        PAGE.write_text(page)
        PAGE.with_suffix(".svg").write_text(tables.plot(figures))
    else:
        say(f"the run is incomplete, {PAGE.name} is unchanged")
    removed = attempt(lambda: run_testbed("down"))
    return 0 if measured and removed else 1


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument(
        "--only", nargs="+", choices=PARTS, default=PAGE_PARTS, help="parts to measure"
    )
    for name, default, purpose in (
        ("--pairs", 2, "alternating measurements of baseline and first deploy"),
        ("--rounds", 5, "deploys with nothing to do"),
    ):
        parser.add_argument(
            name, type=int, choices=range(1, 21), metavar="1..20", default=default, help=purpose
        )
    return parser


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


# --- measurements -----------------------------------------------------------------------------


def measure(figures: Figures, options: argparse.Namespace) -> None:
    """Measure the requested parts; growth comes last because it adds hosts."""
    if "demo" in options.only:
        figures.demo = measure_demo()
        say(f"the demo: {figures.demo:.0f} s")
    if "first" in options.only:
        measure_first(figures, options.pairs)
    else:
        recreate_containers()
        deploy()
    if "unchanged" in options.only:
        measure_unchanged(figures, options.rounds)
    if "idle" in options.only:
        figures.idle = measure_idle()
        say(f"an idle cluster uses {sum(figures.idle.values()):.0f} % of one core")
    if "failover" in options.only:
        say("failovers")
        command = ["-m", "tests.bench.failover", "--keep", "--repeats", "3", "--only", *FAILOVERS]
        run("the benchmark of failovers", [sys.executable, *command])
    if "growth" in options.only:
        measure_growth(figures)


def measure_demo() -> float:
    """Return how long `make demo` takes, including the image of the hosts and its base image."""
    run_testbed("down")
    try:
        image.remove_images()
    except TestbedError as error:
        raise BenchError(f"{error}. Remove other testbeds first: make clean") from None
    started = time.monotonic()
    run("the demo", [sys.executable, "-m", "tests.testbed.demo"])
    return time.monotonic() - started


def measure_first(figures: Figures, pairs: int) -> None:
    """Alternate baseline and first deploy, so that warm caches affect both."""
    for pair in range(1, pairs + 1):
        recreate_containers()
        figures.baseline.append(install_packages())
        say(f"baseline {pair} of {pairs}: {figures.baseline[-1]:.1f} s")
        recreate_containers()
        figures.first.append(deploy().seconds)
        say(f"first deploy {pair} of {pairs}: {figures.first[-1]:.1f} s")


def measure_unchanged(figures: Figures, rounds: int, nodes: int = 3) -> None:
    """Alternate deploys with nothing to do, health checks, and a command that only connects."""
    deploy_unchanged(nodes)  # not measured: the replicas have just joined
    for _ in range(rounds):
        done = Round(
            connect=pyinfra_seconds(nodes, "exec", "--", "true"),
            deploy=deploy_unchanged(nodes),
            verify=pyinfra_seconds(nodes, "verify.py", "-y", "--parallel", str(CHECKED_AT_ONCE)),
        )
        figures.rounds.setdefault(nodes, []).append(done)
        say(f"{nodes} database hosts: {done}")


def pyinfra_seconds(nodes: int, *arguments: str) -> float:
    """Return how long a command of pyinfra takes."""
    started = time.monotonic()
    run(
        f"pyinfra {arguments[0]}",
        [sys.executable, "-m", "pyinfra", control.INVENTORY, *arguments],
        nodes,
    )
    return time.monotonic() - started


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


def measure_growth(figures: Figures) -> None:
    """Measure the same while the cluster grows."""
    for nodes in SIZES:
        say(f"deploying to {nodes} database hosts")
        run_testbed("up", nodes)
        deploy(nodes)
        measure_unchanged(figures, 3, nodes)


def install_packages() -> float:
    """Install the same packages from a shell on all hosts in parallel; return the seconds."""
    started = time.monotonic()
    with ThreadPoolExecutor() as pool:
        list(pool.map(_install_packages, hosts(TESTBED)))
    return time.monotonic() - started


def _install_packages(host: Host) -> None:
    """Install a host's packages as an administrator would, without starting their services."""
    platform = control.testbed_platform(TESTBED)
    names = platform.packages(frozenset(host.groups), with_chrony=False)
    script = f"mkdir -p {Path(NO_MAIN_CLUSTER.path).parent}"
    script += f" && echo {shlex.quote(NO_MAIN_CLUSTER.content)} > {NO_MAIN_CLUSTER.path}"
    script += f"; systemctl -q mask etcd; {APT} apt update"
    system = system_of(TESTBED)
    if system.packages_source == "pgdg":
        suite = f"{platform.release}-pgdg"
        source = files.render(
            "system/pgdg.sources.j2", url=system.pgdg_apt_url, suite=suite, keyring=PGDG_KEYRING
        )
        script += " && apt install -y --no-install-recommends postgresql-common ca-certificates"
        script += f" && echo {shlex.quote(source)} >{PGDG_SOURCES} && apt update"
    script += f" && apt install -y --no-install-recommends {' '.join(names)}"
    run(f"package installation on {host.name}", control.docker_exec(host.container, script))


def deploy(nodes: int = 3, tree: Tree = THIS_TREE) -> Run:
    """Deploy, and return the time it took, what it sent and what it changed."""
    with tempfile.TemporaryDirectory() as folder:
        result = Path(folder) / "result.json"
        command = [sys.executable, "-P", str(COUNTING), str(result)]
        command += [control.INVENTORY, "deploy.py", "-y", "--json"]
        started = time.monotonic()
        output = run(f"the deploy to {nodes} database hosts", command, nodes, tree)
        seconds = time.monotonic() - started
        operations = json.loads(output)["results"]["operations"]
        changes = [", ".join(o["names"]) for o in operations if o["success"]]
        counted = json.loads(result.read_text())
        return Run(seconds, Counter(counted["sent"]), changes, counted["spent"])


def deploy_unchanged(nodes: int = 3, tree: Tree = THIS_TREE) -> Run:
    """Deploy with nothing to do; raises BenchError if that changed a host."""
    result = deploy(nodes, tree)
    if result.changes:
        raise BenchError(f"a deploy with nothing to do changed a host: {'; '.join(result.changes)}")
    return result


# --- tools ------------------------------------------------------------------------------------


def recreate_containers() -> None:
    """Replace all containers with new ones for three database hosts."""
    say("recreating the containers")
    run_testbed("down")
    run_testbed("up")


def run_testbed(command: str, nodes: int = 3, tree: Tree = THIS_TREE) -> None:
    """Run a command of the testbed: "up" creates missing containers, "down" removes all."""
    script = "testbed/testbed.py"  # its place in revisions up to 54d5795
    program = [script] if (tree.root / script).exists() else ["-m", "tests.testbed"]
    run(f"testbed {command}", [sys.executable, *program, command], nodes, tree)


def run(what: str, command: Sequence[str], nodes: int = 3, tree: Tree = THIS_TREE) -> str:
    """Return the output of a command that runs in the root of a tree, on its testbed."""
    variables = {"PGHA_TESTBED": tree.testbed, "PGHA_NODES": str(nodes), "PYINFRA_PROGRESS": "off"}
    process = subprocess.run(
        command, cwd=tree.root, env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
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
