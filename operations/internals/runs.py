"""pyinfra's state of a run: which hosts take part, and which have failed."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from pyinfra import inventory, state
from pyinfra.api import Config, Host, Inventory, State
from pyinfra.api.state import StateHostMeta, StateHostResults
from pyinfra.connectors.ssh import SSHConnector
from pyinfra.context import ctx_config, ctx_inventory, ctx_state


def create(folder: Path) -> Config:
    """Begin a run without pyinfra's command. Return its configuration; `load` completes it."""
    ctx_state.set(State())
    ctx_config.set(Config())
    state.cwd = str(folder)
    config: Config = ctx_config.get()
    return config


def take_over(config: Config) -> None:
    """Give the configuration of a run from `create` to the one that pyinfra's command has begun."""
    vars(ctx_config.get()).update(vars(config))


def load(path: Path) -> None:
    ctx_inventory.set(read_inventory(path, Path(state.cwd or "")))
    state.init(ctx_inventory.get(), ctx_config.get())


def read_inventory(path: Path, folder: Path) -> Inventory:
    """Return an inventory with its group data, as pyinfra reads it if it runs in a folder."""
    # This import replaces Python's threads, which only a run of pyinfra expects.
    from pyinfra_cli.inventory import make_inventory_from_files

    hosts: Inventory = make_inventory_from_files(str(path), cwd=str(folder))
    return hosts


def has_inventory() -> bool:
    return ctx_state.isset() and state.initialised


def own_values() -> dict[Any, Any]:
    """Return a dictionary that lasts as long as this run. pyinfra creates one state for each."""
    values: dict[Any, Any] = vars(ctx_state.get()).setdefault("pgha", {})
    return values


def is_limited() -> bool:
    """Return whether --limit or --exclude has chosen the hosts."""
    return state.limit_hosts is not None


def limit_to(hosts: Iterable[Host]) -> None:
    state.limit_hosts = list(hosts)


def replace_failed(hosts: Iterable[Host]) -> None:
    """Say which hosts have failed. Unlike `state.fail_hosts`, this never ends the run."""
    state.failed_hosts = set(hosts)


def deactivate(hosts: set[Host]) -> None:
    state.active_hosts -= hosts


def detect_changes() -> None:
    """Let pyinfra find out which operations have commands, which it omits with -y."""
    state.check_for_changes = True


def stop_hosts() -> None:
    """End what pyinfra is still doing for other hosts, after one of them has raised an error."""
    state.pool.kill()


def add_host(name: str, address: str, model: Host) -> None:
    """Add a host that the inventory lacks, with the login of another one."""
    inventory.host_data[name] = model.data.dict() | {"address": address, "ssh_hostname": address}
    added = inventory.hosts[name] = Host(name, model.inventory, [], SSHConnector)
    # What pyinfra has done for the other hosts.
    state.ops[added], state.meta[added] = {}, StateHostMeta()
    state.results[added] = StateHostResults()
    added.init(model.state)
