"""Apply changed files to a systemd service: reload it if possible, restart it if necessary."""

from collections.abc import Sequence

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.operations import Commands
from pgha.operations.util import files
from pgha.operations.util.files import Directory, File

# A second after the start. On failure, it prints what the service has logged.
STILL_RUNS = (
    "sleep 1 && {{ systemctl -q is-active {0}"
    " || {{ journalctl -q -o cat -n 5 -u {0} >&2; exit 1; }}; }}"
)


def apply(
    unit: str,
    desired: Sequence[File | Directory],
    restart_for: Sequence[str],
    reload_for: Sequence[str] = (),
    reload: str = "",
    is_simple: bool = False,
    then: str = "",
) -> Commands:
    """Write the files that differ, then reload a running service or start a stopped one.

    A service that has started before its files last changed does not use them yet.

    + restart_for: the files that need a restart, because a reload would not apply their change
    + reload_for: the files that may have changed without a reload
    + reload: the command to reload with, instead of `systemctl reload`
    + is_simple: the unit has Type=simple, so `systemctl restart` does not notice a failed start
    + then: a command for when the service runs with the new files
    """
    current = files.read(desired, [unit], also=reload_for)
    changed = files.differing(desired, current)
    is_changed = any(item.path in restart_for for item in changed)
    needs_restart = is_changed or files.is_stale(current, unit, restart_for)
    needs_reload = bool(changed) or files.is_stale(current, unit, reload_for)
    is_active = files.is_active(current, unit)
    if is_active and not files.is_running(current, unit):
        yield StringCommand(f"systemctl enable {unit}")
    if is_active and not (needs_restart or needs_reload):
        host.noop("already running with this configuration")
        return
    if is_active and not needs_restart:
        action = reload or f"systemctl reload {unit}"
    else:
        action = f"systemctl enable {unit} && systemctl restart {unit}"
        action += f" && {STILL_RUNS.format(unit)}" if is_simple else ""
    action += f" && {then}" if then else ""
    yield from files.write_and_run(changed, f"systemctl daemon-reload && {action}")
