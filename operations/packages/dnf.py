"""Packages of Enterprise Linux."""

import shlex

from pyinfra.api import QuoteString, StringCommand

from pgha.facts.packages import DnfEffects, InstalledPackages, Transaction
from pgha.model.cluster import Node
from pgha.operations import Commands
from pgha.operations.util import selinux
from pgha.operations.util.reading import read

# PGDG signs its ARM packages with another key.
PGDG_KEY = "PGDG-RPM-GPG-KEY-$(uname -m | sed -n 's/aarch64/AARCH64-/p')RHEL"
# The addresses that the repository packages contain.
PGDG_YUM = "https://download.postgresql.org/pub/repos/yum"
EPEL = "https://dl.fedoraproject.org/pub/epel"
# EPEL has some of these as well, sometimes newer than PGDG, with other paths, users and units.
NOT_FROM_EPEL = "postgresql*,patroni*,etcd*,pgbackrest*,pgbouncer*,haproxy*,keepalived*"
SSHD = "openssh-server"
PGDG_FILE = "/etc/yum.repos.d/pgdg-redhat-all.repo"
# Until that file is current, it may have addresses that no longer exist.
DNF = "dnf -y -q --disablerepo='pgdg*'"
# rpm could download a key itself, but not through the proxy of dnf.
IMPORT_KEY = (
    "import_key() ( key=$(mktemp) && trap 'rm -f $key' EXIT &&"
    """ awk -F ' *=' '{ name = $1; sub(/^[^=]*= */, ""); of[name] = $0 } END {"""
    ' if (of["proxy"] ~ "://") print "proxy", of["proxy"]; if (of["proxy_username"])'
    """ print "proxy-user", of["proxy_username"] ":" of["proxy_password"] }' /etc/dnf/dnf.conf |"""
    ' curl -fsSL -K - --connect-timeout 30 -o $key "$1" && rpm --import $key ||'
    " { echo 'HINT: Can this host download the keys of EPEL and PGDG? Set proxy in"
    " /etc/dnf/dnf.conf, or packages_epel_url and packages_pgdg_yum_url.' >&2; exit 1; } );"
)


def add_repositories(node: Node) -> Commands:
    """Add PGDG, EPEL and the distribution's builder repository, with their keys.

    Patroni's Python dependencies are in the last two.
    """
    source = node.cluster.packages.source
    if source == "none":
        return
    release, is_pgdg = node.platform.release, source == "pgdg"
    epel, pgdg = node.cluster.packages.epel_url, node.cluster.packages.pgdg_yum_url
    epel_key = QuoteString(f"{epel}/RPM-GPG-KEY-EPEL-{release}")
    pgdg_key = [f"&& import_key {pgdg}/keys/{PGDG_KEY}"] if is_pgdg else []
    yield StringCommand(f"{IMPORT_KEY} import_key", epel_key, *pgdg_key)
    if is_pgdg and release in ("8", "9"):
        # AppStream's postgresql module would hide PGDG's packages.
        yield StringCommand(f"{DNF} module disable postgresql")
    yield StringCommand(ensure("dnf-plugins-core"))
    yield StringCommand(f"{DNF} --setopt=localpkg_gpgcheck=1 install", *_repository_packages(node))
    if is_pgdg:
        # rpm never replaces an edited file, but only the new one has the next major version.
        new = f"{PGDG_FILE}.rpmnew"
        yield StringCommand(f"[ ! -e {new} ] || mv -b -S .rpmsave {new} {PGDG_FILE}")
    yield from _use_mirrors(epel, pgdg, is_pgdg)
    yield StringCommand(_enable_builder(release))
    if is_pgdg:
        exclude = QuoteString(f"--setopt=epel.excludepkgs={NOT_FROM_EPEL}")
        yield StringCommand("dnf config-manager --save", exclude)
        yield StringCommand(f"dnf config-manager --set-enabled pgdg-rhel{release}-extras")
        # Accept the key of PGDG's metadata: a query would decline it, and see no packages.
        yield StringCommand("dnf -y -q makecache")


def ensure(name: str) -> str:
    """Return the command that installs a tool. `dnf install` alone would also upgrade it."""
    return f"rpm --quiet -q {name} || {DNF} install {name}"


def install(names: list[str], or_hint: str) -> Commands:
    """Install packages. On Enterprise Linux, none of them starts a service."""
    yield StringCommand("dnf -y -q install", *map(QuoteString, names), or_hint)
    if SSHD in names:
        yield StringCommand("/usr/sbin/sshd -t")


def effects(names: list[str], options: str = "") -> Transaction:
    """Return what an installation would do, with sshd if it needs a newer OpenSSL.

    An older sshd would then reject every connection, and no dependency says so.
    """
    transaction = read(DnfEffects, names=names, options=options)
    if "openssl-libs" in transaction.upgraded:
        return read(DnfEffects, names=[*names, SSHD], options=options)
    return transaction


def preview(node: Node, names: list[str]) -> Transaction:
    """Return what `add_repositories` and an installation would do together."""
    semanage = selinux.SEMANAGE_PACKAGE
    if selinux.is_on(node.platform) and not read(InstalledPackages, family="el", names=[semanage]):
        names = [*names, semanage]
    if node.cluster.packages.source == "none":
        return effects(names)
    # The host may lack the keys, and nothing is installed from these lists.
    options = ["--nogpgcheck", "--setopt=*.skip_if_unavailable=1"]
    options.append("--enablerepo=powertools,crb,*codeready?builder*")
    for name, url in _new_repositories(node).items():
        setting = f"excludepkgs={NOT_FROM_EPEL}" if name == "epel" else "module_hotfixes=1"
        options += [f"--repofrompath=pgha-{name},{url}", f"--setopt=pgha-{name}.{setting}"]
    return effects(names, " ".join([shlex.join(options), *_repository_packages(node)]))


def _new_repositories(node: Node) -> dict[str, str]:
    """Return the usual URLs of the repositories that this host is going to get, by name."""
    settings, release = node.cluster.packages, node.platform.release
    installed = read(InstalledPackages, family="el", names=["epel-release", "pgdg-redhat-repo"])
    urls = {}
    if "epel-release" not in installed:
        urls["epel"] = f"{settings.epel_url}/{release}/Everything/$basearch"
    if settings.source == "pgdg" and "pgdg-redhat-repo" not in installed:
        for part in ("common", "extras", str(node.platform.postgresql_version)):
            urls[part] = f"{settings.pgdg_yum_url}/{part}/redhat/rhel-{release}-$basearch"
    return urls


def _repository_packages(node: Node) -> list[str]:
    """Return the URLs of the packages that set up EPEL and PGDG, as words of the shell."""
    settings, release = node.cluster.packages, node.platform.release
    urls = [f"{settings.epel_url}/epel-release-latest-{release}.noarch.rpm"]
    if settings.source == "pgdg":
        folder = f"{settings.pgdg_yum_url}/reporpms/EL-{release}-$(uname -m)"
        urls.append(f"{folder}/pgdg-redhat-repo-latest.noarch.rpm")
    return urls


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
            PGDG_FILE,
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
