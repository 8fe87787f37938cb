"""The operating system of a testbed's hosts, and where they get the cluster's packages.

Debian 13 has PostgreSQL 17. Its users get version 18 from PGDG's repository, and so do the hosts:
from a mirror in their image if this machine has the packages for it, otherwise from PGDG itself.
"""

import json
import platform
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from urllib.request import urlopen

from tests.testbed.engine import TestbedError, say
from tests.testbed.hosts import STATE

DEFAULT_BASE = "debian13"
PGDG = "https://apt.postgresql.org/pub/repos/apt"
# Packages of PostgreSQL 18 for Debian 13, in a folder beside the repository. Few machines have it.
LOCAL_PACKAGES = STATE.parent.parent / "shared" / "debian13"
# The mirrors on the hosts: pgdg/Dockerfile and el/build create them.
DEBIAN_MIRROR, EL_MIRROR = "http://127.0.0.1:8088", "file:///srv/mirror"
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


@dataclass(frozen=True)
class System:
    """What the hosts of a testbed run.

    + base: a name in `choose`, or an image
    + packages_source: the setting of this name
    + mirror: the URL of a folder with mirrors of PGDG's and other repositories; "" if there is none
    """

    base: str
    packages_source: str
    postgresql_version: int
    mirror: str = ""

    @property
    def pgdg_apt_url(self) -> str:
        return f"{self.mirror}/pgdg" if self.mirror else PGDG

    def __str__(self) -> str:
        sources = {"distribution": "the distribution's own packages", "pgdg": "PGDG's repository"}
        source = "a local mirror of PGDG's repository" if self.mirror else ""
        return (
            f"{self.base} with PostgreSQL {self.postgresql_version}"
            f" from {source or sources[self.packages_source]}"
        )


def has_local_packages() -> bool:
    """Return whether the local packages exist and fit this machine."""
    architecture = _ARCHITECTURES.get(platform.machine())
    return any(LOCAL_PACKAGES.glob(f"postgresql-18_*_{architecture}.deb"))


def pgdg_responds() -> bool:
    """Return whether this machine can reach PGDG's repository."""
    try:
        with urlopen(f"{PGDG}/dists/trixie-pgdg/InRelease", timeout=5):  # noqa: S310  # is https
            return True
    except OSError:
        return False


def choose(base: str) -> System:
    """Return the system for a base, which can also be the name of an image."""
    match base:
        case "debian13" | "debian:trixie":
            # The local packages come first: a machine that has them need not reach PGDG.
            if has_local_packages():
                return System(base, "pgdg", 18, DEBIAN_MIRROR)
            if pgdg_responds():
                return System(base, "pgdg", 18)
            say("PGDG's repository does not respond, so the hosts get Debian's own PostgreSQL")
            return System(base, "distribution", 17)
        case "debian13-pg15":
            return replace(choose("debian13"), base=base, postgresql_version=15)
        case "debian13-pg17":
            return System(base, "distribution", 17)
        case "forky" | "debian:forky":
            return System(base, "distribution", 18)
        case "forky-pg19":
            return System(base, "distribution", 19)
        case "el8" | "el9" | "el10":
            return System(base, "pgdg", 18, EL_MIRROR)
        case _:
            return System(base, "pgdg", 18)


def record_of(testbed: str) -> Path:
    """Return the path of the file that keeps the system while the hosts exist."""
    return STATE / testbed / "system.json"


def system_of(testbed: str) -> System:
    """Return the system of a testbed's hosts; raises TestbedError if there are none."""
    try:
        return System(**json.loads(record_of(testbed).read_text()))
    except FileNotFoundError:
        raise TestbedError(
            f"the testbed {testbed} has no hosts",
            "Run `.venv/bin/python -m tests.testbed up` first.",
        ) from None


def record(testbed: str, system: System) -> None:
    """Keep the system of a testbed's hosts for later commands."""
    file = record_of(testbed)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(asdict(system)))
