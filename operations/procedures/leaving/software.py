"""Take back what deploys have brought to a host: firewall rules, packages and users.

What the host had before stays, and so does what other software needs by now.
"""

from collections.abc import Generator
from pathlib import PurePosixPath

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.footprint import AllPackages, HostOrigins, Origins, UnneededPackages
from pgha.facts.lock import FILE as LOCK
from pgha.facts.packages import DivertedFiles, HeldPackages
from pgha.model.cluster import Node
from pgha.model.deploy import footprint
from pgha.model.deploy.footprint import FIREWALL, KEPT_USER, ORIGINALS, Footprint
from pgha.model.tls import DIRECTORY
from pgha.operations import Commands, haproxy, operation, packages, run
from pgha.operations.firewall import nftables
from pgha.operations.firewall.firewalld import POLICY
from pgha.operations.packages import apt, diversions
from pgha.operations.packages.footprint import OVERWRITTEN
from pgha.operations.pgbackrest import hosts, repositories
from pgha.operations.procedures.leaving import traces
from pgha.operations.procedures.leaving.services import remove_command, rmdir_command
from pgha.operations.util import files
from pgha.operations.util.errors import readable
from pgha.operations.util.reading import read
from pgha.operations.util.wait import retry

ZONES = "/etc/firewalld/zones/*.xml"
# What administrators have added, and the packages whose removal would delete or disable it.
OTHER_DATA = {
    ZONES: "firewalld",
    "/etc/postgresql/*/*/postgresql.conf": "postgresql",
    "/var/lib/pgsql/*/data/PG_VERSION": "postgresql",
    "/var/lib/etcd/*/member": "etcd",
    "/etc/systemd/system/*.wants/nftables.service": "nftables",
}
# By package, the logs and other files that it leaves behind.
LEFT_BY = {
    "firewalld": ("/var/log/firewalld",),
    "haproxy": (haproxy.LOG, "/var/log/haproxy.log*"),
    "pgbackrest": (hosts.SPOOL, "/var/log/pgbackrest", "/tmp/pgbackrest"),  # noqa: S108
    "pgbouncer": ("/var/log/postgresql/pgbouncer.log*", "/var/log/pgbouncer"),
    "epel-release": ("/etc/yum.repos.d/epel*.repo.rpmsave",),
    "pgdg-redhat-repo": ("/etc/yum.repos.d/pgdg-redhat-all.repo.rpmsave",),
}
# In the home directory of postgres. With any other file there, that user stays.
IN_HOME = (".ssh/id_ed25519*", ".ssh/id_ecdsa*", ".*_history", ".lesshst", ".bash_profile")
# Directories that deploys create for their files, and that are removed if they are empty.
DIRECTORIES = (
    "/root/.config/patroni", "/root/.config", "/etc/patroni", "/etc/systemd/journald.conf.d",
    "/etc/systemd/logind.conf.d", "/etc/grafana/provisioning/dashboards",
    "/etc/grafana/provisioning/datasources", "/etc/grafana/provisioning", "/etc/grafana",
    "/etc/postgresql", "/etc/xml", "/etc/sysusers.d",
    "/var/log/postgresql", "/var/lib/haproxy/dev", "/var/lib/haproxy",
    "/var/lib/pgha/metrics", "/var/lib/pgha", "/data",
)  # fmt: skip
DNF = "dnf -y -q --disablerepo='*'"  # a removal needs no package repository
# systemd ends the processes of a user ten seconds after the last login.
LOGOUT_SECONDS = 30


def read_origins() -> Origins:
    return readable(read(HostOrigins, fresh=True), footprint.FILE)


def _own() -> Footprint:
    """Return the footprint of this host. Without one, nothing is this project's."""
    return read_origins()["footprint"] or Footprint(enabled=[FIREWALL])


def keeps_firewall(own: Footprint) -> bool:
    """Return whether firewalld keeps running: it did before, or has got other rules since."""
    return FIREWALL in own.enabled or (
        "firewalld" in own.packages and bool(traces.matching([ZONES]))
    )


@operation("Remove the firewall rules")
def remove_firewall() -> Commands:
    """Remove the rules, and stop a firewalld that version 0.2 or older has started for them."""
    current = files.read([], [FIREWALL], also=[POLICY, nftables.SCRIPT])
    if nftables.SCRIPT in current["paths"]:
        yield StringCommand(f"{nftables.SCRIPT} remove")
        return
    if POLICY not in current["paths"]:
        host.noop("there are none")
        return
    remove = f"rm -f {POLICY} {POLICY}.*"
    if not keeps_firewall(_own()):
        yield StringCommand(f"systemctl disable --now {FIREWALL} && {remove}")
    elif files.is_active(current, FIREWALL):
        yield StringCommand(f"{remove} && firewall-cmd --reload >/dev/null")
    else:
        yield StringCommand(remove)


@operation("Remove the packages")
def remove_packages(node: Node) -> Commands:
    """Remove the packages that deploys have installed, and what was installed for them."""
    family, own = node.platform.family, _own()
    installed = readable(read(AllPackages, fresh=True, family=family), "the packages")
    needed = tuple(name for pattern, name in OTHER_DATA.items() if traces.matching([pattern]))
    names = [name for name in own.packages if name in installed and not name.startswith(needed)]
    yield from _release(node, own.packages)
    if not names:
        host.noop("there are none")
        return
    quoted = [QuoteString(name) for name in names]
    mark = "apt-mark -qq {}" if node.platform.is_debian else f"{DNF} mark {{}}"
    wanted, unwanted = ("manual", "auto") if node.platform.is_debian else ("install", "remove")
    # The package manager knows what other software needs. But its `autoremove` would also take what
    # was unneeded before, such as old kernels.
    yield StringCommand(mark.format(wanted), *quoted)
    kept = [*own.found, *_unneeded(node, own, own.found)]
    yield StringCommand(mark.format(unwanted), *quoted)
    if unneeded := [QuoteString(name) for name in _unneeded(node, own, kept)]:
        purge = (
            f"{apt.APT} apt purge -y" if node.platform.is_debian else f"{DNF} --noautoremove remove"
        )
        yield StringCommand(purge, *unneeded)


