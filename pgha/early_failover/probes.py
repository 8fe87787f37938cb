"""Signs of life from the primary: answers of its host, and WAL."""

import socket
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack
from errno import ECONNREFUSED, EINPROGRESS
from select import select
from typing import NamedTuple

from .fence import MARK

PROBE_SECONDS = 0.5
QUERY = """
SELECT pg_is_in_recovery(), CASE status WHEN 'streaming' THEN sender_host END,
       coalesce(extract(epoch FROM now() - last_msg_receipt_time)::float, 'infinity')
FROM (SELECT) AS one LEFT JOIN pg_stat_wal_receiver ON true
"""


def answers(address: str, ports: Sequence[int]) -> bool:
    """Return whether a host accepts or refuses a connection; a failure takes PROBE_SECONDS.

    Its kernel does that, even if the host is overloaded or its services restart.
    """
    end, alive = time.monotonic() + PROBE_SECONDS, (0, ECONNREFUSED)
    with ExitStack() as stack:
        waiting = []
        for port in ports:
            probe = stack.enter_context(socket.socket())
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MARK)
            probe.setblocking(False)
            error = probe.connect_ex((address, port))
            if error in alive:
                return True
            if error == EINPROGRESS:
                waiting.append(probe)
        while ended := select([], waiting, [], max(0, end - time.monotonic()))[1]:
            waiting.remove(ended[0])
            if ended[0].getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) in alive:
                return True
    return False


class Replication(NamedTuple):
    """The state of this host's PostgreSQL.

    + sender: the address that it streams from, or ""
    + idle: seconds since the last message from there; 0 unless it is a running replica
    """

    is_primary: bool = False
    sender: str = ""
    idle: float = 0.0


def replication(psql: str, port: int) -> Replication:
    command = [psql, "-XAtq", "-p", str(port), "-d", "connect_timeout=2", "-c", QUERY]
    try:
        output = subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL, timeout=3)
    except (OSError, subprocess.SubprocessError):
        return Replication()
    in_recovery, sender, idle = output.strip().split("|")
    return Replication(False, sender, float(idle)) if in_recovery == "t" else Replication(True)
