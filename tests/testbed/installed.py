"""Images of hosts that have the cluster's packages, and nothing else of a deploy.

All testbeds share them, and all hosts of a kind start from the same one.
"""

import hashlib
from collections.abc import Sequence
from datetime import UTC, datetime

from tests.testbed import containers, image
from tests.testbed.engine import docker
from tests.testbed.hosts import STATE, Host
from tests.testbed.system import System

LABEL = "pgha.packages"
SOURCES = ("operations/packages/*.py", "pgha/model/systems/platforms.py")
# entrypoint.sh gives each host an identity of its own.
FORGET = """apt-get clean; : >/etc/machine-id
rm -rf /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /var/log/journal/* /home/deploy/.ssh"""


def name(host: Host) -> str:
    kind = "-".join(group for group in host.groups if group not in ("etcd", "monitoring"))
    return f"{image.SNAPSHOT_IMAGE}:installed-{kind}"


def exist(system: System, hosts: Sequence[Host]) -> bool:
    names, template = {*map(name, hosts)}, f'{{{{ index .Config.Labels "{LABEL}" }}}}'
    labels = docker("image", "inspect", "--format", template, *names, check=False)
    return labels.split() == [_version(system)] * len(names)


def save(system: System, hosts: Sequence[Host]) -> None:
    """Make an image of one host of each kind. These hosts are unusable afterwards."""
    label = f"LABEL {LABEL}={_version(system)}"

    def save_one(host: Host) -> str:
        docker("exec", host.container, "sh", "-c", FORGET)
        docker("commit", "--change", label, host.container, name(host), timeout=600)
        return f"saved {name(host)}"

    containers.in_parallel([*{name(host): host for host in hosts}.values()], save_one)


def _version(system: System) -> str:
    """Return a hash that also changes every day, as the package repositories may."""
    files = (path for pattern in SOURCES for path in sorted(STATE.parent.glob(pattern)))
    inputs = [image.version(system), f"{datetime.now(UTC):%F}", *(f.read_text() for f in files)]
    return hashlib.sha256("\0".join(inputs).encode()).hexdigest()
