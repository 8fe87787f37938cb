"""What a user could run instead of pgha's commands."""

import json
import shlex
import sys

from pgha.model.deploy.footprint import FILE as FOOTPRINT
from pgha.operations.packages.apt import PGDG_SOURCES
from tests.testbed import control
from tests.testbed.hosts import hosts, known_hosts, ssh_key

EXEC = [sys.executable, "-m", "pyinfra", control.INVENTORY, "exec", "--sudo", "--", "true"]
READ_PACKAGES = f"tr -d '\\n' <{FOOTPRINT}; echo; cat {PGDG_SOURCES} 2>/dev/null; true"


def patronictl_list(testbed: str) -> list[str]:
    return [
        "ssh", "-F", "none", "-i", str(ssh_key(testbed)), "-o", "IdentitiesOnly=yes",
        "-o", f"UserKnownHostsFile={known_hosts(testbed)}", f"deploy@{hosts(testbed)[0].address}",
        "sudo patronictl list",
    ]  # fmt: skip


def installation(read_packages: str) -> str:
    """Return a script that installs on a bare host what a deploy has installed on another one.

    + read_packages: what READ_PACKAGES has printed there
    """
    footprint, _, sources = read_packages.partition("\n")
    # A bare host lacks the key.
    sources = sources.replace("Signed-By:", "Trusted: yes\n#")
    return (
        f"printf %s {shlex.quote(sources)} >{PGDG_SOURCES} && apt-get update"
        " && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends"
        f" {shlex.join(json.loads(footprint)['packages'])}"
    )
