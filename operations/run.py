"""This run: the cluster that the inventory describes, the hosts and phases that take part.

A description that cannot work is refused before any host is touched.
"""

import difflib
import sys
from collections.abc import Callable, Iterable, Sequence
from fnmatch import fnmatch
from functools import cache
from pathlib import Path
from typing import Any, NoReturn

import click
import gevent
from pyinfra import host, inventory, state
from pyinfra.api import Inventory

from pgha import PROJECT
from pgha.model import tasks as table
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS, Host
from pgha.model.inventory import project_folder, user_files
from pgha.model.inventory.names import check_data_names
from pgha.model.inventory.validation import read_options
from pgha.model.settings import TEXT_NAMES
from pgha.model.settings.options import Options
from pgha.model.tasks import ANY, TASKS, Task, command, of_script
from pgha.operations import operation
from pgha.operations.internals import runs
from pgha.operations.util import inventories, manual, other_site
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import clear, current, terminal

DEPLOY = str(PROJECT / "deploy.py")
SCRIPTS = (Path(DEPLOY), PROJECT / "verify.py", *PROJECT.glob("day2/*.py"))
INTERRUPTED = 130  # the exit status after Ctrl-C
OPTIONS = {*Options.model_fields}

# The phases in their order, and the groups whose hosts take part in each.
PHASES = {
    "packages": GROUPS,
    "system": GROUPS,
    "firewall": GROUPS,
    "ssh_trust": ("postgres", "pgbackrest"),
    "certificates": GROUPS,
    "etcd": ("etcd",),
    "patroni": ("postgres",),
    "pgbackrest": ("postgres", "pgbackrest"),
    "haproxy": ("haproxy",),
    "monitoring": GROUPS,
}

command_line: dict[str, Any] = {}
"""pyinfra's options. config.py stores them, since click gives them to the main greenlet only."""

unfit_hosts: dict[str, ClusterError] = {}
"""By host name, why a health check leaves out a host that answers, and what to do."""


absent: set[str] = set()
"""The members whose Patroni does not answer, and without which the user wants to continue."""

other_hosts = per_run(set[str])
"""The hosts of this run that are not in the cluster. Only the user's own steps work on them."""

_reports: list[str | Callable[[], str]] = []
_exit_status: list[int] = []


def start(options: dict[str, Any]) -> None:
    """Take over pyinfra's options.

    Raises DeployError for an inventory that Python cannot read, for unknown names in `--data`, and
    for options with which hosts would not wait for each other.
    """
    command_line.update(options)
    with report_errors():
        user_files.check_files(inventory_file())
        if not table.own_script:  # otherwise, the inventory may need the rest of config.py
            user_files.check_hosts(inventory_file())
        for each in tasks():
            check_data_names(each, _data(), has_own_steps=bool(table.own_script))
        for option in ("serial", "no_wait"):
            if options.get(option) and (task().locks or task().runs_in != ANY):
                raise ClusterError(
                    f"cannot run with --{option.replace('_', '-')}: the hosts wait for each other",
                    "Leave this option out.",
                )


def has_started() -> bool:
    """Return whether a config.py or the command `pgha` has called `start`."""
    return "operations" in command_line or "task" in command_line


def _data() -> dict[str, str]:
    return dict(item.partition("=")[::2] for item in command_line.get("data", ()))


def keep_text() -> None:
    """Undo pyinfra's guess of a type for text in `--data`: it reads 2024_01 as the number 202401.

    A setting keeps what only JSON can say: null, and text in quotes.
    """
    values = inventory.get_override_data()
    for name, text in _data().items():
        is_json = name not in Options.model_fields and isinstance(values[name], str | None)
        if name in TEXT_NAMES and not is_json:
            values[name] = text


def is_given(name: str, value: str) -> bool:
    """Return whether the command line has this value, and not only the settings."""
    return _data().get(name) == value


def tasks() -> list[Task]:
    """Return the tasks that the command line names."""
    if "task" in command_line:
        return [TASKS[command_line["task"]]]
    paths = [Path(name).resolve() for name in command_line.get("operations", ())]
    scripts = [str(path.relative_to(PROJECT)) for path in paths if path in SCRIPTS]
    if table.own_script and "day2/drift.py" not in scripts:
        scripts.insert(0, "deploy.py")
    return [of_script(script, _data()) for script in scripts]


