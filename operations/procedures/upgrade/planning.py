"""Plan an upgrade of packages or a reboot, print what it costs, and ask whether to begin."""

from collections.abc import Sequence
from dataclasses import replace

from pgha.facts.host import HostIdentity
from pgha.facts.services import OutdatedServices
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.procedures.upgrade import minor
from pgha.model.procedures.upgrade.minor import HostStep, Pending
from pgha.model.safety import without_copy, would_lose_quorum
from pgha.model.systems.versions import UNTESTED_HINT, untested
from pgha.model.text import listed
from pgha.operations import guards, packages, preflight, run
from pgha.operations.packages import updates
from pgha.operations.patroni import next_start
from pgha.operations.postgresql import unlogged
from pgha.operations.procedures.upgrade.readiness import accepted, require_ready
from pgha.operations.util import connection
from pgha.operations.util.errors import readable, report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import once
from pgha.operations.util.screen import ask, confirm, tell


@report_errors()
def plan_upgrade(node: Node) -> list[HostStep]:
    """Return the confirmed steps; they follow from what the hosts have installed and running."""
    primary = _require_ready(node, "upgrade")
    updates.find(node)  # all hosts at the same time; the plan uses their results
    return _plan_upgrade(node, primary)


_require_ready = once(require_ready)


@once
def _plan_upgrade(node: Node, primary: str) -> list[HostStep]:
    cluster, reboot = node.cluster, run.options().reboot is not None
    nodes = [replace(node, host=member) for member in _active(cluster.hosts)]
    found = {each.name: updates.find(each) for each in nodes}
    pending = {
        name: Pending(own, system, [*readable(read(OutdatedServices, on=name), "the services")])
        for name, (own, system, _) in found.items()
    }
    installed = {
        n.name: packages.versions(n, n.name)["pgbackrest"] for n in nodes if n.uses_pgbackrest
    }
    minor.require_same_pgbackrest(installed, pending)
    steps = minor.steps(cluster, pending, [primary, *_with_virtual_ip(cluster)], reboot)
    lines = minor.versions_table(pending, reboot)
    lines += [f"  held on {name}: {', '.join(held)}" for name, (*_, held) in found.items() if held]
    new = {update.package: update.new for own, *_ in found.values() for update in own}
    lines += [f"Warning: {sentence}. {UNTESTED_HINT}" for sentence in untested(node.platform, new)]
    if not steps:
        run.report("\n".join([f"Cluster {cluster.general.name} is up to date.", *lines]))
        return []
    _announce(node, primary, [f"Upgrade of cluster {cluster.general.name}", *lines], steps)
    return steps


@once
@report_errors()
def plan_reboot(node: Node) -> list[HostStep]:
    """Return the confirmed step that reboots the host in `--data reboot_host=`."""
    cluster, name = node.cluster, run.options().reboot_host
    names = [member.name for member in cluster.hosts]
    if name not in names:
        problem = f"there is no host {name}" if name else "reboot_host is missing"
        raise ClusterError(problem, f"Hosts are {', '.join(names)}.")
    if name not in run.active_hosts():
        raise ClusterError(f"cannot reboot {name}, which does not answer", "Use its console.")
    members = preflight.survey().members
    run.absent.update(member.name for member in members if member.state == "unreachable")
    primary = require_ready(node, f"reboot {name}", rebooting=name)
    _warn(cluster, name)
    steps = [minor.with_switchover(cluster, HostStep(name, reboots=True), primary)]
    _announce(node, primary, [f"Reboot of {name} in cluster {cluster.general.name}"], steps)
    return steps


def _warn(cluster: Cluster, name: str) -> None:
    """Say what the cluster lacks while a host reboots. If others are down, a person must agree."""
    voters = [each.name for each in cluster.etcd_members]
    healthy = [v for v in voters if v not in connection.down() and (v, "etcd") not in accepted()]
    warnings = [without_copy(preflight.survey().members, name, cluster.general.durability)]
    if name in healthy and would_lose_quorum(len(voters), len(healthy)):
        warnings.append(f"Without {name}, etcd has no quorum, and writes may stop")
    text, down = ". ".join(filter(None, warnings)), sorted(run.absent | {*voters} - {*healthy})
    if text and down and not (run.is_preview() or run.options().anyway):
        outage = f"{listed(down)} {'are' if down[1:] else 'is'} down"
        if ask(f"{outage}. {text}. Continue? [y/N]").lower() not in ("y", "yes"):
            guards.refuse(
                f"cannot reboot {name} while {outage}. {text}",
                "Repair that first, or confirm this at a terminal.",
            )
    elif text:
        tell(f"Warning: {text}.")


def _active(hosts: Sequence[Host]) -> list[Host]:
    return [each for each in hosts if each.name in run.active_hosts()]


def _with_virtual_ip(cluster: Cluster) -> list[str]:
    identities = {
        p.name: read(HostIdentity, on=p.name, _sudo=False) for p in _active(cluster.haproxy_hosts)
    }
    address = cluster.haproxy.virtual_ip
    return [name for name, info in identities.items() if info and address in info["addresses"]]


def _announce(node: Node, primary: str, lines: Sequence[str], steps: Sequence[HostStep]) -> None:
    stopped = {step.host for step in steps if step.stops("patroni")} - run.absent
    next_start.require(*(m.name for m in node.cluster.postgres_members if m.name in stopped))
    costs = ["One host at a time, this run", *minor.costs(node.cluster, steps)]
    if any(step.host == primary and step.stops("patroni") for step in steps):
        costs += unlogged.warnings(node, primary)
    show = run.report if run.is_preview() else run.echo
    show("\n".join(["", *lines, *costs, ""]))
    if not run.is_preview() and any(step.services or step.reboots for step in steps):
        confirm("Services will restart")
