"""A preview ends as its run does, for each change of tests/e2e/test_lifecycle.py."""

import json
import os
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.support import command_line
from tests.support.clusters import FIVE_HOSTS
from tests.support.scripts import ENVIRONMENT, Run, data

pytestmark = pytest.mark.slow

Layout = dict[str, list[str]]
NODE, PROXY, REPOSITORY = ["etcd", "postgres"], ["haproxy"], ["pgbackrest"]
ONE = {"node1": NODE + PROXY + REPOSITORY}
SHARED = {"node1": NODE + PROXY, "node2": NODE + PROXY, "node3": NODE, "pgbackrest": REPOSITORY}
BOTH = SHARED | {"haproxy": PROXY, "haproxy2": PROXY}
THREE = BOTH | {"node1": NODE, "node2": NODE}
FIVE = THREE | {"node4": NODE, "node5": NODE}
TWO = THREE | {"node3": [], "pgbackrest": ["etcd", *REPOSITORY]}


class Change(NamedTuple):
    """What the hosts run, what the inventory says, and the error that this must cause."""

    running: Layout
    inventory: Layout
    command: tuple[str, ...] = ("deploy.py",)
    error: str = ""
    down: tuple[str, ...] = ()
    restarts_etcd: bool = False


def remove(*names: str, **options: str) -> tuple[str, ...]:
    leaving = ",".join(f"@fake/{name}" for name in names)
    return "day2/remove.py", *data(leaving=leaving, **options)


CHANGES = {
    "the first host": Change({}, ONE),
    "one host grows to three": Change(ONE, SHARED),
    "the inventory lacks a running HAProxy": Change(SHARED, THREE, error="leaving_group=haproxy"),
    "HAProxy gets hosts of its own": Change(SHARED, BOTH),
    "HAProxy leaves the members": Change(
        BOTH, BOTH, remove("node1", "node2", leaving_group="haproxy")
    ),
    "three hosts grow to five, with new settings of etcd": Change(THREE, FIVE, restarts_etcd=True),
    "the inventory lacks running members": Change(FIVE, THREE, error="day2/remove.py"),
    "one of five leaves": Change(FIVE, FIVE, remove("node5"), "etcd would have 4 members"),
    "two hosts with the primary leave": Change(FIVE, FIVE, remove("node1", "node5")),
    "an HAProxy host leaves": Change(THREE, THREE, remove("haproxy2")),
    "the repository host replaces a lost etcd member": Change(
        THREE, TWO | {"node3": ["postgres"]}, remove("node3"), down=("node3",)
    ),
    "one member stays": Change(
        TWO, TWO | {"node1": ["postgres"], "pgbackrest": REPOSITORY}, remove("node1")
    ),
    "the cluster is destroyed": Change(THREE, THREE, ("day2/destroy.py", *data(confirm="pgha"))),
}


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_a_preview_agrees_with_its_run(change: Change, secrets_file: Path) -> None:
    state = {
        "groups": change.running,
        "primary": "node1",
        "down": change.down,
        "restarts_etcd": change.restarts_etcd,
    }
    groups = {**dict.fromkeys(FIVE_HOSTS, ()), **change.inventory}
    hosts = {"PGHA_SIMULATION": json.dumps(state), "PGHA_GROUPS": json.dumps(groups)}
    for mode in ("--dry", "-y"):
        given = (
            "tests/inventories/changing.py",
            *change.command,
            *data(secrets_file=str(secrets_file)),
        )
        run = Run(*command_line.run((*given, mode), os.environ | ENVIRONMENT | hosts))
        assert run.code == bool(change.error), f"{mode}: {run.stderr[-900:]}"
        assert change.error in run.stderr
