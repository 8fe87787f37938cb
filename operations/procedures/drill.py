"""A drill: inject faults into the inventory's cluster under load, and report their effect."""

import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from random import SystemRandom

from pyinfra import host, inventory, state
from pyinfra.api import QuoteString, StringCommand
from pyinfra.api.exceptions import PyinfraError

from pgha import PROJECT, facts
from pgha.chaos.catalogue import FAULTS
from pgha.chaos.fault import Fault
from pgha.chaos.target import PowerAction, Target, TargetError
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.sql import DRILL_TABLE
from pgha.model.tasks import command
from pgha.operations import operation, run
from pgha.operations.internals import transport
from pgha.operations.patroni import next_start
from pgha.operations.tls import company
from pgha.operations.util.connection import child_environment
from pgha.operations.util.errors import report_errors
from pgha.operations.util.screen import say

try:
    from pgha.chaos import report, trial
    from pgha.chaos.load import LoadPlan
except ModuleNotFoundError as error:
    with report_errors():
        raise ClusterError(
            f"a drill needs the Python package {error.name}, which is not installed",
            "In a clone of pgha's repository, run pipx install --force '.[drill]'.",
        ) from None

DRILL_FAULTS = [name for name, fault in FAULTS.items() if fault.drill]
COMMAND_SECONDS = 120
NOTHING_LOST = "No acknowledged write was lost. Hosts that are overloaded react more slowly."
LOOK_HINT = f"Run {command('status')}, and look at `journalctl` on the hosts."


class PyinfraControl:
    """Controls hosts through the connections of this run."""

    def shell(self, host: str, command: str) -> str:
        line = StringCommand("bash", "-c", QuoteString(command))
        try:
            succeeded, output = inventory.get_host(host).run_shell_command(
                line, _sudo=True, _timeout=COMMAND_SECONDS, _shell_executable=facts.MARKING_SHELL
            )
        except (PyinfraError, *transport.ERRORS) as error:
            raise TargetError(f"{host}: {error}") from None
        if not succeeded:
            raise TargetError(f"{host}: {' / '.join(output.stderr_lines[-3:])}")
        return "\n".join(facts.own_output(output.stdout_lines))

    def power(self, host: str, action: PowerAction) -> None:
        raise TargetError(f"cannot {action} {host}: drills do not switch off hosts")

    def pyinfra(self, script: str, *arguments: str) -> None:
        words = [run.command_line["inventory"], str(PROJECT / script), *arguments]
        given = run.command_line.get("data") or ()
        words += [f"--data={each}" for each in given if not each.startswith(("fault=", "confirm="))]
        process = subprocess.run(
            [sys.executable, "-m", "pyinfra", *words, f"--config={PROJECT / 'config.py'}"],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, env=child_environment(),
        )  # fmt: skip
        if process.returncode != 0:
            raise TargetError(" / ".join(process.stderr.strip().splitlines()[-3:]))


@report_errors()
def selected_faults(name: str | None) -> list[Fault]:
    """Return the faults that `--data fault=` names, or refuse to go on without one."""
    if name == "all":
        return [FAULTS[fault] for fault in DRILL_FAULTS]
    if name not in DRILL_FAULTS:
        problem = "no fault was given" if name is None else f"{name} is not a fault for drills"
        raise ClusterError(
            problem,
            f"Run {command('drill', fault='all')}, or name one of {', '.join(DRILL_FAULTS)}.",
        )
    return [FAULTS[str(name)]]


def announcement(cluster: Cluster, faults: Sequence[Fault]) -> list[str]:
    """Return what the drill is about to do, for the confirmation."""
    return [
        "",
        f"The drill will do this to the cluster {cluster.general.name} while clients write to it:",
        *(f"    {fault.name}: {fault.description}" for fault in faults),
    ]


@operation("Run the drill")
def run_drill(node: Node, secrets: Secrets, faults: Sequence[Fault]) -> None:
    """Inject faults one after the other, and write a report to the current directory."""
    if not state.is_executing:
        host.noop("drills do nothing while pyinfra prepares operations")
        return
    next_start.require(*(member.name for member in node.cluster.promotable_members))
    path = Path(f"drill-{node.cluster.general.name}-{time.strftime('%Y%m%d-%H%M%S')}")
    try:
        trials = _run_trials(node.cluster, secrets, faults, path)
    except TargetError as error:
        raise ClusterError(str(error), LOOK_HINT) from None
    if failed := [f"{result.fault}: {result.problems}" for result in trials if not result.passed]:
        lost = sum(result.lost for result in trials)
        raise ClusterError(
            f"the cluster did not react as expected ({'; '.join(failed)})",
            f"{f'{lost} acknowledged writes were lost.' if lost else NOTHING_LOST}"
            f" Read {path}.html.",
        )
    host.noop("the cluster is healthy again")


def _run_trials(
    cluster: Cluster, secrets: Secrets, faults: Sequence[Fault], path: Path
) -> list[trial.Trial]:
    """Run all trials, and update the report after each of them."""
    name, target = cluster.general.name, Target(cluster, PyinfraControl())
    results = []
    with tempfile.TemporaryDirectory() as folder:
        plan = _load_plan(target, secrets, Path(folder))
        for fault in faults:
            say(f"{fault.name}: {fault.description}")
            result, load = trial.run(
                target, fault, SystemRandom(), plan, Path(folder), lambda _: nullcontext()
            )
            say(str(result))
            results.append((result, load.writes))
            # This stays the report if the cluster does not recover from the next fault.
            trials, rest = [r for r, _ in results], [each.name for each in faults[len(results) :]]
            path.with_suffix(".json").write_text(report.document(name, trials, rest))
            path.with_suffix(".html").write_text(report.html(name, results, rest))
    say(f"report: {path}.html and {path}.json")
    return [result for result, _ in results]


def _load_plan(target: Target, secrets: Secrets, folder: Path) -> LoadPlan:
    """Return clients that write from this machine as the application."""
    certificate = folder / "ca.crt"
    certificate.write_text("".join([secrets.ca_certificate, *company.roots()]))
    return LoadPlan(
        login={
            "user": target.cluster.app.role,
            "dbname": target.cluster.app.database,
            "password": secrets.role(target.cluster.app.role),
            "sslmode": target.cluster.server_verification.mode,
            "sslrootcert": str(certificate),
        },
        write=(target.client_address, target.cluster.haproxy.rw_port),
        table=DRILL_TABLE,
    )
