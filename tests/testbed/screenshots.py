#!/usr/bin/env python3
"""Take the pictures of the live page in docs/ during a failover: `make demo screenshots`."""

import os
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path

from pgha.chaos import clients
from pgha.model.metrics import PROMETHEUS_PORT
from tests.testbed import control
from tests.testbed.engine import docker
from tests.testbed.hosts import hosts, selected

IMAGES = control.ROOT / "docs" / "images"
SIZES = {"live-page.png": (1100, 645), "live-page-phone.png": (500, 880)}
# Chromium's own services would only try to reach the internet.
FLAGS = (
    *("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server"),
    *("--disable-background-networking", "--disable-component-update", "--disable-sync"),
    *("--hide-scrollbars", "--virtual-time-budget=8000"),
)
ALERT_SECONDS = 100  # until the alert for a lost host fires


def main() -> int:
    """Kill the primary's host under load, take the pictures, and start it again."""
    browser = shutil.which("chromium") or shutil.which("google-chrome")
    if browser is None:
        print("error: there is no Chromium\n    HINT: Install it.", file=sys.stderr)
        return 1
    testbed, nodes = selected()
    by_name = {host.name: host for host in hosts(testbed, nodes)}
    killed = by_name[control.testbed_target(testbed).primary()].container
    url = f"http://{by_name['pgbackrest'].address}:{PROMETHEUS_PORT}/consoles/cluster.html"
    print(f"killing {killed}; its alert fires within {ALERT_SECONDS} s", flush=True)
    plan = replace(control.load_plan(testbed), nodes={}, writers=12, pause=0.05)
    with tempfile.TemporaryDirectory() as folder, clients.load(plan, Path(folder) / "load"):
        docker("kill", killed)
        try:
            time.sleep(ALERT_SECONDS)
            for name, (width, height) in SIZES.items():
                take(browser, url, IMAGES / name, width, height)
        finally:
            docker("start", killed)
    return 0


def take(browser: str, url: str, file: "os.PathLike[str]", width: int, height: int) -> None:
    """Save a picture of a page."""
    root = ("--no-sandbox",) if os.geteuid() == 0 else ()  # Chromium refuses to start otherwise
    with tempfile.TemporaryDirectory() as profile:
        subprocess.run(
            [browser, *FLAGS, *root, f"--user-data-dir={profile}", f"--screenshot={file}",
             f"--window-size={width},{height}", url],
            check=True, stderr=subprocess.DEVNULL, timeout=60,
        )  # fmt: skip
    print(f"saved {file}")


if __name__ == "__main__":
    sys.exit(main())
