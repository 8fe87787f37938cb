"""When the primary has changed."""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any, NamedTuple

# Patroni's history has the end of a promotion, which first replays all WAL.
REPLAY_SECONDS = 600


class Promotion(NamedTuple):
    """When a member became the primary. `host` is "" for a cluster that has none now."""

    at: float
    host: str


def merge(logged: Iterable[Promotion], recorded: Iterable[Promotion]) -> list[Promotion]:
    """Return the promotions in the journals, and those that only Patroni's history has.

    The journal of a host that is down is missing. The history needs etcd, and is seconds late.
    """
    promotions = sorted(logged)
    for entry in sorted(recorded):
        last = max((each for each in promotions if each.at < entry.at + 1), default=None)
        if not (last and last.host == entry.host and entry.at - last.at < REPLAY_SECONDS):
            promotions.append(entry)
    return sorted(promotions)


def of_history(history: Iterable[Sequence[Any]]) -> list[Promotion]:
    """Return the entries of Patroni's /history that have a time and a member."""
    complete = (entry[3:5] for entry in history if entry[4:])
    return [Promotion(datetime.fromisoformat(at).timestamp(), host) for at, host in complete]
