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


class Row(NamedTuple):
    """A suite, as the top of suites.toml describes it."""

    minutes: int
    module: str = ""
    options: str = ""
    snapshots: Sequence[str] = ("deployed",)


class Table(NamedTuple):
    """The contents of suites.toml."""

    counter: int
    rotation: Mapping[str, Row]
    waiting: Mapping[str, str]
    others: Mapping[str, Row]

    @property
    def shards(self) -> dict[str, list[str]]:
        """Return all shards by name, those of the rotation first."""
        packed = pack(self.rotation) + pack(self.others)
        return {f"shard-{number}": names for number, names in enumerate(packed, 1)}

    @property
    def next_shard(self) -> list[str]:
        """Return the suites that CI runs now."""
        ready = {name: row for name, row in self.rotation.items() if name not in self.waiting}
        packed = pack(ready)
        return packed[self.counter % len(packed)]


def read() -> Table:
    table = tomllib.loads(Path(__file__).with_name("suites.toml").read_text())
    for section in ("rotation", "others"):
        table[section] = {
            name: Row(row) if isinstance(row, int) else Row(**row)
            for name, row in table[section].items()
        }
    return Table(**table)


def duration(shard: Sequence[str], rows: Mapping[str, Row]) -> int:
    """Return the minutes of a shard, with those for its snapshots."""
    built = {snapshot for name in shard for snapshot in rows[name].snapshots}
    return sum(SNAPSHOT_MINUTES[each] for each in built) + sum(rows[name].minutes for name in shard)


def pack(rows: Mapping[str, Row]) -> list[list[str]]:
    """Put each suite into the first shard with room. So a suite at the end moves no other one."""
    shards: list[list[str]] = []
    for name in rows:
        for shard in shards:
            if duration([*shard, name], rows) <= MINUTES:
                shard.append(name)
                break
        else:
            shards.append([name])
    return shards


if __name__ == "__main__":
    print(json.dumps([*read().shards]))
