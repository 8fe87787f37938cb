"""The result of the last pass, for `pgha check` and for Prometheus."""

import json
from pathlib import Path
from typing import TypedDict

from ..common import files
from . import expiry, store
from .store import VANISHED

FOLDER = "/var/lib/pgha-seals"
STATUS, METRICS = f"{FOLDER}/status.json", f"{FOLDER}/seals.prom"
SEEN = "seen"  # in a batch that an operator knows of


class Deletion(TypedDict):
    at: int
    seen: bool


class Protection(TypedDict):
    """The state of one repository. `since` is the end of its oldest sealed full backup."""

    directory: str
    problem: str
    since: int | None
    vanished: list[Deletion]


class Status(TypedDict):
    at: int
    repositories: dict[str, Protection]


def of_store(directory: str, problems: list[str]) -> Protection:
    since, more = expiry.oldest_backup(), len(problems) - 1
    return Protection(
        directory=directory,
        problem="".join(problems[:1]) + (f", and {more} more" if more > 0 else ""),
        since=None if since is None else int(since),
        vanished=[
            Deletion(at=store.time_of(batch), seen=_mark(batch).exists())
            for batch in store.batches(VANISHED)
        ],
    )


def mark_seen() -> None:
    for batch in store.batches(VANISHED):
        _mark(batch).mkdir(exist_ok=True)


def write(status: Status) -> None:
    passes = ["# TYPE pgha_seals_pass_timestamp_seconds gauge"]
    deletions = ["# TYPE pgha_seals_vanished gauge"]
    for name, each in status["repositories"].items():
        at = 0 if each["problem"] else status["at"]
        unseen = sum(not deletion["seen"] for deletion in each["vanished"])
        passes.append(f'pgha_seals_pass_timestamp_seconds{{repository="{name}"}} {at}')
        deletions.append(f'pgha_seals_vanished{{repository="{name}"}} {unseen}')
    files.replace(Path(STATUS), json.dumps(status), is_durable=True)
    files.replace(Path(METRICS), "".join(f"{line}\n" for line in (*passes, *deletions)))


def _mark(batch: Path) -> Path:
    return batch / SEEN  # an empty folder, since views consist of the files
