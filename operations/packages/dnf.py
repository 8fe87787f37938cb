"""Packages of Enterprise Linux."""

from pyinfra.api import QuoteString, StringCommand

from operations import Commands
from pgha.cluster import Node

# PGDG signs its ARM packages with another key.
PGDG_KEY = "PGDG-RPM-GPG-KEY-$(uname -m | sed -n 's/aarch64/AARCH64-/p')RHEL"
# The addresses that the repository packages contain.
PGDG_YUM = "https://download.postgresql.org/pub/repos/yum"
EPEL = "https://dl.fedoraproject.org/pub/epel"
# EPEL has some of these as well, sometimes newer than PGDG, with other paths, users and units.
NOT_FROM_EPEL = "postgresql*,patroni*,etcd*,pgbackrest*,pgbouncer*,haproxy*,keepalived*"


def add_repositories(node: Node) -> Commands:
    """Add PGDG, EPEL and the distribution's builder repository, with their keys.

    Patroni's Python dependencies are in the last two.
    """
    source = node.cluster.packages.source
    if source == "none":
        return
    release, is_pgdg = node.platform.release, source == "pgdg"
    epel, pgdg = node.cluster.packages.epel_url, node.cluster.packages.pgdg_yum_url
    yield StringCommand("rpm --import", QuoteString(f"{epel}/RPM-GPG-KEY-EPEL-{release}"))
    repositories = [f"{epel}/epel-release-latest-{release}.noarch.rpm"]
    if is_pgdg:
        # AppStream's postgresql module would hide PGDG's packages.
        yield StringCommand("dnf -y -q module disable postgresql")
        yield StringCommand(f"rpm --import {pgdg}/keys/{PGDG_KEY}")
        repositories.append(
            f"{pgdg}/reporpms/EL-{release}-$(uname -m)/pgdg-redhat-repo-latest.noarch.rpm"
        )
    yield StringCommand(
        "dnf -y -q --setopt=localpkg_gpgcheck=1 install dnf-plugins-core", *repositories
    )
    yield from _use_mirrors(epel, pgdg, is_pgdg)
    yield StringCommand(_enable_builder(release))
    if is_pgdg:
        exclude = QuoteString(f"--setopt=epel.excludepkgs={NOT_FROM_EPEL}")
        yield StringCommand("dnf config-manager --save", exclude)
        yield StringCommand(f"dnf config-manager --set-enabled pgdg-rhel{release}-extras")


def install(names: list[str], or_hint: str) -> Commands:
    """Install packages. On Enterprise Linux, none of them starts a service."""
    yield StringCommand("dnf -y -q install", *map(QuoteString, names), or_hint)


def _use_mirrors(epel: str, pgdg: str, is_pgdg: bool) -> Commands:
    """Replace the default addresses in the repository files with those of the settings."""
    if epel != EPEL:
        yield StringCommand(
            "sed -i -e 's/^metalink=/#&/' -e",
            QuoteString(f"s|^#*baseurl=https\\?://[^/]*/pub/epel/|baseurl={epel}/|"),
            "/etc/yum.repos.d/epel*.repo",
        )
    if is_pgdg and pgdg != PGDG_YUM:
        yield StringCommand(
            "sed -i",
            QuoteString(f"s|^baseurl=https\\?://[^/]*/pub/repos/yum/|baseurl={pgdg}/|"),
            "/etc/yum.repos.d/pgdg-redhat-all.repo",
        )


def _enable_builder(release: str) -> str:
    """Return the command that enables the builder repository, whose name differs everywhere."""
    builder, rhel = (
        "powertools" if release == "8" else "crb",
        f"codeready-builder-for-rhel-{release}",
    )
    return (
        '. /etc/os-release; case "$ID" in'
        # Hosts from a cloud's marketplace have the cloud's own repositories.
        f" rhel) dnf config-manager --set-enabled '*{rhel}-*rhui-rpms' 2>/dev/null ||"
        f" subscription-manager repos --enable {rhel}-$(uname -m)-rpms;;"
        f" ol) dnf config-manager --set-enabled ol{release}_codeready_builder;;"
        f" *) dnf config-manager --set-enabled {builder};; esac"
    )


def download(names: list[str], or_hint: str) -> StringCommand:
    """Return the command that downloads packages, and tests their signatures and conflicts."""
    test = "dnf -y -q --setopt=keepcache=1 --setopt=tsflags=test install"
    return StringCommand(test, *map(QuoteString, names), or_hint)


def for_server(names: list[str], installed: dict[str, str]) -> list[str]:
    """Return the names, with the version of the installed server for its contrib package.

    The newest one needs exactly its own server. dnf would upgrade that, which restarts it.
    """
    servers = {n: installed.get(n.replace("-contrib", "-server")) for n in names if "-contrib" in n}
    return [f"{name}-{servers[name]}" if servers.get(name) else name for name in names]
