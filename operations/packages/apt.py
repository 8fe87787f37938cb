"""Packages of Debian and Ubuntu."""

import re

from pyinfra.api import QuoteString, StringCommand

from pgha.facts.packages import AptSources
from pgha.model.cluster import Node
from pgha.operations import Commands
from pgha.operations.util import files
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

# Waits up to ten minutes for another apt, such as a new host's first daily update. apt itself waits
# only for dpkg's lock, not for the locks of its package lists and its cache.
APT = (
    "apt() { for try in $(seq 300); do"
    " output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600"
    ' -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1)'
    ' && { echo "$output"; return; };'
    ' case $output in *"Could not get lock"*) sleep 1;; *) break;; esac;'
    ' done; echo "$output" >&2; return 1; };'
)
INSTALL = "apt install -y --no-remove --no-install-recommends"
# Without this file, Debian's server package creates and starts a cluster of its own.
NO_MAIN_CLUSTER = File(
    "/etc/postgresql-common/createcluster.conf",
    "# Managed by pgha: Patroni creates the cluster.\ncreate_main_cluster = false\n",
)
SERVER = re.compile(r"postgresql-\d+")
# By package, the units that it would start too early.
MASKED = {
    # It would form a cluster of one member, whose data would be in the way later.
    "etcd-server": "etcd.service",
    # It starts if /etc/patroni/config.yml exists, as on a host whose data directory is adopted.
    # Without a complete configuration, that fails.
    "patroni": "patroni.service",
}
PGDG_SOURCES = "/etc/apt/sources.list.d/pgha-pgdg.sources"
PGDG_KEYRING = "/usr/share/postgresql-common/pgdg/apt.postgresql.org.asc"


def add_repositories(node: Node) -> Commands:
    """Add PGDG's repository if the settings want it, and update the package lists."""
    if node.cluster.packages.source == "pgdg":
        yield from _add_pgdg(node)
    yield StringCommand(f"{APT} apt update")


def install(names: list[str], or_hint: str) -> Commands:
    """Install packages, and keep them from starting a service."""
    if any(SERVER.fullmatch(name) for name in names):
        yield from files.write([NO_MAIN_CLUSTER])
    units = [unit for package, unit in MASKED.items() if package in names]
    if units:
        yield StringCommand("systemctl mask", *units)
    packages = map(QuoteString, names)
    yield StringCommand(f"{APT} {INSTALL}", *packages, or_hint)


def download(names: list[str], or_hint: str) -> StringCommand:
    return StringCommand(f"{APT} {INSTALL} --download-only", *map(QuoteString, names), or_hint)


def _add_pgdg(node: Node) -> Commands:
    """Add PGDG's repository, unless the host has it or a mirror of it already.

    apt refuses to work if two entries of a repository name different keys.
    """
    suite = f"{node.platform.release}-pgdg"
    if {*read(AptSources, suite=suite)} - {PGDG_SOURCES}:
        return
    # The distribution's own, signed postgresql-common contains PGDG's key.
    yield StringCommand(
        f"{APT} apt update && {INSTALL} postgresql-common ca-certificates --no-upgrade"
    )
    url = node.cluster.packages.pgdg_apt_url
    content = files.render("system/pgdg.sources.j2", url=url, suite=suite, keyring=PGDG_KEYRING)
    yield from files.write([File(PGDG_SOURCES, content)])
