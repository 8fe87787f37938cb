"""The goal that the product gives to a re-created member of failover_model.py.

The model's positions are 1 with its commit, and 0 without. Here, they follow the start of a backup.
"""

import json
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from pgha.agents.common import origin, wal
from pgha.agents.common.keys import LOCK, MEMBERS, PRIMARY, Key, Keys
from pgha.agents.early_failover import gate
from tests.support.create_replica import Member

START, FIRST = "START WAL LOCATION: 0/10\n", 0x100
RESTORED = f"{START}BACKUP FROM: primary\nLABEL: pgBackRest backup started at 2026-03-01\n"
UNKNOWN = 2  # no member reaches this goal


class Source(NamedTuple):
    """The member that holds the lock."""

    position: bool
    is_promoted: bool
    is_recorded: bool


@cache
def restored(source: Source) -> int:
    """Return the goal after pgha-create-replica has run."""
    with TemporaryDirectory() as folder:
        member = Member(Path(folder))
        member.set_source(wal.format_lsn(FIRST + source.position), not source.is_promoted)
        assert member.create().returncode == 0
        (member.folder / origin.LABEL).write_text(RESTORED)
        return _in_the_model(origin.goal_of(member.folder))


@cache
def copied(source: Source) -> int:
    """Return the goal after pg_basebackup, which also copies a goal that its source has reached."""
    role = "primary" if source.is_promoted else "standby"
    label = f"{START}BACKUP FROM: {role}\nLABEL: pg_basebackup base backup\n"
    return _in_the_model(origin.goal(label, f"{wal.format_lsn(FIRST)} 1\n"))


@cache
def supplied(source: Source) -> int:
    """Return the goal that the service stores in data without one."""
    role = "primary" if source.is_promoted else "replica"
    published = {"role": role, "timeline": 1, "xlog_location": FIRST + source.position}
    keys = {LOCK: Key("source", 2), f"{MEMBERS}source": Key(json.dumps(published), 4)}
    keys[PRIMARY] = Key(json.dumps({"name": "source"}), 3 if source.is_recorded else 1)
    position = gate.primary_position(Keys(keys))
    return _in_the_model(position and origin.Goal(*position))


def _in_the_model(goal: origin.Goal | None) -> int:
    """Return the first position that reaches a goal."""
    reaching = (each for each in (0, 1) if goal is not None and goal.is_reached(1, FIRST + each))
    return next(reaching, UNKNOWN)
