"""Write down what deploys bring to a host. See pgha/model/deploy/footprint.py."""

from collections.abc import Collection
from dataclasses import replace

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.footprint import AllPackages, HostOrigins, Origins
from pgha.facts.packages import InstalledPackages
from pgha.model.cluster import Node
from pgha.model.deploy.footprint import ACCOUNTS, FILE, ORIGINALS, Footprint
from pgha.model.tls import CA_FILE
from pgha.operations import Commands, operation
from pgha.operations.migrations import footprint
from pgha.operations.packages import apt, diversions
from pgha.operations.util import files
from pgha.operations.util.errors import readable
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

# By package, the file that a deploy overwrites.
OVERWRITTEN = {
    **diversions.FILES,
    "etcd": "/etc/etcd/etcd.conf",
    "keepalived": "/etc/keepalived/keepalived.conf",
    "locales": "/etc/locale.conf",  # PostgreSQL needs this package, whose removal deletes the file
    "postgresql-common": apt.NO_MAIN_CLUSTER.path,
}
# Packages whose unit may serve another purpose. Patroni's would find no data after a removal.
SERVICES = ("haproxy", "keepalived", "pgbouncer", "prometheus", "node_exporter")


@operation("Record what the host had before")
def note(node: Node, names: list[str], missing: list[str], is_leaving: bool = False) -> Commands:
    """Write the footprint of a new host, or add the packages that this run is going to install.

    + names, missing: the packages that this host needs, and those of them that it lacks
    + is_leaving: nothing is installed, but the removal needs a footprint
    """
    is_deployed = CA_FILE in files.read([], also=[CA_FILE])["paths"]
    if is_deployed and not (missing or is_leaving):
        host.noop("nothing is added to this host")
        return
    units = [f"{name}.service" for name in names if name.startswith(SERVICES)]
    origins = readable(read(HostOrigins, units=units), FILE)
    known = origins["footprint"]
    if known is None and (is_deployed or is_leaving):
        known = guess(node, names, origins)
    elif known is None:
        yield from _copy_originals([*names, "locales", "postgresql-common"])
        known = _of_new_host(node, origins)
    if missing:
        missing = [*missing, *missing_tools(node)]
    if is_leaving and known.found:  # packages_source may have changed since the first deploy
        missing = [*missing, *_missing(_tools(node), known.found)]
    known = replace(known, packages=sorted({*known.packages, *missing}))
    if known == origins["footprint"]:
        host.noop("already recorded")
    else:
        yield from files.write([File(FILE, known.text())])


def guess(node: Node, names: list[str], origins: Origins) -> Footprint:
    """Return the footprint of a host whose first deploy has not written one."""
    system = [name for name, account in origins["accounts"].items() if account["is_system"]]
    return footprint.guess([*names, *_tools(node)], origins["logged"], system)


def missing_tools(node: Node) -> list[str]:
    """Return what a deploy installs before the cluster's packages."""
    tools, family = _tools(node), node.platform.family
    present = read(InstalledPackages, family=family, names=tools) if tools else {}
    return _missing(tools, present)


def _missing(names: list[str], installed: Collection[str]) -> list[str]:
    return [name for name in names if name not in installed]


def _of_new_host(node: Node, origins: Origins) -> Footprint:
    had = [name for name, account in origins["accounts"].items() if not account["is_kept"]]
    found = readable(read(AllPackages, family=node.platform.family), "the packages")
    return Footprint([], _missing([*ACCOUNTS], had), origins["enabled"], found)


def _copy_originals(names: list[str]) -> Commands:
    """Copy the configuration files of packages that the host has already. This follows no link."""
    paths = [path for name, path in OVERWRITTEN.items() if name in names]
    if present := [*files.read([], also=paths)["paths"]]:
        yield StringCommand(f"mkdir -p -m 700 {ORIGINALS} && cp -a", *present, ORIGINALS)


def _tools(node: Node) -> list[str]:
    """Return what a deploy installs to add package repositories, and to hold versions."""
    settings = node.cluster.packages
    is_pgdg = settings.source == "pgdg"
    if node.platform.is_debian:
        return ["postgresql-common", "ca-certificates"] if is_pgdg else []
    return [
        *(["epel-release", "dnf-plugins-core"] if settings.source != "none" else []),
        *(["pgdg-redhat-repo"] if is_pgdg else []),
        *(["python3-dnf-plugin-versionlock"] if settings.locked else []),
    ]
