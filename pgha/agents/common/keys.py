"""The keys in etcd: those of Patroni, and those of the promotion gate.

People edit Patroni's keys. So their values are read as Patroni reads them, without raising errors.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import urlsplit

LOCK, SYNC, CONFIG, SWITCHOVER, MEMBERS = "leader", "sync", "config", "failover", "members/"
VOTES, GATE = "early-failover/", "gate/"
# The record of the last primary; the result of its self-test.
PRIMARY, PULSE = f"{GATE}primary", "pulse"
LEAST_TTL, DEFAULT_TTL = 20, 30  # Patroni's


class Key(NamedTuple):
    """A key in etcd. One that does not exist has revision 0."""

    value: str = ""
    revision: int = 0
    lease: int = 0
    created: int = 0


class Transaction(NamedTuple):
    """Changes of keys that apply only if other keys still have the revision that was read.

    + changes: the new values by name; None deletes a key
    + lease: of a new leader lock
    """

    unchanged: list[str]
    changes: dict[str, str | None]
    lease: int = 0


@dataclass(frozen=True)
class Keys:
    """The keys of the cluster at one revision of etcd, by their name below its prefix.

    + last_valid: the dynamic configuration that applies in place of one that Patroni rejects
    """

    by_name: Mapping[str, Key] = field(default_factory=dict)
    last_valid: Mapping[str, Any] = field(default_factory=dict)

    def __getitem__(self, name: str) -> Key:
        return self.by_name.get(name, Key())

    def document(self, name: str) -> dict[str, Any]:
        """Return the JSON object in a key, or {} if it has anything else."""
        with suppress(ValueError):
            if isinstance(value := json.loads(self[name].value), dict):
                return value
        return {}

    def documents(self, folder: str) -> dict[str, dict[str, Any]]:
        """Return the keys in a folder, by the rest of their name."""
        names = (name for name in self.by_name if name.startswith(folder))
        return {name.removeprefix(folder): self.document(name) for name in names}

    @property
    def leader(self) -> str:
        """Return the member that holds the lock, or ""."""
        return self[LOCK].value

    @property
    def leader_address(self) -> str:
        return self.address(self.leader)

    @property
    def primary(self) -> str:
        """Return the member that has last passed the gate or recorded itself, or ""."""
        return name if isinstance(name := self.document(PRIMARY).get("name"), str) else ""

    def member(self, name: str) -> dict[str, Any]:
        return self.document(MEMBERS + name)

    def tags(self, name: str) -> dict[str, Any]:
        return tags if isinstance(tags := self.member(name).get("tags"), dict) else {}

    def timeline(self, name: str) -> int:
        """Return the timeline that a member's Patroni has last reported, or 0."""
        return integer(self.member(name).get("timeline"))

    def address(self, name: str) -> str:
        with suppress(ValueError):
            return urlsplit(str(self.member(name).get("conn_url"))).hostname or ""
        return ""

    @property
    def sync_leader(self) -> str:
        """Return the primary that has last written /sync, or ""."""
        return str(self.document(SYNC).get("leader") or "")

    @property
    def voters(self) -> list[str]:
        """Return the replicas that may confirm commits."""
        names = str(self.document(SYNC).get("sync_standby") or "").split(",")
        return [name.strip() for name in names if name.strip()]

    @property
    def quorum(self) -> int:
        """Return how many voters may lack an acknowledged commit. In doubt, all but one may."""
        return integer(self.document(SYNC).get("quorum") or 0, len(self.voters) - 1)

    @property
    def config(self) -> dict[str, Any]:
        """Return the dynamic configuration, with the TTL that Patroni uses."""
        config = self.document(CONFIG) or self.last_valid
        ttl = integer(config.get("ttl", DEFAULT_TTL), self.last_valid.get("ttl", DEFAULT_TTL))
        return {**config, "ttl": max(ttl, LEAST_TTL)}

    @property
    def ttl(self) -> float:
        return float(self.config["ttl"])

    @property
    def is_paused(self) -> bool:
        return is_true(self.config.get("pause"))

    @property
    def follows_other_site(self) -> bool:
        return names_a_source(self.config.get("standby_cluster"))

    @property
    def waits_for_quorum(self) -> bool:
        is_quorum = str(self.config.get("synchronous_mode")).lower() == "quorum"
        return is_quorum and not self.follows_other_site

    @property
    def is_synchronous(self) -> bool:
        """Return whether commits wait for a quorum. A new or restored cluster has no /sync yet."""
        return self.waits_for_quorum and bool(self.sync_leader)


def integer(value: Any, otherwise: int = 0) -> int:
    with suppress(ValueError, TypeError, OverflowError):
        return int(value)
    return otherwise


def is_true(value: object) -> bool:
    return str(value).lower() in ("on", "true", "yes", "1")


def is_suspended(config: Mapping[str, Any]) -> bool:
    """Return whether the last deploy has applied strict durability, but it is not in force."""
    applied = config.get("pgha_applied")
    is_wanted = isinstance(applied, dict) and is_true(applied.get("synchronous_mode_strict"))
    return is_wanted and not is_true(config.get("synchronous_mode_strict"))


def names_a_source(standby_cluster: object) -> bool:
    """Return whether Patroni follows another site with this value of its configuration."""
    names = ("host", "port", "restore_command")
    return isinstance(standby_cluster, dict) and any(map(standby_cluster.get, names))
