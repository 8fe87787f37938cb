"""Everything that reaches into pyinfra's internals. tests/operations/test_patches.py tests each."""

import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from types import ModuleType
from typing import Any

from gevent.hub import Hub
from pyinfra import inventory, state
from pyinfra.api import Host
from pyinfra.api.exceptions import ConnectError, PyinfraError
from pyinfra.api.state import StateHostMeta, StateHostResults
from pyinfra.connectors.ssh import SSHConnector
from pyinfra.context import ctx_state


def after_inventory(action: Callable[[], object]) -> None:
    """Call a function as soon as pyinfra has the inventory, before it connects."""
    complete = state.init

    def init(*arguments: Any, **options: Any) -> None:
        complete(*arguments, **options)
        action()

    vars(ctx_state.get())["init"] = init


def hide_tracebacks() -> None:
    """pyinfra prints a refusal in one line. gevent would print a traceback for every host first."""
    Hub.NOT_ERROR = (*Hub.NOT_ERROR, PyinfraError)


def register(scripts: Iterable[Path]) -> None:
    """Give scripts a module. Python would search all modules for the callers of each operation."""
    for path in scripts:
        sys.modules[path.name] = ModuleType(path.name)
        sys.modules[path.name].__file__ = str(path)


def add_host(name: str, address: str) -> None:
    """Add a host that the inventory lacks, with the login of the first host."""
    model = next(iter(inventory))
    inventory.host_data[name] = model.data.dict() | {"address": address, "ssh_hostname": address}
    added = inventory.hosts[name] = Host(name, model.inventory, [], SSHConnector)
    # What pyinfra has done for the other hosts.
    state.ops[added], state.meta[added] = {}, StateHostMeta()
    state.results[added] = StateHostResults()
    added.init(model.state)


def never_connect(host: Host, reason: str = "") -> None:
    """Let each attempt to connect fail at once for a reason; without one, let it succeed."""

    def connect() -> None:
        if reason:
            raise ConnectError(reason)

    vars(host.connector)["connect"] = connect


def use_sudo_password(password: str) -> None:
    for host in inventory:
        host.connector_data["prompted_sudo_password"] = password
