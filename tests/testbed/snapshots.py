"""Snapshots of a testbed: the disks of its stopped containers, and its folder in .testbed/.

Containers have fixed addresses and no volumes, so an image of each is all that a host consists of.
"""

import json
import shutil
import time
from collections.abc import Sequence
from pathlib import Path

from tests.testbed import containers
from tests.testbed.engine import docker, say
from tests.testbed.hosts import STATE, Host
from tests.testbed.image import SNAPSHOT_IMAGE

# After that, the checks would find old backups.
MAX_AGE_SECONDS = 12 * 3600
# Docker cannot rename a directory of an image, so each host copies its data at its first start.
# Otherwise PostgreSQL cannot drop a slot, and in a restore, uutils' `mv` loses the data's mode.
COPY_DATA = """test -d /data/pgdata/pg_replslot || exit
cat >/etc/systemd/system/test-data.service <<END
[Unit]
Before=patroni.service pgha-early-failover.service
[Service]
Type=oneshot
WorkingDirectory=/data
ExecStart=sh -ec 'cp -a pgdata copy; rm -r pgdata; mv copy pgdata'
ExecStart=systemctl --no-reload disable test-data
[Install]
WantedBy=multi-user.target
END
systemctl --no-reload enable test-data"""


def exists(testbed: str, name: str, version: str) -> bool:
    """Return whether there is a complete and recent snapshot of this version of the product."""
    try:
        taken = json.loads(_description(testbed, name).read_text())
    except FileNotFoundError:
        return False
    is_current = taken["version"] == version and time.time() - taken["time"] < MAX_AGE_SECONDS
    # Another checkout may have replaced the images. Those do not match the secrets in this folder.
    return is_current and bool(_ids(taken["images"]) == taken.get("ids"))


def take(testbed: str, name: str, version: str, hosts: Sequence[Host]) -> None:
    """Shut the hosts down, and replace the snapshot with this name. The containers are removed."""
    description, folder = _description(testbed, name), _folder(testbed, name)
    description.unlink(missing_ok=True)
    images = [_image(testbed, name, host) for host in hosts]
    docker("rmi", *images, check=False)

    def save(host: Host) -> str:
        docker("exec", host.container, "sh", "-c", COPY_DATA, check=False)
        docker("stop", "--time", "90", host.container)
        docker("commit", host.container, _image(testbed, name, host), timeout=600)
        return f"saved {host.container}"

    # A primary archives its last segment before it stops, so the other hosts stop later.
    members = [host for host in hosts if "postgres" in host.groups]
    containers.in_parallel(members, save)
    containers.in_parallel([host for host in hosts if host not in members], save)
    containers.remove(testbed)
    _copy(STATE / testbed, folder)
    taken = {"version": version, "time": time.time(), "images": images, "ids": _ids(images)}
    description.write_text(json.dumps(taken))


def start(testbed: str, name: str, hosts: Sequence[Host]) -> None:
    """Replace the containers and the folder of a testbed with those of a snapshot."""
    say(f"starting the snapshot {name}")
    containers.remove(testbed)
    _copy(_folder(testbed, name), STATE / testbed)
    containers.ensure_network(testbed)
    containers.ensure_running(testbed, hosts, lambda host: _image(testbed, name, host))
    containers.ensure_reachable(testbed, hosts)


def _ids(images: Sequence[str]) -> list[str]:
    return docker("image", "inspect", "-f", "{{.Id}}", *images, check=False).split()


def _copy(source: Path, target: Path) -> None:
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, symlinks=True)


def _image(testbed: str, name: str, host: Host) -> str:
    return f"{SNAPSHOT_IMAGE}:{testbed}-{name}-{host.name}"


def _folder(testbed: str, name: str) -> Path:
    return STATE / "snapshots" / testbed / name


def _description(testbed: str, name: str) -> Path:
    return STATE / "snapshots" / testbed / f"{name}.json"
