"""The main program of each task, and a simulated cluster in which it fails or loses its host.

The tasks without a script run their own code here, up to that program.
"""

import base64
import re
import shlex
from dataclasses import dataclass
from functools import cache
from typing import Any

from paramiko import SSHException
from pyinfra.api import Host
from pyinfra.connectors.fake import FakeConnector
from pyinfra.connectors.util import CommandOutput, OutputLine

from pgha.facts.services import UnitRun
from pgha.model.systems.logs import Cause, last_cause
from pgha.operations.procedures import drill
from tests.support import simulation
from tests.support.programs import PROGRAMS, Program
from tests.support.simulation import PREFIX, Simulation


@dataclass
class Failing(Simulation):
    """A cluster in which the main program of a task fails. Otherwise, its first host is lost.

    + pattern: lets another command fail in the same way
    """

    task: str = ""
    pattern: str = ""
    loses_host: bool = False
    runs_sessions: bool = True

    def __post_init__(self) -> None:
        self.program: Program = PROGRAMS[self.task]
        self.victims: list[str] = []  # the hosts on which it has started

    def strikes(self, host: str, command: str) -> bool:
        """Return whether the fault hits a command that starts now."""
        pattern = self.pattern or self.program.pattern
        if not re.search(pattern, command) or (self.loses_host and self.victims):
            return False
        self.victims.append(host)
        if self.loses_host:
            self.down.append(host)
            self.primary = "" if host == self.primary else self.primary
        elif self.program.stops:
            self.stopped.append(self.program.stops)
        return True

    def LastRun(self, host: str, **_: Any) -> UnitRun:
        has_failed = host in self.victims and self.program.is_service
        return UnitRun(running=False, failed=has_failed, log=self.program.output * has_failed)

    def RecentLog(self, _: str, **__: Any) -> list[str]:
        return self.program.journal if self.victims and not self.loses_host else []

    def LastError(self, host: str, **_: Any) -> Cause:
        return last_cause(self.RecentLog(host))

    def MajorProgress(self, host: str, **_: Any) -> Any:
        if self.victims and self.program.is_service and host in self.upgrade:
            self.upgrade[host] = "failed"
        return super().MajorProgress(host)

    def PoolAction(self, host: str, action: str) -> bool:
        return not self.strikes(host, action)

    def ControlFile(self, _: str, **__: Any) -> str:
        return base64.b64encode((7).to_bytes(8, "little")).decode()

    def ssh(self, name: str, command: str, *more: object, **_: object) -> list[str]:
        host = name.removeprefix(PREFIX)
        if host in self.down or not self.strikes(host, command):
            return super().ssh(name, command, *more)
        if self.loses_host:
            return ["sh", "-c", f"echo Connection to {host} closed by remote host. >&2; exit 255"]
        output = shlex.join(self.program.output)
        return ["sh", "-c", f"printf '%s\\n' {output} >&2; exit {self.program.status}"]


@cache  # pgha reads an inventory twice
def install(description: str) -> None:
    """Let this process use a failing cluster, whose state is given as JSON."""
    read = Host.get_fact
    cluster = simulation.install(description, Failing)
    assert isinstance(cluster, Failing)
    answer, execute, failing_reads = Host.get_fact, FakeConnector.run_shell_command, set[str]()

    def get_fact(self: Host, fact: Any, **arguments: Any) -> Any:
        """Let pyinfra itself handle a read that fails."""
        name = self.name.removeprefix(PREFIX)
        if name not in cluster.down and not cluster.strikes(name, f"fact {fact.__name__}"):
            return answer(self, fact, **arguments)
        failing_reads.add(name)
        try:
            return read(self, fact, **arguments)
        finally:
            failing_reads.discard(name)

    def run_command(self: FakeConnector, command: Any, *more: Any, **options: Any) -> Any:
        name, program = self.host.name.removeprefix(PREFIX), cluster.program
        if name in cluster.down:
            raise SSHException("SSH session not active")
        if name not in failing_reads and not cluster.strikes(name, str(command)):
            return execute(self, command, *more, **options)
        if cluster.loses_host:
            return False, CommandOutput([])  # as paramiko does without an exit status
        if program.is_service:
            return execute(self, command, *more, **options)
        output = CommandOutput([OutputLine("stderr", line) for line in program.output])
        return not program.status, output

    def inject_fault(*_: object) -> Any:
        """A whole trial would start real clients."""
        return drill.PyinfraControl().shell(PREFIX + cluster.primary, "pkill -KILL patroni")

    drill._run_trials = inject_fault  # type: ignore[assignment]
    Host.get_fact, FakeConnector.run_shell_command = get_fact, run_command  # type: ignore[method-assign,assignment]