def _unneeded(node: Node, own: Footprint, kept: list[str]) -> list[str]:
    """Return the unneeded packages except for `kept`.

    Without the list of what the host had, a recommended package may be one of these, and stays.
    """
    arguments = {"family": node.platform.family, "kept": kept, "is_strict": bool(own.found)}
    unneeded = readable(read(UnneededPackages, None, True, **arguments), "the unneeded packages")
    return [name for name in unneeded if name not in kept]


def _release(node: Node, own: list[str]) -> Commands:
    """Take back holds, masks and diversions, also those of packages that stay."""
    locked = packages.needed(node) if node.cluster.packages.locked else []
    held = read(HeldPackages, fresh=True, family=node.platform.family)
    ours = sorted(name for name in {*own, *locked} if name.startswith(packages.CLUSTER_SOFTWARE))
    names = [name for name in ours if name in held]
    if names:
        release = "apt-mark -qq unhold" if node.platform.is_debian else f"{DNF} versionlock delete"
        yield StringCommand(release, *map(QuoteString, names))
    if not node.platform.is_debian:
        if "pgdg-redhat-repo" in own:
            yield StringCommand("dnf -y -q module reset postgresql || true")
        return
    if masked := [unit for package, unit in apt.MASKED.items() if package in own]:
        yield StringCommand("systemctl unmask", *masked)
    diverted = read(DivertedFiles, fresh=True)
    for path in (path for path in diversions.FILES.values() if path in diverted):
        yield StringCommand(
            f"{AS_OWNER}as_owner rm -f {path}.distrib"
            f" && dpkg-divert --quiet --local --no-rename --remove {path}"
        )


@operation("Remove the users")
def remove_accounts(node: Node) -> Commands:
    """Remove the users and groups that deploys have added, unless they still own something."""
    origins, own = read_origins(), _own()
    installed = readable(read(AllPackages, fresh=True, family=node.platform.family), "the packages")
    gone = [name for name in own.packages if name not in installed]
    if left := traces.matching([path for name in gone for path in LEFT_BY.get(name, ())]):
        yield remove_command(left)
    if any(account["is_kept"] for account in origins["accounts"].values()):
        own = Footprint([*own.packages, "pgbackrest"], [*own.accounts, "postgres"])
    names = [name for name in footprint.unneeded(own, installed) if name in origins["accounts"]]
    if not (names or left):
        host.noop("there are none")
    for name in names:
        if name == "postgres" and (yield from _is_owner(node)):
            continue
        if name == "polkitd":  # D-Bus has started it for firewalld, and no package stops it
            yield StringCommand("systemctl stop polkit.service || true")
        remove = f"! getent passwd {name} >/dev/null || userdel {name}"
        yield StringCommand(
            retry(StringCommand(remove), LOGOUT_SECONDS),
            f"; ! getent group {name} >/dev/null || groupdel {name}",
        )


def _is_owner(node: Node) -> Generator[StringCommand, None, bool]:
    """Empty the home directory of postgres, and return whether this user still has files."""
    home = node.platform.postgres_home
    if known := traces.matching([f"{home}/{name}" for name in IN_HOME]):
        yield remove_command(known)
    if traces.matching([home]):
        prune = QuoteString('cd "$0" && find . -mindepth 1 -maxdepth 2 -empty -delete')
        yield StringCommand(
            f"{AS_OWNER}as_owner sh -c", prune, f"{home}/ &&", rmdir_command([home])
        )
    backups = [f"{path}/*" for path in repositories.local_directories(node.cluster)]
    owned = traces.matching([f"{home}/*", f"{home}/.[!.]*", *backups])
    if owned:
        yield StringCommand("usermod --comment", QuoteString(KEPT_USER), "postgres")
        run.report(f"The user postgres stays on {node.name}: it owns {owned[0]}")
    return bool(owned)


@operation("Put back what the host had before")
def restore_originals(node: Node) -> Commands:
    """Put back the host's own configuration and services, then remove the last files.

    The footprint and the record go last: with them, the next run continues an interrupted one.
    """
    cluster, enabled = node.cluster, [unit for unit in _own().enabled if unit != FIREWALL]
    copies = {path: f"{ORIGINALS}/{PurePosixPath(path).name}" for path in OVERWRITTEN.values()}
    present = traces.matching([*copies, *copies.values()])
    for path, copy in copies.items():
        if copy in present and path not in present:
            yield StringCommand(f"mv -T {copy} {path}")
    if node.platform.is_debian:  # the link to /etc/locale.conf
        yield StringCommand("systemd-tmpfiles --create --prefix=/etc/default/locale || true")
    if enabled:
        yield StringCommand("systemctl enable --now", *map(QuoteString, enabled), "|| true")
    data = [
        cluster.etcd.data_dir, cluster.pgbackrest.restore_test_path,
        *repositories.local_directories(cluster),
    ]  # fmt: skip
    yield StringCommand(rmdir_command([*data, *DIRECTORIES]), f"&& rm -rf {DIRECTORY} {LOCK}")
