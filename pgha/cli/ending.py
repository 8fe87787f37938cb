"""The last lines of every command.

A failure ends with its cause, a hint, the state of the cluster, and the name of the log. Together,
they have at most ten lines.
"""

import time
import traceback

import click
import gevent
from pyinfra import inventory, logger, state
from pyinfra.api.exceptions import ConnectError

from pgha.cli import log
from pgha.facts.patroni import PatroniStatus
from pgha.facts.unfinished import OpenImports, Unfinished
from pgha.model.errors import ClusterError
from pgha.model.procedures import states
from pgha.model.procedures.states import Condition, Work
from pgha.model.safety import PatroniMember, leader
from pgha.model.text import count, duration, listed
from pgha.operations import preflight, run
from pgha.operations.internals import runs, transport
from pgha.operations.util import connection, failures, manual, screen, ssh_prompts
from pgha.operations.util.failures import AGAIN
from pgha.operations.util.reading import read, read_if_up

ANSWER_SECONDS = 10
MOST_DETAILS = 6  # of the ten lines

_began = time.monotonic()


def succeed() -> None:
    """Print the last line of a task, unless its output is what the user has asked for."""
    if run.command_line and not (run.task().answers or run.is_preview()):
        click.echo(f"Done in {duration(time.monotonic() - _began)}.", err=True)


def fail(text: str) -> None:
    """Print what `describe` has returned."""
    if terminal := screen.current():
        terminal.close()
    click.secho(manual.with_commands(text), fg="red", err=True)
    if name := log.finish(text):
        click.echo(f"The complete log: {name}", err=True)


def describe(error: ClusterError | None) -> str:
    """Return the error that has ended this run. Unless it is a refusal, look at the hosts again.

    + error: None if the run has reached its end, but without some of its hosts or work
    """
    terminal = screen.current()
    if not terminal:
        return f"Error: {error or ''}"
    cause = failures.explained(error)
    is_refusal = cause is error and not (terminal.has_begun or state.failed_hosts)
    if not is_refusal and run.task().uses:
        try:
            return _with_state(cause)
        except Exception:  # whatever the hosts answer now, it must not hide the first error
            logger.info(traceback.format_exc())
    return f"Error: {cause or ''}"


def _with_state(cause: ClusterError | None) -> str:
    runs.stop_hosts()
    ssh_prompts.has_failed.set()
    known = {*connection.down()} if cause else set()
    cause = cause or ClusterError(f"{count(len(connection.down()), 'host')} did not answer", AGAIN)
    members, conditions = _look()
    lost = [name for name in connection.down() if name not in known]

    details = failures.without_progress(cause.details)
    report = []
    if len(details) > failures.MOST_LINES:  # such as that of pg_upgrade
        report = [f"    {line}" for line in details]
        details = failures.main_lines(details)
    details += [f"{name} does not answer: {connection.down()[name]}" for name in lost]
    details += failures.of_requests()
    details += _member_errors(members, cause)

    gone = [name for name in lost if ssh_prompts.UNKNOWN not in connection.down()[name]]
    hint = _advice(cause.hint or AGAIN, gone, conditions)
    error = ClusterError(cause.problem, hint, details[:MOST_DETAILS])
    return "\n".join([*report, f"Error: {error}", _state(members, conditions)])


def _look() -> tuple[list[PatroniMember], list[Condition]]:
    """Return the members and the unfinished work. Hosts that do not answer now count as down."""
    cluster, nodes = run.cluster(), preflight.survey().nodes
    # A task without a script has no limit, but must not connect to hosts outside the cluster.
    ours = {*(each.name for each in cluster.hosts), *nodes, *run.other_hosts()}
    names = [each.name for each in inventory if each.name in ours and state.is_host_in_limit(each)]
    reads = {name: gevent.spawn(_work, name) for name in names if name not in connection.down()}
    work = {name: found for name, each in reads.items() if (found := each.get())}
    conditions, members = states.of_hosts(work), None
    # A host that was never deployed has no CA, so it could not query the others.
    sources = sorted(work.keys() & cluster.rest_urls, key=lambda name: (not work[name].cas, name))
    for source in sources[:1]:
        with gevent.Timeout(2 * ANSWER_SECONDS, False):
            arguments = {"urls": cluster.rest_urls, "_sudo": False, "_ignore_errors": True}
            members = read_if_up(PatroniStatus, source, True, **arguments)
            if source in nodes:
                arguments = {"cluster": cluster.general.name, "port": cluster.postgresql.port}
                imports = read_if_up(OpenImports, source, True, _ignore_errors=True, **arguments)
                conditions += states.of_imports(imports or {})
    return members or [], conditions


def _work(name: str) -> Work | None:
    """Log in to a host again, and return what procedures have left there."""
    host, node = inventory.get_host(name), preflight.survey().nodes.get(name)
    transport.forget(host)
    try:
        with gevent.Timeout(ANSWER_SECONDS, ConnectError(f"no answer in {ANSWER_SECONDS} s")):
            host.connect(show_errors=False, raise_exceptions=True)
            if not node:  # without the entrance, sudo may lack its password
                return Work()
            data_dir = node.cluster.postgresql.data_dir
            work = read(Unfinished, name, fresh=True, data_dir=data_dir, _ignore_errors=True)
            return work or Work()
    except ConnectError as error:
        connection.give_up(host, str(error))
        return None


def _member_errors(members: list[PatroniMember], error: ClusterError) -> list[str]:
    """Return what the members that do not work have logged, unless an error says it already.

    If the error has no output of a program, the members on which it happened may know more, too.
    """
    readable = preflight.survey().nodes.keys() - connection.down()
    lines = []
    with gevent.Timeout(ANSWER_SECONDS, False):
        for member in members:
            may_know_more = member.name in error.hosts and not error.details
            if member.name in readable and (may_know_more or not member.is_healthy):
                lines += failures.logged_by(member.name, "patroni", [error.problem, *error.details])
    return lines


def _advice(hint: str, lost: list[str], conditions: list[Condition]) -> str:
    """Return a hint with what a lost host, or this task's unfinished work, needs."""
    if lost:
        then = "Then run the same command again." if hint == AGAIN else hint
        hint = f"Bring {listed(lost)} back, or see docs/hosts.md to replace a host. {then}"
    return " ".join([hint, *(each.hint for each in conditions if each.state & run.task().finishes)])


def _state(members: list[PatroniMember], conditions: list[Condition]) -> str:
    hosts = {member.name: member.state for member in members}
    notes = [condition.problem for condition in conditions]
    if primary := leader(members):
        # The leader of a site that follows only replays.
        hosts[primary.name] = "leader" if primary.replayed else "primary"
    elif members:
        notes.insert(0, "Patroni reports no primary")
    if any(member.is_paused for member in members):
        notes.append("Patroni is paused")
    hosts |= dict.fromkeys(connection.down(), "down")
    summary = ", ".join(f"{name} {word}" for name, word in hosts.items())
    return "; ".join([f"State: {summary or 'this run has read no database host'}", *notes])
