"""Run the acceptance test on the hosts of the Vagrantfile: `make test-vagrant`.

BOX names a box. With BOX=docker, the hosts are containers of the testbed's image. That is also the
default on a machine without VirtualBox and libvirt.
"""

import json
import os
import shutil
import subprocess
import sys

from tests.testbed import containers, engine, image, system
from tests.testbed.engine import TestbedError, run_visibly, say
from tests.testbed.hosts import STATE, ssh_key

ROOT, NAME = STATE.parent, "pgha-vagrant"
FOLDER = ROOT / ".vagrant"
# The Vagrantfile and inventories/group_data/vagrant.py read this file.
CONTAINERS = FOLDER / "containers.json"


def require_vagrant() -> None:
    if not shutil.which("vagrant"):
        if not engine.can_install():
            raise TestbedError("the command vagrant is missing", "Install Vagrant.")
        engine.apt_install("vagrant")


def describe_containers() -> None:
    chosen = system.choose(system.DEFAULT_BASE)
    say(f"the hosts are containers, and run {chosen}")
    engine.ensure_engine()
    description = {
        "image": image.ensure_vagrant_image(chosen, containers.ensure_key(NAME)),
        "options": containers.RUN_FLAGS,
        "key": str(ssh_key(NAME)),
        "settings": {
            "postgresql_version": chosen.postgresql_version,
            "packages_source": chosen.packages_source,
            "packages_pgdg_apt_url": chosen.pgdg_apt_url,
        },
    }
    CONTAINERS.write_text(json.dumps(description))


def start(box: str) -> None:
    if any(FOLDER.glob("machines/*/*/id")):
        raise TestbedError("Vagrant has hosts already", "Remove them: vagrant destroy")
    shutil.rmtree(FOLDER, ignore_errors=True)  # with the keys and secrets of earlier hosts
    FOLDER.mkdir()
    options = []
    if box == "docker" or not (box or shutil.which("VBoxManage") or shutil.which("virsh")):
        describe_containers()
        options = ["--provider=docker"]
    run_visibly("start the hosts of Vagrant", ["vagrant", "up", "--no-parallel", *options])
    with (FOLDER / "ssh-config").open("w") as file:
        subprocess.run(["vagrant", "ssh-config"], stdout=file, check=True)


def main() -> int:
    os.chdir(ROOT)
    os.environ["VAGRANT_CHECKPOINT_DISABLE"] = "1"
    require_vagrant()
    start(os.environ.get("BOX", ""))
    test = [sys.executable, "-m", "tests.acceptance", "inventories/vagrant.py", "pgha"]
    if status := subprocess.run(test).returncode:
        say("the hosts are kept for inspection; `vagrant destroy` removes them")
        return status
    run_visibly("remove the hosts of Vagrant", ["vagrant", "destroy", "--force"])
    shutil.rmtree(FOLDER)
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except TestbedError as error:
        sys.exit(f"error: {error}\n    HINT: {error.hint}")