def deploy_script() -> str:
    """Return the script of a deploy: the user's own if it calls pgha, or else ours."""
    return table.own_script or DEPLOY


def task() -> Task:
    """Return the task of this run. A script of the user's own counts as a deploy."""
    return max(tasks(), key=lambda each: each.locks, default=TASKS["deploy"])


def needs() -> set[str]:
    """Return the groups whose hosts must all answer."""
    phases = [name.strip() for name in _data().get("phases", "").split(",")]
    return {group for name in phases for group in PHASES.get(name, GROUPS)} & {*task().needs}


def is_preview() -> bool:
    """Return whether this run only shows what a deploy would change."""
    return bool(command_line.get("dry")) or task().name == "drift"


def echo(text: str) -> None:
    """Print on stdout. With --json, stdout contains only pyinfra's own document."""
    clear()
    click.echo(manual.with_commands(text), err=bool(command_line.get("json_output")))


def report(text: str) -> None:
    """Print a result at the end of this run, below pyinfra's table of all operations."""
    _reports.append(text)


def report_at_end(text_of: Callable[[], str]) -> None:
    """Like `report`, for a result that includes the user's own steps after the deploy."""
    _reports.append(text_of)


def has_completed() -> bool:
    """Return whether pyinfra, which is ending, has met no error and no Ctrl-C."""
    end = sys.exception()
    return isinstance(end, SystemExit) and end.code != INTERRUPTED


def exit_with(status: int) -> None:
    """End pyinfra with this exit status if nothing fails."""
    _exit_status.append(status)


def print_reports() -> None:
    """Print what `report` has collected."""
    while _reports:
        report = _reports.pop(0)
        if text := report if isinstance(report, str) else report():
            echo(text)


# --- the cluster ------------------------------------------------------------------------------


@cache
@report_errors()
def cluster() -> Cluster:
    """Return the cluster that inventory and settings describe; it is the same for every host."""
    require_hosts()
    own = inventories.cluster_of(inventory)
    # The folder of a lost site may be lost, too.
    is_alone = task().name == "site promote"
    return own if is_alone else other_site.linked(own, inventory_directory())


def inventory_file() -> Path:
    """Return the inventory. For one that is no file, such as a function, the name has no suffix."""
    path = Path(str(command_line.get("inventory", "")))
    return path if path.suffix == ".py" else Path("inventory")


def inventory_directory() -> Path:
    """Return the directory of the inventory file; the secrets file lies there by default."""
    return inventory_file().parent


def is_in_project() -> bool:
    """Return whether pyinfra could deploy here. Unlike `pgha`, it needs a config.py for that."""
    is_checkout = project_folder.is_checkout(Path(state.cwd or ""))
    return not table.has_own_commands or is_checkout or project_folder.configures_pgha()


def settings_folders() -> list[Path]:
    """Return where pyinfra has looked for the data of groups."""
    if not Path(command_line["inventory"]).exists():
        return []
    folders = [Path(state.cwd or ""), inventory_directory().resolve()]
    more = map(Path, command_line.get("group_data", ()))
    return [*dict.fromkeys([*(each / "group_data" for each in folders), *more])]


@report_errors()
def options() -> Options:
    """Return the options that `--data` or one of our scripts gives to this run."""
    values = dict(inventory.get_override_data())
    if not table.own_script or len(tasks()) > 1:
        values = host.get_deploy_data() | values  # of `local.include` in one of our scripts
    usable = {name for each in tasks() for name in each.options.split()}
    names = usable if table.own_script else OPTIONS
    return read_options({name: values.get(name) for name in names})


# --- the hosts --------------------------------------------------------------------------------


def active_hosts() -> list[str]:
    """Return the names of the cluster's hosts in this run that still answer."""
    return [each.name for each in inventory.get_active_hosts() if each.name not in other_hosts()]


def first_of(members: Iterable[Host] | Inventory) -> bool:
    """Return whether this host is the first of `members` that takes part in this run."""
    active = active_hosts()
    return host.name == next((member.name for member in members if member.name in active), None)


