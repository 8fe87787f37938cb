"""Install what a target of make needs on this machine, or name all that is missing at once.

    python3 -m tests.testbed.machine venv ssh docker

This runs before .venv exists, so it imports nothing but the standard library.
"""

import os
import shutil
import sys
from collections.abc import Sequence
from importlib.util import find_spec

from tests.testbed import engine, image
from tests.testbed.engine import TestbedError
from tests.testbed.system import DEFAULT_BASE

# The package of each need on Debian.
PACKAGES = {
    "venv": "python3-venv",
    "git": "git",
    "ssh": "openssh-client",
    "ps": "procps",
    "openssl": "openssl",
    "promtool": "prometheus",
    "docker": "docker.io",
}


def is_missing(need: str) -> bool:
    match need:
        case "venv":
            return find_spec("ensurepip") is None
        case "promtool":  # the Makefile unpacks Debian's package
            return not (shutil.which("promtool") or shutil.which("apt-get"))
        case "docker" if engine.can_install():  # installed when the image is built
            return False
        case _:
            return not shutil.which(need)


def provide(needs: Sequence[str]) -> None:
    missing = [need for need in needs if is_missing(need)]
    packages = [PACKAGES[need] for need in missing]
    if missing and not engine.can_install():
        raise TestbedError(
            f"this machine lacks {', '.join(missing)}",
            f"On Debian or Ubuntu, run: sudo apt-get install {' '.join(packages)}",
        )
    if missing:
        engine.apt_install(*packages)
    if "docker" in needs and not engine.can_install():
        engine.ensure_engine()
        release = image.DEBIAN_RELEASES.get(os.environ.get("PGHA_BASE") or DEFAULT_BASE)
        if release and not image.can_bootstrap():
            image.ensure_debian(release)


if __name__ == "__main__":
    try:
        provide(sys.argv[1:])
    except TestbedError as error:
        sys.exit(f"error: {error}\n    HINT: {error.hint}")
    except KeyboardInterrupt:
        sys.exit("error: interrupted\n    HINT: Run the command again to continue.")
