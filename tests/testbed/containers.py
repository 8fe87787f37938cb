"""Create, start, connect to and remove the containers of a testbed."""

import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import TypeVar

from tests.testbed.engine import TestbedError, apt_install, can_install, docker, say
from tests.testbed.hosts import VIRTUAL, Host, known_hosts, ssh_key, subnet
from tests.testbed.image import SNAPSHOT_IMAGE, VM_IMAGE

T = TypeVar("T")

LABEL = "pgha.testbed"
_READY_SECONDS = 120
BOOT_SECONDS = 900  # of a virtual machine whose processor is emulated
_PARALLEL = 8

# The states of a container whose removal was interrupted, for example because Docker was stopped.
# Such a container cannot be started again.
_HALF_REMOVED = ("removing", "dead")

# systemd mounts file systems, firewalld and keepalived configure the network, and a health check
# reads which libraries a process uses. Three capabilities are enough for that. --privileged would
# fail in an engine that lacks a capability itself. PostgreSQL needs more shared memory than the
# default of 64 MB.
RUN_FLAGS = (
    *("--cap-add", "SYS_ADMIN", "--cap-add", "NET_ADMIN", "--cap-add", "SYS_PTRACE"),
    *("--security-opt", "seccomp=unconfined", "--security-opt", "apparmor=unconfined"),
    *("--security-opt", "label=disable"),
    *("--cgroupns", "private", "--tmpfs", "/run", "--tmpfs", "/run/lock"),
    *("--stop-signal", "SIGRTMIN+3", "--shm-size", "256m"),
    # Loop devices, for pgha/chaos/disks.py.
    *("--device-cgroup-rule", "b 7:* rwm", "--device-cgroup-rule", "c 10:237 rwm"),
    # A reboot ends the container's first process with a signal, and Docker starts it again.
    *("--cap-add", "SYS_BOOT", "--restart", "on-failure"),
)

# Prints systemd's state. Once it has started, also authorizes the key and prints the host keys.
_AUTHORIZE_KEY = """
state=$(systemctl is-system-running 2>/dev/null)
echo "${state:-offline}"
case $state in running | degraded) ;; *) exit 0 ;; esac
home=/home/deploy/.ssh
[ -d $home ] || install -d -m 700 -o deploy -g deploy $home
[ -e $home/authorized_keys ] || install -m 600 -o deploy -g deploy /dev/null $home/authorized_keys
grep -qxF "$1" $home/authorized_keys 2>/dev/null || echo "$1" >>$home/authorized_keys
cat /etc/ssh/ssh_host_*_key.pub
"""


def states(testbed: str) -> dict[str, str]:
    """Return the states of a testbed's containers by name."""
    output = docker(
        *("ps", "--all", "--filter", f"label={LABEL}={testbed}"),
        *("--format", "{{.Names}} {{.State}}"),
    )
    return dict(line.split() for line in output.splitlines())


def of_another_image(testbed: str, image: str) -> list[str]:
    """Return the containers of a testbed that do not use the current image."""
    output = docker(
        *("ps", "--all", "--filter", f"label={LABEL}={testbed}"),
        *("--format", "{{.Names}} {{.Image}}"),
    )
    images = (line.split() for line in output.splitlines())
    return sorted(
        n for n, used in images if used != image and not used.startswith((SNAPSHOT_IMAGE, VM_IMAGE))
    )


def ensure_network(testbed: str) -> None:
    """Create the network of the testbed if it is missing."""
    if testbed in _networks(testbed):
        return
    say(f"creating network {testbed}, {subnet(testbed)}")
    docker(
        *("network", "create", "--subnet", subnet(testbed)),
        *("--label", f"{LABEL}={testbed}", testbed),
    )


def _networks(testbed: str) -> list[str]:
    return docker(
        *("network", "ls", "--filter", f"label={LABEL}={testbed}", "--format", "{{.Name}}")
    ).split()


def ensure_running(testbed: str, hosts: Sequence[Host], image: Callable[[Host], str]) -> None:
    """Create or start the containers that are not running."""
    before = states(testbed)
    stopped = [host for host in hosts if before.get(host.container) != "running"]

    def start(host: Host) -> str:
        state = before.get(host.container)
        if state in _HALF_REMOVED:
            docker("rm", "--force", "--volumes", host.container)
        if state is None or state in _HALF_REMOVED:
            docker(*_run_command(testbed, host, image(host)))
            return f"created {host.container} with address {host.address}"
        docker("unpause" if state == "paused" else "start", host.container)
        return f"started {host.container}, which was {state}"

    in_parallel(stopped, start)