def includes_host(member: Host) -> bool:
    """Return whether `--limit` and `--exclude` leave a host in this run, be it up or down."""
    return bool(state.is_host_in_limit(inventory.get_host(member.name)))


def is_member(node: Node) -> bool:
    """Return whether a host is a database host, and this run expects its Patroni to work."""
    return node.is_postgres and node.name not in absent


def drop_host(name: str, error: ClusterError) -> None:
    """Continue without a host, and report the reason in the check of the hosts."""
    unfit_hosts[name] = error
    state.fail_hosts({inventory.get_host(name)})


def finish() -> None:
    """Print the results, and set the exit status, when pyinfra has ended."""
    require_hosts()
    if screen := current():
        screen.close()
    print_reports()
    if _exit_status:
        sys.exit(_exit_status[0])


def interrupt(*_: object) -> None:
    """End this run after Ctrl-C."""
    click.echo(
        f"interrupted\n    HINT: Look at `{command('status')}`. If the work is not complete, run"
        " the same command again.",
        file=terminal(),
    )
    if gevent.getcurrent() is gevent.get_hub():
        # An exception would lose the event that gevent is delivering, such as the end of a process.
        gevent.spawn(sys.exit, INTERRUPTED)
    else:
        sys.exit(INTERRUPTED)


def require_hosts() -> None:
    """Refuse a run without hosts: pyinfra would do nothing and exit with status 0."""
    if not runs.has_inventory():
        return  # pyinfra could not load the inventory and prints the reason
    groups = {group for member in inventory for group in member.groups}
    names = [member.name for member in inventory]
    for option in ("limit", "exclude"):
        for pattern in command_line.get(option) or ():
            if pattern not in groups and not any(fnmatch(name, pattern) for name in names):
                known = [*names, *(group for group in GROUPS if group in groups)]
                refuse_at_end(
                    f"--{option} {pattern} matches no host and no group",
                    f"Hosts and groups are {', '.join(dict.fromkeys(known))}.",
                )
    if any(state.is_host_in_limit(member) for member in inventory):
        return
    if names:
        refuse_at_end(
            "no host takes part in this run", "--exclude removes every host. Leave it out."
        )
    path = command_line.get("inventory")
    problem = f"{path} names no hosts" if Path(str(path)).exists() else f"{path} does not exist"
    refuse_at_end(problem, "Give the path of your inventory, such as inventory.py.")


def refuse_at_end(problem: str, hint: str) -> NoReturn:
    """Raise the error that click expects. pyinfra, which would report its own, may have ended."""
    error = ClusterError(problem, hint)
    raise click.ClickException(str(error)) from error


# --- phases -----------------------------------------------------------------------------------


def begin_phase(name: str) -> bool:
    """Wait for all hosts before a phase, and say whether this run includes it."""
    if not includes_phase(name):
        return False
    barrier(name)
    return True


@operation("== {heading} ==")
def barrier(heading: str) -> None:
    """Wait for all hosts of this run.

    pyinfra orders operations per host. Two hosts without a common operation run theirs in any
    order; this is that common operation.
    """
    host.noop(f"all hosts are ready: {heading}")


@report_errors()
def includes_phase(phase: str) -> bool:
    """Return whether this run includes a phase: all of them, or those of `--data phases=a,b`."""
    phases = options().phases
    if phases is None:
        return True
    selected = [name.strip() for name in phases.split(",")]
    _require_phases(selected)
    return phase in selected


def _require_phases(selected: Sequence[str]) -> None:
    """Refuse an unknown phase, and phases in which no host takes part (ClusterError)."""
    for name in selected:
        if name not in PHASES:
            similar = difflib.get_close_matches(name, PHASES, n=1)
            hint = f"Did you mean {similar[0]}?" if similar else f"Phases are {', '.join(PHASES)}."
            raise ClusterError(f"there is no phase {name!r}", hint)
    groups = {group for name in selected for group in PHASES[name]}
    if not any(groups & set(member.groups) for member in inventory.get_active_hosts()):
        raise ClusterError(
            f"no host of this run takes part in {', '.join(selected)}",
            f"Include a host of {', '.join(sorted(groups))}, or leave --limit out.",
        )
