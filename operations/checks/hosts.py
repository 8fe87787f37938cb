"""The hosts themselves: free disk space, pending restarts, SELinux, and pending updates."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from pgha.facts.host import FreeSpace
from pgha.facts.packages import PackageUpdates
from pgha.facts.selinux import SelinuxDenials
from pgha.facts.services import OutdatedServices
from pgha.facts.together import Request
from pgha.model.cluster import Cluster, Node
from pgha.model.procedures.upgrade.minor import Update, own_packages, part_of
from pgha.model.secrets import Secrets
from pgha.model.settings.stores import S3Store
from pgha.model.systems.versions import NEWER_HINT, UNTESTED_HINT, Feature, Program, untested
from pgha.model.tasks import command
from pgha.model.text import count
from pgha.model.tls import CA_FILE
from pgha.operations import packages
from pgha.operations.checks.result import NOTHING, CheckResult
from pgha.operations.monitoring.own_metrics import written_directories
from pgha.operations.packages import CLUSTER_SOFTWARE
from pgha.operations.util import selinux
from pgha.operations.util.reading import read

WARNING, FAILURE = 15, 5  # percent; the alert DiskAlmostFull uses the same limit for a failure


def collect_disk_space(node: Node, _: Secrets) -> object:
    """Return how much of this host's disks is free, by mount point."""
    return read(FreeSpace, paths=written_directories(node))


def disk_space(_: Cluster, disks: Mapping[str, Mapping[str, int] | None]) -> CheckResult | None:
    """The disks of data, WAL, etcd, backups and logs have room.

    It warns below 15 % of free space or inodes, and fails below 5 %.
    Do: See "A disk fills up" in docs/troubleshooting.md.

    + disks: by host and mount point, how much is free in percent; None if it could not be read
    """
    unread = [name for name, mounts in disks.items() if not mounts]
    if unread:
        return CheckResult("failed", f"could not read {', '.join(unread)}", "Run `df -h` there.")
    free = sorted(
        (percent, name, mount)
        for name, mounts in disks.items()
        for mount, percent in (mounts or {}).items()
    )
    if not free:
        return None
    least = free[0][0]
    full = [f"{mount} on {name} has {left} % left" for left, name, mount in free if left < WARNING]
    if full:
        hint = 'See "A disk fills up" in docs/troubleshooting.md.'
        return CheckResult("failed" if least < FAILURE else "warning", "; ".join(full), hint)
    return CheckResult("ok", f"at least {least} % of each disk is free")


def collect_restarts(_: Node, __: Secrets) -> object:
    """Return this host's services that still use replaced files."""
    services = read(OutdatedServices)
    return NOTHING if services is None else services


def restarts(_: Cluster, services: Mapping[str, Mapping[str, str]]) -> CheckResult:
    """The cluster's services use the installed programs and libraries, and no host needs a reboot.

    It only warns.
    Do: Run `pgha upgrade`, or `pgha upgrade --reboot`.

    + services: by host, each service with one file that was replaced
    """
    outdated = [
        f"{name}: {service} uses a replaced {file.rpartition('/')[2]}"
        for name, files in services.items()
        for service, file in files.items()
        if service.startswith(CLUSTER_SOFTWARE)
    ]
    outdated += [f"{name} needs a reboot" for name, files in services.items() if "reboot" in files]
    if outdated:
        needs_reboot = any("reboot" in files for files in services.values())
        hint = (
            f"Run {command('upgrade', reboot='yes' if needs_reboot else None)}: one host at a time."
        )
        return CheckResult("warning", "; ".join(outdated), hint)
    return CheckResult("ok", f"no service on {count(len(services), 'host')} uses replaced files")


def collect_denials(node: Node, _: Secrets) -> object:
    """Return what SELinux denied on this host since the first deploy, which wrote the CA file."""
    return read(SelinuxDenials, path=CA_FILE) if selinux.is_on(node.platform) else NOTHING


def denials(_: Cluster, found: Mapping[str, Sequence[str] | None]) -> CheckResult | None:
    """SELinux denied nothing; denials may concern other software, so they are a warning.

    It runs only on hosts with SELinux, and looks back to the first deploy.
    Do: `sudo ausearch -m AVC` on that host shows the details.

    + found: None for a host where auditd does not run
    """
    if not found:
        return None
    logged = {name: lines for name, lines in found.items() if lines is not None}
    if not logged:
        return CheckResult("skipped", "auditd runs on no host with SELinux")
    if any(logged.values()):
        lines = [f"{name}: {', '.join(lines)}" for name, lines in logged.items() if lines]
        hint = "Run `ausearch -m AVC` there to see whether it concerns the cluster."
        return CheckResult("warning", "; ".join(lines), hint)
    return CheckResult("ok", f"no denials on {count(len(logged), 'host')}")


