#!/usr/bin/env python3
"""Measure for how long a cancel request can reach a commit that no replica confirms.

    python -m tests.bench.cancels

Such a request is a new connection. So a client begins a commit while the replicas receive nothing,
and then connects to the primary again and again. Runs on its own containers (testbed pgha-bench).
"""

import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from statistics import median

from pgha.chaos import steps
from pgha.chaos.load import PROBE, LoadPlan
from pgha.chaos.target import Target, wait_until
from tests.bench.deploy import TESTBED, attempt, run_testbed, say
from tests.testbed import control

TRIALS, PAUSE_SECONDS, DROPPED_SECONDS, LONGEST_SECONDS = 20, 0.01, 0.5, 5.0


def main() -> int:
    is_measured = attempt(measure)
    return 0 if attempt(lambda: run_testbed("down")) and is_measured else 1


def measure() -> None:
    run_testbed("up")
    target = control.testbed_target(TESTBED)
    target.control.pyinfra("deploy.py", "-y", *control.probe_access(TESTBED))
    windows = [window(target, control.load_plan(TESTBED)) for _ in range(TRIALS)]
    say(f"{TRIALS} trials: median {median(windows):.2f} s, maximum {max(windows):.2f} s")


def window(target: Target, plan: LoadPlan) -> float:
    """Return the seconds from the start of a commit until the primary drops a new connection."""
    wait_until("a healthy cluster", target.is_healthy)
    primary = target.primary()
    endpoint = target.addresses[primary], plan.node_port
    replicas = [name for name in target.names("postgres") if name != primary]
    with plan.connect(*endpoint) as session, ThreadPoolExecutor() as pool:
        session.execute(PROBE)
        steps.isolate_from_primary(target, replicas)
        began = last = time.monotonic()
        pool.submit(session.execute, PROBE)
        with suppress(TimeoutError):
            while (last := time.monotonic()) < began + LONGEST_SECONDS:
                socket.create_connection(endpoint, DROPPED_SECONDS).close()
                time.sleep(PAUSE_SECONDS)
        steps.RECONNECT(target, replicas)
    return last - began


if __name__ == "__main__":
    sys.exit(main())
