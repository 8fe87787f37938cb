"""The hosts of a run: those that its task uses, without those that are down."""

import os
import time
from typing import NoReturn

import gevent
from gevent.pool import Pool
from pyinfra import inventory, state
from pyinfra.api import Host as Connection
from pyinfra.api.exceptions import ConnectError
from pyinfra.context import ctx_host

from pgha.facts.host import HostIdentity
from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.model.inventory import examples
from pgha.model.secrets import store
from pgha.model.tasks import command
from pgha.model.text import listed
from pgha.operations import run
from pgha.operations.internals import patches, runs
from pgha.operations.secrets import secrets_source
from pgha.operations.util import connection, hanging, inventories, ssh, ssh_prompts
from pgha.operations.util.errors import report_errors
from pgha.operations.util.reading import read
from pgha.operations.util.screen import tell

# The status waits for a host until it has taken this much longer than the others.
LATE_SECONDS = 1.5
ANSWER_SECONDS = 30


@report_errors()
def choose() -> None:
    """Connect, and limit the run to the hosts that answer; or refuse it (ClusterError)."""
    task = run.task()
    run.require_hosts()
    selected = inventories.members_first(filter(state.is_host_in_limit, inventory))
    if not task.uses:  # pyinfra runs a script only for a host
        patches.never_connect(selected[0])
        runs.limit_to(selected[:1])
        return
    known = {each.name: each for each in run.cluster().hosts}
    # A removal has chosen its hosts already, among them those that the cluster no longer has.
    members = [each for each in selected if each.name in known or task.name == "remove"]
    others = [each for each in selected if each not in members and tasks.own_script]
    run.other_hosts().update(each.name for each in others)
    useful = {each.name for group in task.uses for each in run.cluster().group(group)}
    used = [each for each in members if each.name not in known or each.name in useful]
    _refuse_examples()
    _connect([*used, *others], is_hasty=task.name == "status")
    _leave_hanging(used)
    down = connection.down()
    if not any(each.connected for each in used or others):
        _refuse_without_hosts()
    for each in used:
        if each.name in known and not each.connected and known[each.name].groups & run.needs():
            problem = f"could not connect to it: {down[each.name]}"
            raise _missing(each.name, connection.hanging().get(each.name, problem))
    for name, cause in connection.hanging().items():
        run.unfit_hosts[name] = ClusterError(
            f"{name} cannot work: {cause}", connection.HANGING_HINT
        )
    # In a partial task, hosts that are down stay in the run, and pyinfra marks them as failed.
    # So it does with the other hosts, whose steps are then missing.
    staying = members if task.is_partial else [each for each in used if each.connected]
    runs.limit_to([*staying, *others])
    if task.name not in ("status", "check"):
        for name, reason in down.items():
            tell(f"{name} is down, so this continues without it: {reason}")


def _refuse_without_hosts() -> NoReturn:
    if hanging := connection.hanging():
        name, cause = next(iter(hanging.items()))
        raise ClusterError(f"{name} cannot work: {cause}", connection.HANGING_HINT)
    down = connection.down()
    problems = [f"could not connect to {name}: {reason}" for name, reason in down.items()]
    if problems:
        hint = ssh.hint(" ".join(problems), "Try ssh to it as the deploying user.")
        raise ClusterError(problems[0], hint, problems[1:])
    raise ClusterError(
        f"this run has no host of {listed(run.task().uses)}", "Leave out --limit and --exclude."
    )


def _refuse_examples() -> None:
    """Refuse an inventory that was not filled in. With secrets, the cluster may really be there."""
    members = [inventory.get_host(each.name) for each in run.cluster().hosts]
    with ctx_host.use(members[0]):
        secrets = secrets_source()
    exists = secrets.command or (os.access(secrets.path, os.F_OK) and not store.is_new(secrets))
    if not exists:
        logins = [each.data.get("ssh_hostname", each.name) for each in members]
        examples.refuse([*logins, *(each.address for each in run.cluster().hosts)], "the inventory")


def _connect(hosts: list[Connection], is_hasty: bool) -> None:
    def attempt(host: Connection) -> None:
        try:
            host.connect(show_errors=False, raise_exceptions=True)
        except ConnectError as error:
            connection.give_up(host, str(error))

    began = time.monotonic()
    pool = Pool(state.config.PARALLEL)  # pyinfra's own is full while it runs a script
    attempts = {pool.spawn(attempt, host): host for host in hosts}
    while waiting := [each for each in attempts if not each.dead]:
        is_late = is_hasty and 2 * sum(host.connected for host in hosts) >= len(hosts)
        seconds = max(LATE_SECONDS, time.monotonic() - began) if is_late else None
        if not gevent.wait(waiting, seconds, count=1) and not ssh_prompts.needs_user():
            gevent.killall(waiting)
            for each in waiting:
                connection.give_up(attempts[each], f"no answer in {time.monotonic() - began:.0f} s")
    for each in attempts:
        each.get()  # raises what is no problem of the host, such as an unreadable key


def _leave_hanging(hosts: list[Connection]) -> None:
    """Count the hosts that hang as down, and watch the others."""
    reads = {
        each.name: gevent.spawn(read, HostIdentity, each.name, _sudo=False, _ignore_errors=True)
        for each in hosts
        if each.connected
    }
    causes: dict[str, str] = {}
    for done in gevent.iwait([*reads.values()], ANSWER_SECONDS):
        causes |= done.value["hanging"] if done.value else {}
        if all(each.dead or name in causes for name, each in reads.items()):
            break
    late = [name for name, each in reads.items() if not each.dead]
    causes = dict.fromkeys(late, f"a command did not end within {ANSWER_SECONDS} s") | causes
    gevent.killall([*reads.values()])
    for each in hosts:
        if each.name in causes:
            connection.leave_hanging(each, causes[each.name])
        else:
            patches.around_commands(each, hanging.watched)


def require_needed() -> None:
    """Refuse (ClusterError) a run that leaves out a host that its task needs."""
    if run.task().may_exclude:
        return
    for each in run.cluster().hosts:
        if each.groups & run.needs() and each.name not in run.active_hosts():
            raise _missing(each.name, "it is not part of this run")


def _missing(name: str, problem: str) -> ClusterError:
    task = run.task()
    if name not in connection.down():
        hint = "Run again without --limit and --exclude."
    elif task.may_exclude:
        hint = f"Bring it back, or add --exclude {name} to continue without it."
    else:
        hint = "Bring it back. If it is lost, replace it: see docs/hosts.md."
    problem = f"`{command(task.name)}` needs {name}, but {problem}"
    return ClusterError(problem, ssh.hint(problem, hint))
