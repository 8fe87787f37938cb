"""Patroni's pre_promote: it succeeds when the service lets this member pass the gate.

Writes wait for this program, so it imports little and leaves the work to the service.
"""

import os
import socket
import time
from contextlib import suppress

SOCKET = "/run/pgha-early-failover/gate"
PASSED, REFUSED = "allowed: ", "refused: "
# With this file, a person accepts the loss of commits: for one promotion, and for two minutes. It
# is not in the service's directory, since it has to work without the service.
ACCEPTED, ACCEPTED_SECONDS = "/run/postgresql/pgha-accept-data-loss", 120
# systemd restarts the service within a second, and within half a minute if it hangs.
CONNECT_SECONDS, ANSWER_SECONDS = 10, 120


def is_accepted() -> bool:
    try:
        return abs(time.time() - os.stat(ACCEPTED).st_mtime) < ACCEPTED_SECONDS  # noqa: PTH116
    except FileNotFoundError:
        return False


def verdict() -> str:
    """Return the answer of the service, or "" if there is none."""
    end = time.monotonic() + CONNECT_SECONDS
    while time.monotonic() < end:
        with socket.socket(socket.AF_UNIX) as service, suppress(OSError):
            service.settimeout(ANSWER_SECONDS)
            service.connect(SOCKET)
            if answer := service.recv(4096):
                return answer.decode()
        time.sleep(0.1)
    return ""


def main() -> int:
    without_service = PASSED if is_accepted() else REFUSED
    answer = verdict() or f"{without_service}pgha-early-failover.service does not answer"
    if not answer.startswith(PASSED):
        print(f"WARNING: promotion {answer}")
        return 1
    with suppress(FileNotFoundError):
        os.unlink(ACCEPTED)  # noqa: PTH108
    print(f"INFO: promotion {answer}")
    return 0
