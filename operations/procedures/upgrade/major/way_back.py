"""The replica that keeps the old version: return to it, or give it up."""

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.etcd import EtcdValue
from pgha.facts.patroni import PatroniConfig
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.upgrade.major import COMMITTED, UNIT, WORK, MajorPlan, at_version
from pgha.model.tasks import command
from pgha.operations import Commands, operation, run
from pgha.operations.etcd import auth
from pgha.operations.patroni import wal_directory
from pgha.operations.patroni.dynamic_config import patronictl
from pgha.operations.patroni.members import stop_command
from pgha.operations.procedures.restore.members import KEYS
from pgha.operations.procedures.upgrade.major import scripts
from pgha.operations.procedures.upgrade.major.members import progress_of
from pgha.operations.util.reading import read
from pgha.operations.util.wait import retry


def discarded_data(node: Node, plan: MajorPlan) -> str:
    """Return where a member keeps its upgraded data after an undo."""
    stamp = "".join(filter(str.isdigit, plan.began))
    return f"{node.cluster.postgresql.data_dir}.discarded-{plan.new}-{stamp}"


@operation("Note the undo")
def note_undo() -> Commands:
    """Keep other commands from continuing the upgrade, in case this run is interrupted."""
    yield StringCommand(f"touch {WORK}/undo && sync {WORK}")


def absent(node: Node) -> list[str]:
    """Return the members that this run excludes."""
    return [m.name for m in node.cluster.postgres_members if m.name not in run.active_hosts()]


@operation("Keep the plan for the excluded members")
def keep_plan() -> Commands:
    """Allow deploys again. With the plan, another undo re-creates a member that returns."""
    yield StringCommand(f"echo failed >{WORK}/state && rm -f {WORK}/undo && sync -f {WORK}")


@operation("Stop PostgreSQL {plan.new}")
def discard(node: Node, plan: MajorPlan) -> Commands:
    """Stop an upgraded member, and move its data aside. Nothing is deleted."""
    if progress_of(node.name, node).plan:
        yield StringCommand(f"systemctl disable --now {UNIT} 2>/dev/null || true")
    progress = progress_of(node.name, node)
    # After the commit, the new server may have changed the files that the old data links to.
    is_used = node.name == plan.primary and progress.state == "committed"
    # A member whose Patroni runs has already been re-created.
    is_used = is_used and not progress.has_patroni
    if progress.version != plan.new and not (is_used and progress.version):
        host.noop(f"this member has no data of PostgreSQL {plan.new}")
        return
    data = QuoteString(node.cluster.postgresql.data_dir)
    yield StringCommand(
        AS_OWNER, stop_command(at_version(node, plan.new)),
        "&& as_owner mv -T", data, QuoteString(discarded_data(node, plan)),
    )  # fmt: skip


@operation("Start the old primary")
def cancel(node: Node, plan: MajorPlan) -> Commands:
    """Take back an upgrade that has stopped before its commit."""
    progress = progress_of(node.name, node)
    if progress.plan != plan or progress.state in ("", "failed", *COMMITTED):
        host.noop("there is no interrupted upgrade here")
        return
    yield StringCommand(scripts.SCRIPT, "cancel")


@operation("Let Patroni accept the old data")
def reset_dcs(node: Node, plan: MajorPlan) -> Commands:
    """Put the old system identifier back, and remove the keys that describe the upgraded members.

    The identifier comes first: from then on, no upgraded member can run, wherever it is.
    """
    cluster, scope = node.cluster, node.cluster.key_prefix
    system = read(EtcdValue, fresh=True, endpoints=cluster.etcd_endpoints, key=f"{scope}initialize")
    if state.is_executing and not system:
        raise ClusterError(
            "etcd does not answer", f"Run {command('check')} to see why, then run this again."
        )
    keeper = progress_of(plan.keeper or plan.primary, node)
    if system == plan.system and (keeper.has_patroni or keeper.state not in COMMITTED):
        host.noop("etcd describes the old data")
        return
    etcdctl = StringCommand(auth.etcdctl(cluster), '"$@"')
    yield StringCommand(
        "etcd() {", retry(etcdctl, tries=10), f"; }}; etcd put {scope}initialize {plan.system}",
        f'&& for key in {" ".join(KEYS)}; do etcd del {scope}"$key" || exit 1; done',
    )  # fmt: skip


@operation("Resume Patroni")
def resume(node: Node) -> Commands:
    """End the pause of an upgrade whose primary is lost. It cannot commit after that."""
    configuration = read(PatroniConfig, fresh=True, url=node.cluster.rest_url(node.host))
    if not (configuration and configuration.get("pause")):
        host.noop("Patroni is not paused")
        return
    yield patronictl(node.platform, "resume")


@operation("Delete the data of PostgreSQL {plan.old}")
def delete_old_data(node: Node, plan: MajorPlan) -> Commands:
    """Delete the way back. A rename comes first, so that no undo can start with half of it."""
    if progress_of(node.name, node).version != plan.old:
        host.noop("it is deleted")
        return
    data, old = node.cluster.postgresql.data_dir, scripts.old_data(node.cluster)
    yield StringCommand(
        f"{AS_OWNER}as_owner mv -T", QuoteString(data), QuoteString(old),
        *wal_directory.and_remove(node.cluster, old), "&& as_owner rm -rf", QuoteString(old),
    )  # fmt: skip
