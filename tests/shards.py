"""The suites of suites.toml, packed into shards. `python -m tests.shards` prints their names."""

import json
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

# Leaves room for a slow machine. A shard with a single suite may take up to 30 minutes.
MINUTES = 25
# The snapshots that suites share. A shard builds each of them at most once.
SNAPSHOT_MINUTES = {"deployed": 5, "monitored": 5, "two-sites": 10}
MONITORED = frozenset(
    module.stem.removeprefix("test_")
    for module in Path(__file__).parent.glob("e2e/test_*.py")
    if "states.MONITORED" in module.read_text()
)


class Table(NamedTuple):
    """The contents of suites.toml."""

    counter: int
    rotation: Mapping[str, int]
    waiting: Mapping[str, str]
    others: Mapping[str, int]

    @property
    def shards(self) -> dict[str, list[str]]:
        """Return all shards by name, those of the rotation first."""
        packed = pack(self.rotation) + pack(self.others)
        return {f"shard-{number}": names for number, names in enumerate(packed, 1)}

    @property
    def next_shard(self) -> list[str]:
        """Return the suites that CI runs now."""
        packed = pack({n: minutes for n, minutes in self.rotation.items() if n not in self.waiting})
        return packed[self.counter % len(packed)]


def read() -> Table:
    return Table(**tomllib.loads(Path(__file__).with_name("suites.toml").read_text()))


def snapshots(suite: str) -> set[str]:
    if suite.startswith("sites/"):
        return {"two-sites"}
    return {"deployed", "monitored"} if suite in MONITORED else {"deployed"}


def duration(shard: Sequence[str], minutes: Mapping[str, int]) -> int:
    """Return the minutes of a shard, with those for its snapshots."""
    built = {snapshot for name in shard for snapshot in snapshots(name)}
    return sum(SNAPSHOT_MINUTES[each] for each in built) + sum(minutes[name] for name in shard)


def pack(minutes: Mapping[str, int]) -> list[list[str]]:
    """Put each suite into the first shard with room. So a suite at the end moves no other one."""
    shards: list[list[str]] = []
    for name in minutes:
        for shard in shards:
            if duration([*shard, name], minutes) <= MINUTES:
                shard.append(name)
                break
        else:
            shards.append([name])
    return shards


if __name__ == "__main__":
    print(json.dumps([*read().shards]))
