"""Use only the secrets that belong to the hosts, and give both the same ID."""

from contextlib import suppress
from uuid import uuid4

from pyinfra import host, state
from pyinfra.api import FunctionCommand
from pyinfra.api.exceptions import DeployError

from pgha.facts.secrets import DeployedSecrets
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import NEW, identity, store
from pgha.model.secrets.identity import HostSecrets
from pgha.model.tasks import NO_PRIMARY, RENEWAL
from pgha.model.tls import DIRECTORY
from pgha.operations import Commands, operation, run
from pgha.operations.preflight import changes
from pgha.operations.secrets import (
    load_secrets,
    require_private,
    save_id,
    secrets_are_new,
    secrets_source,
)
from pgha.operations.util import files
from pgha.operations.util.errors import report_errors
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import on_each, read_if_up
from pgha.operations.util.run_state import once
from pgha.operations.util.screen import tell


@report_errors()
def refuse(node: Node) -> None:
    """Raise ClusterError unless this run may use its secrets on these hosts."""
    task = run.task()
    if task.runs_in & NO_PRIMARY and task.locks and not task.writes_settings:
        return  # a failover must not depend on the ID
    secrets, source = load_secrets(), secrets_source().name
    try:
        identity.refuse_foreign(secrets, source, _hosts())
    except ClusterError as error:
        changes.require_cluster(node, error.hosts[0])  # another name says more than another ID
        raise
    if task.writes_settings and not run.options().bootstrap:
        identity.refuse_used(secrets, source, _hosts())
    if task.writes_settings and task is not RENEWAL:
        identity.refuse_shared(secrets, source, _hosts())
    # Only these runs give out the ID, or change the secrets. Repairs need not wait for that.
    if "rotate" in task.options.split() and run.includes_phase("patroni"):
        identity.refuse_borrowed(secrets, source, _hosts(), node.cluster.general.name)


@operation("Compare the ID of the secrets")
def compare(node: Node) -> None:
    """Like `refuse`, for a task that reads the hosts only when it executes."""
    if state.is_executing:
        refuse(node)
    host.noop("the secrets belong to this host")


@once
def _hosts() -> identity.Hosts:
    """Read the hosts of this run. Before a change, read the others too if these have no ID."""
    active = sorted(run.active_hosts())  # so that each run names the same host in a refusal
    hosts = _read(active)
    if run.task().writes_settings and not identity.id_on(hosts):
        hosts |= _read([each.name for each in run.cluster().hosts if each.name not in active])
    return hosts


def _read(names: list[str]) -> dict[str, HostSecrets]:
    results = on_each(names, lambda name: read_if_up(DeployedSecrets, name))
    hosts = {name: each for name, each in results.items() if isinstance(each, HostSecrets)}
    unread = [name for name in names if name not in hosts and name in run.active_hosts()]
    if unread and run.task().writes_settings and not run.task().is_partial:
        problem = f"could not read {identity.FILE} on {unread[0]}"
        raise ClusterError(problem, "Connect with ssh.", hosts=unread)
    return hosts


@once
def _id() -> str:
    return identity.id_of(load_secrets()) or identity.id_on(_hosts()) or str(uuid4())


@report_errors()
def deploy(node: Node) -> None:
    """Write the ID to all hosts of this run, and then to the secrets."""
    write_to_host()
    if not identity.id_of(load_secrets()) and run.first_of(node.cluster.hosts):
        require_private(secrets_source())
        write_to_secrets()


@operation("Write the ID of the secrets")
def write_to_host() -> Commands:
    """Write the ID to this host."""
    desired: list[File | Directory] = [Directory(DIRECTORY), File(identity.FILE, f"{_id()}\n")]
    yield from files.update(desired, "this host has it")


@operation("Add the ID to the secrets")
def write_to_secrets() -> Commands:
    """Write the ID to the secrets, or say what to add to them; `--dry` leaves them unchanged."""
    if secrets_source().is_writable:
        yield FunctionCommand(_write, (_id(),), {})
    elif state.is_executing:
        _ask_to_write(_id(), "there is no secrets_store_command")


def _write(new_id: str) -> None:
    try:
        save_id(new_id)
    except ClusterError as error:  # such as for a file that CI has mounted
        if secrets_are_new() or store.read(secrets_source()) != load_secrets():
            raise
        _ask_to_write(new_id, error.problem)


def _ask_to_write(new_id: str, reason: str) -> None:
    problem = f"could not change the ID in the secrets: {reason}"
    hint = f"Write `id: {new_id}` in them"
    # Any other new cluster would take these secrets, too.
    if load_secrets().id == NEW:
        raise ClusterError(problem, f"{hint}, and run this again.")
    tell(f"Warning: {problem}. {hint}.")


def release() -> None:
    """Let a new cluster take the secrets of this one, which is being destroyed."""
    # Secrets that cannot be read do not prevent that.
    with suppress(ClusterError, DeployError):
        if secrets_source().is_writable and not secrets_are_new():
            own = identity.id_of(load_secrets())
            if own and own == identity.id_on(_hosts()):
                remove_from_secrets()


@operation("Remove the ID from the secrets")
def remove_from_secrets() -> Commands:
    """Mark the secrets as new; `--dry` leaves them unchanged."""
    yield FunctionCommand(_write, (NEW,), {})
