"""Move pooled reads away from a replica before it stops, so that their clients see no error."""

import shlex

from pyinfra.api import StringCommand

from operations import Commands, operation, pgbouncer
from pgha.cluster import Node

TIMER = "pgha-undrain"
# A timer ends the drain if this run is killed. By then, the replica is down, and health checks keep
# clients away from it.
SECONDS = 120
SEND = (
    "import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect('/run/haproxy-admin.sock');"
    " print(sys.argv[1], file=s.makefile('w'), flush=True); sys.exit(s.recv(200).strip() or 0)"
)


@operation("Move pooled reads to other members")
def drain(node: Node, member: str) -> Commands:
    """Give a replica no new sessions, and replace PgBouncer's connections between transactions."""
    console = pgbouncer.console(node)
    yield StringCommand(
        f"systemctl start {TIMER} 2>/dev/null; systemctl stop {TIMER}.timer 2>/dev/null;"
        f" systemd-run --quiet --collect --unit {TIMER} --on-active={SECONDS}"
        f" --timer-property=AccuracySec=1s -p Type=oneshot {_set(node, member, 'ready')}"
        f" && {_set(node, member, 'drain')} && cd / && {console} -c RECONNECT"
        # Pools in session mode keep their connections. Not WAIT_CLOSE: after it, PAUSE would never
        # wait for transactions again (seen in PgBouncer 1.26).
        f" && for try in $(seq {2 * pgbouncer.DRAIN_SECONDS}); do {console} -xc 'SHOW SERVERS'"
        " | grep -qx 'close_needed|1' || break; sleep 0.5; done"
    )


@operation("Route reads to all replicas again")
def undrain(node: Node, member: str) -> Commands:
    yield StringCommand(
        f"{_set(node, member, 'ready')} && {{ systemctl stop {TIMER}.timer 2>/dev/null || true; }}"
    )


def _set(node: Node, member: str, state: str) -> str:
    is_el8 = not node.platform.is_debian and node.platform.release == "8"
    python = "/usr/libexec/platform-python" if is_el8 else "python3"
    return shlex.join([python, "-c", SEND, f"set server ro_replicas/{member} state {state}"])
