"""A version of Patroni that no distribution has packaged yet."""

import subprocess
import sys
from tempfile import TemporaryDirectory

from pgha.chaos import steps
from pgha.model.tls import PATRONI_CURL
from tests.e2e.support import testbed as bed

MODULES = "/usr/lib/python3/dist-packages/patroni"


def install(version: str) -> None:
    """Replace the modules of Debian's package on all members. PostgreSQL keeps running."""
    with TemporaryDirectory() as folder:
        pip = [sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", folder]
        subprocess.run([*pip, f"patroni=={version}"], check=True)
        for name in bed.NODES:
            _replace(name, f"{folder}/patroni", version)


def _replace(name: str, modules: str, version: str) -> None:
    bed.on(name, f"rm -r {MODULES}")
    bed.docker("cp", modules, f"{bed.container(name)}:{MODULES}")
    bed.on(name, f"python3 -m compileall -q {MODULES} && kill -KILL {steps.PATRONI}")
    status = f"{PATRONI_CURL} {bed.TARGET.cluster.rest_urls[name]}/patroni"
    bed.wait_until(f"Patroni {version}", lambda: f'"{version}"' in bed.TARGET.output(name, status))
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy)
