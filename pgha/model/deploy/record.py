"""What a deploy applied to a host, to compare it with what the next one would apply.

Each host keeps its own record. So a run with --limit changes only the records of its hosts, and
the loss of etcd loses none. It is written when everything has succeeded. Until the first one is
written, the values that matter come from the configuration files on the host.
"""

import json
import tomllib
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from functools import cache
from typing import Any

from pgha import PROJECT
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.secrets import Secrets
from pgha.model.settings import COMPONENTS, EFFECTS
from pgha.model.settings.databases import Database, Role
from pgha.model.settings.types import Effect
from pgha.model.tasks import command
from pgha.model.tls import DIRECTORY

FILE = f"{DIRECTORY}/applied.json"
# A key among the recorded settings, since earlier releases cannot read a record with another field.
PASSWORDS = "passwords_fingerprint"
MOVE_HINT = 'see "Change a name, a port or a directory" in docs/maintenance.md'
VERSION_HINT = (
    "Set postgresql_version = {}. Only"
    f" {command('upgrade --major')} changes the major version, see docs/upgrades.md. If this host"
    f" has missed an undo, run {command('upgrade --undo')} again."
)


@dataclass(frozen=True)
class Record:
    """What was applied to a host. It holds no secret.

    + name, address: of the host
    + settings: by name, as in group_data/all.py; only some of them if there is no record yet
    + secrets: the generation of the secrets, 0 if unknown
    + version: of this project, "" if unknown
    + hardware: that PostgreSQL's parameters follow, {} if unknown
    + read_paths, read_units: what deploys read, separated by spaces, so that the next one reads all
      of it together. Comparisons of records ignore these lists, since a name that is missing there
      only costs time.
    """

    name: str = ""
    address: str = ""
    settings: Mapping[str, Any] = field(default_factory=dict)
    secrets: int = 0
    version: str = ""
    hardware: Mapping[str, int] = field(default_factory=dict)
    read_paths: str = field(default="", compare=False)
    read_units: str = field(default="", compare=False)

    @property
    def read_names(self) -> list[str]:
        return f"{self.read_paths} {self.read_units}".split()

    def text(self) -> str:
        return json.dumps(asdict(self), sort_keys=True) + "\n"


def declared(cluster: Cluster, host: Host, secrets: Secrets) -> Record:
    """Return the record that a complete deploy of `host` leaves."""
    hardware = asdict(cluster.hardware) if cluster.hardware else {}
    return Record(
        host.name, host.address, settings(cluster), secrets.generation, version(), hardware
    )


def settings(cluster: Cluster) -> dict[str, Any]:
    """Return the settings that hosts apply, by name and as JSON would return them."""
    return {
        model.prefix + name: value
        for component, model in COMPONENTS.items()
        if component != "verify"
        for name, value in getattr(cluster, component).model_dump(mode="json").items()
    }


@cache
def version() -> str:
    file = PROJECT / "pyproject.toml"
    return str(tomllib.loads(file.read_text())["project"]["version"])


def parse(text: str) -> Record | None:
    """Return the record in a file's text, or None if there is none that can be read."""
    try:
        record = Record(**json.loads(text))
    except (ValueError, TypeError):
        return None
    # A field that the record lacks has its default, and must not look like a changed setting.
    for setting, model in (("postgresql_roles", Role), ("postgresql_databases", Database)):
        items, defaults = record.settings.get(setting, {}), model().model_dump(mode="json")
        for name in items:
            items[name] = defaults | items[name]
    return record


def check(applied: Record, wanted: Record) -> None:
    """Refuse (ClusterError) what a deploy cannot change on a running cluster."""
    host = applied.name or wanted.name
    require_cluster(applied, host, wanted.settings["cluster_name"])
    if _numbers(applied.version) > _numbers(wanted.version):
        raise ClusterError(
            f"{host} was deployed with version {applied.version} of this project, and this is the"
            f" older version {wanted.version}",
            "Update this checkout.",
        )
    if applied.secrets > wanted.secrets:
        raise ClusterError(
            f"these secrets are older than those of the cluster: {host} has generation"
            f" {applied.secrets}, and this is generation {wanted.secrets}",
            "Use the current secrets file. Passwords or the CA were rotated since this copy was"
            " made.",
        )
    for name in fixed_settings():
        old, new = applied.settings.get(name), wanted.settings[name]
        if old not in (None, new):
            hint = f"Set it back. To change it, {MOVE_HINT}."
            raise ClusterError(
                f"{name} is {new}, but the running cluster uses {old} ({host})",
                VERSION_HINT.format(old) if name == "postgresql_version" else hint,
            )


def require_cluster(applied: Record, host: str, name: str) -> None:
    """Refuse (ClusterError) a host that belongs to another cluster than `name`."""
    other = applied.settings.get("cluster_name")
    if other not in (None, name):
        raise ClusterError(
            f"{host} belongs to the cluster {other}, but cluster_name is {name}",
            f"A new cluster needs hosts of its own, also for backups and monitoring. If this is the"
            f" cluster {other}, set cluster_name back: it cannot be renamed.",
        )


def fixed_settings() -> list[str]:
    """Return the settings that cannot change on a running cluster."""
    return [name for name, effect in EFFECTS.items() if effect is Effect.FIXED]


def _numbers(text: str) -> tuple[int, ...]:
    return tuple(int(part) for part in text.split(".") if part.isdigit())
