"""What deploys have brought to a host besides their own files, so that it can be removed again.

Only the first deploy can tell what a host had before. It writes this down before it installs
anything.
"""

import json
from collections.abc import Collection
from dataclasses import asdict, dataclass, field
from fnmatch import filter as matching

from pgha.model.tls import DIRECTORY

FILE = f"{DIRECTORY}/footprint.json"
# Copies of the configuration files that the host had, below their own paths.
ORIGINALS = f"{DIRECTORY}/originals"
FIREWALL = "firewalld.service"
SERVERS = ("postgresql-common", "postgresql-[0-9]*", "postgresql*-server", "pgbouncer")
# The users and groups that deploys add, and the packages that each one comes with.
ACCOUNTS = {
    "postgres": (*SERVERS, "pgbackrest"),
    "etcd": ("etcd", "etcd-server"),
    "haproxy": ("haproxy",),
    "pgbouncer": ("pgbouncer",),
    "prometheus": ("prometheus*", "alertmanager", "*_exporter"),
    "polkitd": ("polkit", "polkitd", "firewalld"),
    "ssl-cert": ("ssl-cert", *SERVERS),
}
# The comment of a user that was kept for backups. So the next footprint has this user again.
KEPT_USER = "owns the backups of a destroyed pgha cluster"


@dataclass(frozen=True)
class Footprint:
    """What is this project's on a host.

    + packages: that deploys have installed, without their dependencies
    + accounts: those of ACCOUNTS that the host did not have
    + enabled: the packaged units that were enabled before a deploy took them over
    + found: all packages that the host had; [] if that is unknown
    """

    packages: list[str] = field(default_factory=list)
    accounts: list[str] = field(default_factory=list)
    enabled: list[str] = field(default_factory=list)
    found: list[str] = field(default_factory=list)

    def text(self) -> str:
        return json.dumps(asdict(self), sort_keys=True) + "\n"


def unneeded(own: Footprint, installed: Collection[str]) -> list[str]:
    """Return the accounts that came with packages of deploys, and that no installed one needs.

    An administrator may have added an account of the same name later, such as prometheus.
    """

    def comes_with(name: str, packages: Collection[str]) -> bool:
        return any(matching(packages, pattern) for pattern in ACCOUNTS[name])

    ours = (name for name in ACCOUNTS if name in own.accounts and comes_with(name, own.packages))
    return [name for name in ours if not comes_with(name, installed)]