def _run_command(testbed: str, host: Host, image: str) -> list[str]:
    return [
        *("run", "--detach", "--name", host.container, "--hostname", host.name),
        *("--network", testbed, "--ip", host.address, "--label", f"{LABEL}={testbed}"),
        *(_machine_flags() if host.is_virtual else RUN_FLAGS),
        image,
    ]


def _machine_flags() -> list[str]:
    """Return what QEMU needs. For an ordinary kernel, KVM needs the processor's support."""
    is_supported = {"vmx", "svm"} & {*Path("/proc/cpuinfo").read_text().split()}
    kvm = ["--device", "/dev/kvm"] if is_supported and Path("/dev/kvm").exists() else []
    share = ["--cpu-shares", "16384"]  # on a busy machine, its watchdog would reset it otherwise
    return ["--cap-add", "NET_ADMIN", "--device", "/dev/net/tun", "--tmpfs", "/run", *share, *kvm]


def inside(container: str, user: str = "root") -> list[str]:
    """Return the arguments of `docker exec` that come before a command for a container's host."""
    return [container, "in-guest", user] if container.endswith(VIRTUAL) else ["-u", user, container]


def ensure_reachable(testbed: str, hosts: Sequence[Host]) -> None:
    """Wait until all hosts accept the testbed's SSH key, and save their host keys."""
    public_key = ensure_key(testbed)
    known: list[str] = []

    def connect(host: Host) -> str:
        state, host_keys = _wait_for_systemd(host, public_key)
        _wait_for_ssh(host)
        known.extend(f"{host.address} {' '.join(key.split()[:2])}\n" for key in host_keys)
        return f"{host.container} is {state} and accepts SSH connections"

    in_parallel(hosts, connect)
    known_hosts(testbed).write_text("".join(sorted(known)))


def ensure_key(testbed: str) -> str:
    """Return the public SSH key of a testbed; create it if it is missing."""
    key = ssh_key(testbed)
    public = key.with_suffix(".pub")
    if not key.exists():
        if shutil.which("ssh-keygen") is None:
            if not can_install():
                raise TestbedError("ssh-keygen is missing", "Install the OpenSSH client.")
            apt_install("openssh-client")
        key.parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(
            ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", testbed, "-f", str(key)],
            check=True,
        )
    return public.read_text().strip()


def _wait_for_systemd(host: Host, public_key: str) -> tuple[str, list[str]]:
    seconds = BOOT_SECONDS if host.is_virtual else _READY_SECONDS
    deadline = time.monotonic() + seconds
    state = "unknown"
    while time.monotonic() < deadline:
        output = docker(
            *("exec", *inside(host.container), "sh", "-c", _AUTHORIZE_KEY, "sh", public_key),
            check=False,
        )
        state, *host_keys = output.splitlines() or ["not running"]
        if host_keys:
            return state, host_keys
        time.sleep(5 if host.is_virtual else 0.3)
    raise TestbedError(
        f"systemd in {host.container} is {state} after {seconds} s",
        f"Look at `docker logs {host.container}` and"
        f" `docker exec {host.container} systemctl --failed`.",
    )


def _wait_for_ssh(host: Host) -> None:
    deadline = time.monotonic() + _READY_SECONDS
    while time.monotonic() < deadline:
        try:
            with socket.create_connection((host.address, 22), timeout=3) as connection:
                if connection.recv(4) == b"SSH-":
                    return
        except OSError:
            time.sleep(0.2)
    raise TestbedError(
        f"could not connect to {host.address} over SSH within {_READY_SECONDS} s",
        "Use Docker on Linux without a virtual machine. Only there can this machine reach the"
        " addresses of containers.",
    )


def remove(testbed: str) -> None:
    """Remove the containers and the network of a testbed."""

    def remove_container(container: str) -> str:
        docker("rm", "--force", "--volumes", container)
        return f"removed {container}"

    in_parallel(list(states(testbed)), remove_container)
    for network in _networks(testbed):
        docker("network", "rm", network)
        say(f"removed network {network}")


def in_parallel(items: Sequence[T], work: Callable[[T], str]) -> None:
    """Call `work` for all items in parallel, and print each result when it is ready."""
    with ThreadPoolExecutor(max_workers=_PARALLEL) as pool:
        for future in as_completed([pool.submit(work, item) for item in items]):
            say(future.result())
