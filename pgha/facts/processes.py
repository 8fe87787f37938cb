"""Processes that cannot run, and that a command may be waiting for."""

import re
from typing import NamedTuple

# These files are readable without root, and also while a disk hangs.
READ_PROCESSES = (
    "echo pgha_sshd=$PPID; grep -hsE '^(Name|State|Pid|PPid|voluntary_ctxt_switches):'"
    " /proc/[0-9]*/status"
)
PROCESS = re.compile(
    r"^Name:\t(.*)\nState:\t(\w).*\nPid:\t(\d+)\nPPid:\t(\d+)\nvoluntary\w+:\t(\d+)$", re.MULTILINE
)
# Commands wait for these without being their parent.
SERVERS = ("postgres", "postmaster", "pgbackrest", "etcd")
STATES = {"D": "has waited for a disk", "T": "has been frozen"}


class Blocked(NamedTuple):
    """A process that cannot run. Two are equal only if it has not run in between.

    + switches: how often it has begun to wait
    """

    name: str
    pid: str
    state: str
    switches: str

    def __str__(self) -> str:
        return f"its process {self.pid} ({self.name}) {STATES[self.state]}"


def blocked_in(output: str) -> list[Blocked]:
    """Return those of the servers and of this SSH connection. Others may wait for any NFS mount."""
    processes, sshd = PROCESS.findall(output), re.findall(r"^pgha_sshd=(\d+)", output, re.MULTILINE)
    parents = {pid: parent for _, _, pid, parent, _ in processes}

    def is_of_connection(pid: str) -> bool:
        return pid in sshd or (pid in parents and is_of_connection(parents[pid]))

    return [
        Blocked(name, pid, state, switches)
        for name, state, pid, _, switches in processes
        if state in STATES and (name in SERVERS or is_of_connection(pid))
    ]