class Versions(NamedTuple):
    """A host's version of etcd, "" without it, and the updates that it should install.

    + updates: None if the package manager could not list them
    + untested: a sentence for each program that is newer than the tested ones
    + pgbouncer: its version, "" without it
    """

    etcd: str
    updates: Sequence[Update] | None
    untested: Sequence[str] = ()
    can_read_old_versions: bool = True
    pgbouncer: str = ""


def updates_request(node: Node) -> Request:
    own = sorted(own_packages(node, packages.needed(node)))
    return PackageUpdates, {"family": node.platform.family, "only_for": own}


def collect_versions(node: Node, _: Secrets) -> Versions:
    """Read the package lists that this host has; it downloads them once a day."""
    _fact, arguments = updates_request(node)
    updates, own = read(PackageUpdates, **arguments), arguments["only_for"]
    # PGDG marks no update as a security update, and neither do Debian's point releases.
    listeners = {*filter(part_of, own), *(program.package(node.platform) for program in Program)}
    updates = updates and [
        u for u in updates if u.package in own and (u.is_security or u.package in listeners)
    ]
    installed = packages.versions(node, node.name)
    etcd = installed.get(Program.ETCD.package(node.platform), "")
    uses_s3 = node.takes_backups and isinstance(node.cluster.pgbackrest.bucket, S3Store)
    can_read = not uses_s3 or packages.supports(node, Feature.MANY_VERSIONS)
    pgbouncer = installed.get(Program.PGBOUNCER.package(node.platform), "")
    return Versions(etcd, updates, (*untested(node.platform, installed),), can_read, pgbouncer)


def versions(_: Cluster, found: Mapping[str, Versions]) -> CheckResult | None:
    """No server program of the cluster has a pending update, or is newer than pgha's tests.

    It fails if PgBouncer's fix for CVE-2026-145683 is pending. It warns of any update of
    PostgreSQL, Patroni, etcd, HAProxy, PgBouncer, keepalived, pgBackRest and the programs for
    monitoring, and of security updates of the cluster's other packages. It also warns if pgBackRest
    is too old to restore deleted backups from the versions in S3. Known vulnerabilities without an
    update are only named.
    Do: See "Install minor releases" in docs/upgrades.md.
    """
    if not found:
        return None
    hosts = defaultdict[str, list[str]](list)
    for name, each in found.items():
        for update in each.updates or ():
            hosts[f"{update.package} {update.new}"].append(name)
    warnings = {}  # with their hints
    if hosts:
        pending = "; ".join(f"{update} on {', '.join(names)}" for update, names in hosts.items())
        warnings[f"pending updates: {pending}"] = f"Run {command('upgrade')}."
    if newer := dict.fromkeys(sentence for each in found.values() for sentence in each.untested):
        warnings["; ".join(newer)] = UNTESTED_HINT
    if not all(each.can_read_old_versions for each in found.values()):
        warnings[Feature.MANY_VERSIONS.limit] = NEWER_HINT
    if any(update.separates_clients for each in found.values() for update in each.updates or ()):
        problems = [Feature.SEPARATE_CLIENTS.limit, *warnings]
        return CheckResult("failed", "; ".join(problems), " ".join(warnings.values()))
    if warnings:
        return CheckResult("warning", "; ".join(warnings), " ".join(warnings.values()))
    if unread := [name for name, each in found.items() if each.updates is None]:
        hint = f"Run {command('upgrade', preview='yes')}, which downloads the package lists."
        return CheckResult("warning", f"could not list the updates of {', '.join(unread)}", hint)
    notes = dict.fromkeys(_etcd_note(each.etcd) for each in found.values() if each.etcd)
    notes |= dict.fromkeys(_pooler_note(e.pgbouncer) for e in found.values() if e.pgbouncer)
    return CheckResult("ok", "; ".join(["no update is pending", *filter(None, notes)]))


def _pooler_note(version: str) -> str:
    """Name a flaw that clients can reach, while the repositories offer no version without it."""
    flaw = Feature.SEPARATE_CLIENTS
    return "" if flaw.is_in(version) else f"PgBouncer {version} ({flaw.limit})"


def _etcd_note(version: str) -> str:
    """Name the flaws of an etcd that stable releases keep. Only hosts of the cluster reach it."""
    flaws = [f for f in Feature if f.program is Program.ETCD and not f.is_in(version)]
    cves = ", ".join(cve for flaw in flaws for cve in flaw.cves)
    return cves and f"etcd {version} (the firewall keeps clients away from {cves})"
