"""Connections to the hosts: their settings, those that failed, and those lost during a wait."""

import os
from collections.abc import Callable, Collection
from getpass import getpass
from typing import Any, TypeVar

from gevent import Timeout
from pyinfra import host, inventory, state
from pyinfra.api import Host

from pgha import facts
from pgha.model import tasks
from pgha.model.errors import ClusterError
from pgha.operations.internals import PYINFRA_VERSIONS, patches, steps, transport
from pgha.operations.util import arguments, masking, screen, ssh_master
from pgha.operations.util.run_state import per_run

T = TypeVar("T")
# The slowest reads, such as a list of backups in an object store, take a few seconds.
ANSWER_SECONDS = 60
SUDO_PASSWORD = "PGHA_SUDO_PASSWORD"  # noqa: S105

_withheld: dict[str, str] = {}  # from the environment of other programs
_after_reconnect: list[Callable[[], bool]] = []
down = per_run(dict[str, str])
"""By name, why a host did not answer. This run does not wait for it again."""
hanging = per_run(dict[str, str])
"""The same for those of them that accept a login, but on which commands may never return."""
HANGING_HINT = 'See "A member hangs" in docs/failover.md.'


def configure(config: Any) -> None:
    if SUDO_PASSWORD in os.environ:  # with `SendEnv PG*`, the ssh of rsync would send it to a host
        _withheld[SUDO_PASSWORD] = os.environ.pop(SUDO_PASSWORD)
    config.REQUIRE_PYINFRA_VERSION = PYINFRA_VERSIONS
    if not tasks.own_script:  # its configuration is for its own steps
        config.SUDO, config.SHELL = True, facts.SHELL
        # Stop at the first failure: continuing with the other members could lose the quorum.
        config.FAIL_PERCENT = 0
    arguments.enforce()
    patches.hide_tracebacks()
    patches.report_closed_connections()
    patches.remember_argument_types()
    patches.remember_connectors()
    patches.skip_source_of_callers()
    patches.log_in_with_ssh(ssh_master.connect)
    patches.after_inventory(_protect_sudo_passwords)
    masking.hide_logins()


def _protect_sudo_passwords() -> None:
    for each in inventory:
        patches.send_sudo_password(each)


def give_up(other: Host, reason: str) -> None:
    reason = transport.reason(reason)
    down()[other.name] = reason
    facts.DOWN.add(other.name)
    patches.never_connect(other, reason)


def leave_hanging(other: Host, cause: str) -> None:
    hanging()[other.name] = cause
    other.disconnect()
    give_up(other, cause)


def given_sudo_password(name: str) -> str:
    """Return the password for sudo on a host: its own, or that of all hosts, or ""."""
    own = inventory.get_host(name).data.get("_sudo_password")
    return str(own or state.config.SUDO_PASSWORD or _withheld.get(SUDO_PASSWORD, ""))


def sudo_password(name: str) -> str:
    """Return the password that sudo on a host needs. A user at a terminal is asked for it once."""
    if not given_sudo_password(name) and (os.isatty(0) or os.isatty(2)):
        screen.clear()
        _withheld[SUDO_PASSWORD] = getpass("sudo password: ")
    if not given_sudo_password(name):
        option = "" if tasks.has_own_commands else " add --same-sudo-password,"
        raise ClusterError(
            f"{name}: no sudo without a password",
            f"Run this at a terminal,{option} or set {SUDO_PASSWORD}. Or allow it (NOPASSWD).",
        )
    if state.config.SUDO_PASSWORD:
        _withheld[SUDO_PASSWORD] = state.config.SUDO_PASSWORD
    return given_sudo_password(name)


def child_environment() -> dict[str, str]:
    """Return the environment for a run that this one starts, so the user types a password once."""
    return os.environ | _withheld


def unlock_sudo(names: Collection[str]) -> None:
    """Use the passwords for sudo on some hosts; raises ClusterError if this one refuses its own."""
    sudo_password(host.name)
    for name in names:
        patches.send_sudo_password(inventory.get_host(name), given_sudo_password(name))
    if not host.run_shell_command("true", _sudo=True)[0]:
        raise ClusterError(
            f"sudo on {host.name} did not accept the password",
            "Log in there with ssh, and try `sudo true`. A host with another password than the"
            " others needs _sudo_password in its data.",
            hosts=[host.name],
        )


def on_reconnect(action: Callable[[], bool]) -> None:
    """Call a function on each host whose lost connection was replaced.

    If it returns False, the new connection is closed unused, and the next read tries another.
    """
    _after_reconnect.append(action)


def read(function: Callable[[], T], default: T) -> T:
    """Return what a function reads from this host; connect again and return `default` if it cannot.

    A failed fact inside of the function does not end the run, but returns the fact's default.
    """
    was_lost = not _is_connected()
    if was_lost:
        transport.forget(host)
        host.connect("the connection was lost", show_errors=False)
        if not host.connected:
            return default
    with steps.ignoring_errors(host), Timeout(ANSWER_SECONDS, False):
        if not was_lost or all(action() for action in _after_reconnect):
            return function()
    if current := transport.of(host):  # no answer, or an action has failed
        current.close()
    return default


def _is_connected() -> bool:
    current = transport.of(host)
    return bool(host.connected and (current is None or current.is_active()))
