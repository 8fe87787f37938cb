"""The keys in etcd: those of Patroni, and those of this service."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import urlsplit

LOCK, SYNC, CONFIG, SWITCHOVER, MEMBERS = "leader", "sync", "config", "failover", "members/"
VOTES, GATE = "early-failover/", "gate/"
# The last primary and its position; the result of its self-test.
PRIMARY, PULSE = f"{GATE}primary", "pulse"


class Key(NamedTuple):
    """A key in etcd. One that does not exist has revision 0."""

    value: str = ""
    revision: int = 0
    lease: int = 0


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
    """The keys of the cluster at one revision of etcd, by their name below its prefix."""

    by_name: Mapping[str, Key] = field(default_factory=dict)

    def __getitem__(self, name: str) -> Key:
        return self.by_name.get(name, Key())

    def document(self, name: str) -> dict[str, Any]:
        return dict(json.loads(self[name].value or "{}"))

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
        """Return the member that has last recorded itself as the primary, or ""."""
        return self.document(PRIMARY).get("name") or ""

    def address(self, name: str) -> str:
        url: str = self.document(MEMBERS + name).get("conn_url", "")
        return urlsplit(url).hostname or ""

    @property
    def sync_leader(self) -> str:
        """Return the primary that has last written /sync, or ""."""
        return self.document(SYNC).get("leader") or ""

    @property
    def voters(self) -> list[str]:
        """Return the replicas that may confirm commits."""
        return [name for name in (self.document(SYNC).get("sync_standby") or "").split(",") if name]

    @property
    def quorum(self) -> int:
        """Return how many voters may lack an acknowledged commit."""
        return int(self.document(SYNC).get("quorum") or 0)

    @property
    def ttl(self) -> float:
        return float(self.document(CONFIG).get("ttl", 30))  # Patroni's default

    @property
    def is_paused(self) -> bool:
        return bool(self.document(CONFIG).get("pause"))

    @property
    def follows_other_site(self) -> bool:
        return bool(self.document(CONFIG).get("standby_cluster"))

    @property
    def is_synchronous(self) -> bool:
        """Return whether commits wait for replicas. A new or restored cluster has no /sync yet."""
        is_on = bool(self.document(CONFIG).get("synchronous_mode"))
        return is_on and bool(self.sync_leader) and not self.follows_other_site
