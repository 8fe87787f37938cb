"""Of many similar and slow cases, such as the steps at which a command is killed, run a third.

The seed is the counter of tests/suites.toml, so each turn of CI tries other cases. --sample
names another seed, or is "all". tests/day2/test_interruptions.py has more on the fake hosts.
"""

import math
import os
from collections.abc import Collection, Sequence
from random import Random

from tests import shards

SEED = os.environ.get("PGHA_SAMPLE") or str(shards.read().counter)
# A module that is too long for a shard runs in parts. --part=1/3 selects the first of three.
PART, PARTS = map(int, os.environ.get("PGHA_PART", "1/1").split("/"))


def sample(cases: Collection[str], always: Collection[str] = ()) -> list[str]:
    """Return some cases in their order.

    + always: for example, those around a step that cannot be undone
    """
    assert {*always} <= {*cases}
    others = [case for case in cases if case not in always]
    count = len(others) if SEED == "all" else math.ceil(len(others) / 3)
    chosen = Random(f"{SEED} {others}").sample(others, count)
    return [case for case in cases if case in always or case in chosen]


def one_of(cases: Sequence[str], purpose: str = "") -> list[str]:
    """Return one case, or all of them. Each purpose has a choice of its own."""
    return [*cases] if SEED == "all" else [Random(f"{SEED} {purpose} {cases}").choice(cases)]
