"""pyinfra's global arguments for pgha's own commands.

Those in a project's config.py, data or call are for its own steps. pgha takes only sudo's password,
the folder for temporary files, and the proxies in the environment.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from copy import copy
from typing import Any

from pyinfra import state
from pyinfra.api import Host
from pyinfra.context import ctx_config

from pgha import facts
from pgha.operations.internals import steps
from pgha.operations.util.run_state import per_run

AS_ROOT: dict[str, Any] = {
    "_sudo": True,
    "_sudo_user": "",
    "_use_sudo_login": False,
    "_preserve_sudo_env": False,
    "_su_user": "",
    "_doas": False,
    "_dzdo": False,
    "_shell_executable": facts.SHELL,
    "_chdir": "",
    "_get_pty": False,
    "_success_exit_codes": [0],
}
# All hosts run each operation together and once, and stop if it fails.
IN_STEP: dict[str, Any] = {
    "_if": [],
    "_ignore_errors": False,
    "_continue_on_error": False,
    "_retries": 0,
    "_serial": False,
    "_run_once": False,
    "_parallel": 0,
}
# pyinfra refuses None in place of a value that the host's data has.
INSTEAD_OF_NONE = {"_timeout": 7 * 86400, "_stdin": ""}


_runs = per_run(list[bool])


def enforce() -> None:
    """Use these arguments in this run. Without that, pyinfra's configuration applies."""
    _runs().append(True)


@contextmanager
def of_pgha(host: Host) -> Iterator[dict[str, Any]]:
    """Yield the arguments of an operation or a read, which has to be called inside this block."""
    if not _runs():
        yield {}
        return
    before = ctx_config.get()
    config = before or state.config
    own = steps.arguments_in_force(host)
    variables = {name: os.environ[name] for name in config.INHERIT_ENV if name in os.environ}
    variables |= config.ENV | (own.get("_env") or host.data.get("_env") or {})
    proxies = {name: value for name, value in variables.items() if name.lower().endswith("_proxy")}
    unset = {key: value if host.data.get(key) else None for key, value in INSTEAD_OF_NONE.items()}
    if variables:  # pyinfra would add those of the configuration to any `_env`
        plain = copy(config)
        plain.ENV = {}
        plain.INHERIT_ENV = ()
        ctx_config.set(plain)
    try:
        yield AS_ROOT | IN_STEP | unset | {"_env": proxies}
    finally:
        ctx_config.set(before)
