"""Patroni's pre_promote: it succeeds when this member has passed the gate.

Writes wait for this program, so it imports little and leaves the work to the service, which is
connected to etcd already. If the service does not answer, this program takes the same steps itself.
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
SERVICE_SECONDS, LONGEST_SECONDS = 2, 60
READY = "ready"


def is_accepted() -> bool:
    try:
        return abs(time.time() - os.stat(ACCEPTED).st_mtime) < ACCEPTED_SECONDS  # noqa: PTH116
    except OSError:
        return False


def verdict() -> str:
    began = time.monotonic()
    with socket.socket(socket.AF_UNIX) as service:
        with suppress(OSError):
            service.settimeout(SERVICE_SECONDS)
            service.connect(SOCKET)
            if answer := service.recv(4096):
                return answer.decode()
        try:
            from . import candidate, settings

            return candidate.without_service(settings.load(), began)
        except Exception as error:
            problem = f"the gate does not work: {error}"
        if is_accepted():
            return f"{PASSED}a loss of commits was accepted, since {problem}"
        with suppress(OSError):  # the service may still have the settings that were valid last
            service.settimeout(LONGEST_SECONDS)
            if answer := service.recv(4096):
                return answer.decode()
    return REFUSED + problem


def main() -> int:
    answer = verdict()
    if not answer.startswith(PASSED):
        print(f"WARNING: promotion {answer}")
        return 1
    with suppress(OSError):
        os.unlink(ACCEPTED)  # noqa: PTH108
    print(f"INFO: promotion {answer}")
    return 0
