"""Up to 0.1: the first deploy of a host writes no footprint."""

from collections.abc import Collection

from pgha.model.deploy.footprint import ACCOUNTS, FIREWALL, Footprint

# What many hosts have for purposes of their own.
GENERAL = frozenset({
    "ca-certificates", "chrony", "curl", "dnf-plugins-core", "epel-release", "firewalld",
    "openssh-client", "openssh-clients", "procps", "python3-dnf-plugin-versionlock",
    "dbus", "nftables", "python3", "python3.12", "tar",
})  # fmt: skip


def guess(software: Collection[str], logged: Collection[str], system: Collection[str]) -> Footprint:
    """Return the footprint of a host whose first deploy has not written one.

    + software: the packages that a deploy needs on this host
    + logged: the packages that deploys have installed, as far as the package manager's log goes
    + system: the accounts that have the ID of a system user
    """
    packages = {*logged}
    if not any(name.startswith(("etcd", "haproxy", "pgbackrest")) for name in packages):
        packages |= {*software} - GENERAL  # the log no longer has the first deploy
    accounts = [name for name in ACCOUNTS if name in system]
    return Footprint(sorted(packages), accounts, [] if "firewalld" in packages else [FIREWALL])
