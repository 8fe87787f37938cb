"""pgha as users install it, and the folder of `pgha new` for the test hosts."""

import os
import sys
from pathlib import Path

from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import run
from tests.testbed.hosts import SUBNETS, ssh_key
from tests.testbed.system import system_of

NETWORK = f"{SUBNETS[bed.NAME]}."


def build_wheel(folder: Path) -> str:
    run(f"{sys.executable} -m pip wheel -q --no-deps -w {folder} .")
    (file,) = folder.glob("pgha-*.whl")
    return str(file)


def install(source: str, folder: Path) -> None:
    """Install the package, and let this test find its commands first."""
    run(f"{sys.executable} -m venv {folder} && {folder}/bin/pip install -q '{source}'")
    os.environ["PATH"] = f"{folder}/bin:{os.environ['PATH']}"


def adapt(folder: Path, known_hosts: Path) -> None:
    """Replace what a user replaces: the login, the clients' network, and the source of packages."""
    login = {"ssh_key": ssh_key(bed.NAME), "ssh_known_hosts_file": known_hosts}
    options = "".join(f', "{name}": "{value}"' for name, value in login.items())
    inventory, settings = folder / "inventory.py", folder / "group_data" / "all.py"
    inventory.write_text(inventory.read_text().replace('"deploy"', f'"deploy"{options}'))
    text = settings.read_text().replace("10.0.0.0/8", f"{NETWORK}0/24")
    system = system_of(bed.NAME)
    settings.write_text(
        f"{text}\npostgresql_version = {system.postgresql_version}\n"
        f"packages_source = '{system.packages_source}'\n"
        f"packages_pgdg_apt_url = '{system.pgdg_apt_url}'\n"
    )
