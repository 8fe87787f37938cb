"""Run docker commands; install and start a Docker engine if there is none."""

import os
import re
import shutil
import subprocess
import time
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path

from tests.testbed.hosts import STATE

_STARTED = time.monotonic()
_HEARTBEAT_SECONDS = 5
_ENGINE_START_SECONDS = 40
_FAILURE_LINES = 30


class TestbedError(Exception):
    """A problem in one line, and a hint that says what to do."""

    def __init__(self, message: str, hint: str) -> None:
        super().__init__(message)
        self.hint = hint


def say(message: str) -> None:
    """Print a message with the seconds since the start."""
    print(f"[{time.monotonic() - _STARTED:6.1f} s] {message}", flush=True)


def docker(*arguments: str, check: bool = True, timeout: float = 120) -> str:
    """Return the output of a docker command; raises TestbedError if `check` and it fails."""
    command = ["docker", *arguments]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=timeout)
    except FileNotFoundError:
        raise TestbedError("the docker command is missing", "Install Docker.") from None
    except subprocess.TimeoutExpired:
        raise TestbedError(
            f"`docker {arguments[0]}` timed out after {timeout:.0f} s",
            "Look at the log of the Docker engine.",
        ) from None
    if check and done.returncode != 0:
        reason = (done.stderr.strip() or f"exit status {done.returncode}").splitlines()[0]
        raise TestbedError(
            f"`docker {arguments[0]}` failed: {reason}", "Fix that and run it again."
        )
    return done.stdout.strip()


def run_visibly(
    what: str,
    command: Sequence[str],
    environment: Mapping[str, str] | None = None,
    progress: str = "",
) -> None:
    """Run a long command with its output in a log, and print the last line every few seconds.

    + progress: only lines with this text show the progress
    """
    STATE.mkdir(exist_ok=True)
    log = STATE / f"{re.sub('[^a-z0-9]+', '-', what)}.log"
    say(what)
    with log.open("wb") as output:
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            env={**os.environ, **(environment or {})},
        )
    while True:
        try:
            status = process.wait(timeout=_HEARTBEAT_SECONDS)
            break
        except subprocess.TimeoutExpired:
            say(f"  {what}: {_last_line(log, progress)}")
        except KeyboardInterrupt:
            say(f"  {what}: waiting for its end")
            process.wait()
            raise
    if status != 0:
        print(*log.read_text(errors="replace").splitlines()[-_FAILURE_LINES:], sep="\n", flush=True)
        raise TestbedError(f"could not {what}: {_last_line(log)}", f"Read the output in {log}.")


def _last_line(log: Path, having: str = "") -> str:
    text = log.read_text(errors="replace").replace("\r", "\n")
    lines = [line.strip() for line in text.splitlines() if line.strip() and having in line]
    return lines[-1][:90] if lines else "no output yet"


def apt_install(*packages: str) -> None:
    """Install Debian packages on this machine, which requires root."""
    _update_package_lists()
    # With a session of its own, Ctrl-C does not reach dpkg, which would refuse to run again.
    run_visibly(
        f"install {' '.join(packages)}",
        ["setsid", "--wait", "apt-get", "install", "-y", "--no-install-recommends", *packages],
        {"DEBIAN_FRONTEND": "noninteractive"},
    )


@cache
def _update_package_lists() -> None:
    run_visibly("update the package lists", ["apt-get", "update"])


def can_install() -> bool:
    """Return whether this process can install packages: as root, with apt-get."""
    return os.geteuid() == 0 and shutil.which("apt-get") is not None


def ensure_engine() -> None:
    """Make sure that a Docker engine runs; root installs and starts one if necessary."""
    if engine_responds():
        return
    if os.geteuid() != 0:
        raise TestbedError(
            "could not connect to a Docker engine",
            "Start it: sudo systemctl start docker. If it runs, join its group, and log in again:"
            " sudo usermod -aG docker $USER",
        )
    _install_engine()
    _wait_for_engine(None if engine_responds() else _start_engine())


def engine_responds() -> bool:
    """Return whether a Docker engine responds."""
    if shutil.which("docker") is None:
        return False
    return docker("info", "--format", "{{.ServerVersion}}", check=False) != ""


def _install_engine() -> None:
    # Newer Debian releases have a separate package for the docker command.
    for command, package in (("dockerd", "docker.io"), ("docker", "docker-cli")):
        if shutil.which(command) is None:
            if not can_install():
                raise TestbedError(f"{command} is missing", "Install Docker and run this again.")
            apt_install(package)


def _start_engine() -> "subprocess.Popen[bytes]":
    if Path("/run/systemd/system").is_dir():
        say("starting Docker with systemd")
        return subprocess.Popen(["systemctl", "start", "docker"])
    STATE.mkdir(exist_ok=True)
    log = STATE / "dockerd.log"
    say(f"starting dockerd in the background, with its log in {log}")
    with log.open("ab") as output:
        return subprocess.Popen(
            ["dockerd"],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )


def _wait_for_engine(starter: "subprocess.Popen[bytes] | None") -> None:
    deadline = time.monotonic() + _ENGINE_START_SECONDS
    while time.monotonic() < deadline and not (starter and starter.poll()):
        if engine_responds():
            say("the Docker engine is running")
            return
        time.sleep(0.5)
    raise TestbedError(
        "the Docker engine did not start",
        f"Look at {STATE / 'dockerd.log'} or `journalctl -u docker`.",
    )
