"""What every application here does: work, wait for a switchover, and work again.

Each of them gets the address of a port in DB_HOST, DB_PORT and DB_NAME, and logs in as `app` with
DB_PASSWORD. Where DB_WRITES is "yes", its transaction writes.
"""

import os
import time
from collections.abc import Callable
from typing import Any

CA_FILE = "/srv/drivers/ca.crt"
HOST, PORT = os.environ["DB_HOST"], int(os.environ["DB_PORT"])
NAME, PASSWORD = os.environ["DB_NAME"], os.environ["DB_PASSWORD"]
# DB_HOST may have the addresses of two sites, with a comma between them.
SITES = {"target_session_attrs": "read-write", "connect_timeout": 3} if "," in HOST else {}
TRANSACTION = (
    "INSERT INTO visits DEFAULT VALUES"
    if os.environ["DB_WRITES"] == "yes"
    else "SELECT count(*) FROM visits"
)
RECONNECT_SECONDS = 60


def run(work: Callable[[], Any], reconnect: Callable[[], Any], error: type[Exception]) -> None:
    """Work, print "ready", and work again after a line on stdin; reconnect if needed."""
    reconnect()
    work()
    print("ready", flush=True)
    input()
    deadline = time.monotonic() + RECONNECT_SECONDS
    while True:
        try:
            work()
            break
        except error:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)
            try:
                reconnect()
            except error as failure:
                print(f"again, after {failure}", flush=True)
    print("done", flush=True)
