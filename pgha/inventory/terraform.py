"""An inventory from the output of OpenTofu or Terraform. See docs/automation.md."""

import json
from pathlib import Path
from typing import Any

from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS

OUTPUT = "pgha_hosts"
Groups = dict[str, list[tuple[str, dict[str, Any]]]]


def groups(inventory: str, **common: Any) -> Groups:
    """Return the groups in the file hosts.json beside an inventory; raises ClusterError.

    + common: data of all hosts, such as ssh_user
    """
    path = Path(inventory).with_name("hosts.json")
    by_name: Groups = {}
    for name, host in _hosts(path).items():
        names = host.get("groups") if isinstance(host, dict) else None
        if not (names and isinstance(names, list) and all(each in GROUPS for each in names)):
            raise ClusterError(
                f"the groups of {name} in {path} cannot be {names!r}",
                f"Give each host of the output {OUTPUT} a list with some of {', '.join(GROUPS)}.",
            )
        # A machine without a public address has "" or null there.
        own = {key: host[key] for key in host.keys() - {"groups"} if host[key] not in (None, "")}
        data = {"ssh_hostname": own.get("address", name), **common, **own}
        for group in dict.fromkeys(names):
            by_name.setdefault(group, []).append((name, data))
    return by_name


def _hosts(path: Path) -> dict[str, Any]:
    """Return the hosts in a file with this output alone, or with all outputs."""
    hint = f"Write it with `tofu output -json {OUTPUT}`. See docs/automation.md."
    try:
        hosts = json.loads(path.read_bytes())
    except OSError as error:
        raise ClusterError(f"could not read {path}: {error.strerror}", hint) from None
    except ValueError as error:
        raise ClusterError(f"{path} is not JSON: {error}", hint) from None
    if isinstance(hosts, dict) and isinstance(hosts.get(OUTPUT), dict):
        hosts = hosts[OUTPUT].get("value", hosts[OUTPUT])
    if not (hosts and isinstance(hosts, dict)):
        raise ClusterError(f"{path} contains no map of hosts by name", hint)
    return hosts
