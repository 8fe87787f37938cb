"""The steps of docs/etcd.md for a lost quorum, as printed."""

import re

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken
from tests.e2e.support.documentation import adapted, printed
from tests.e2e.support.upgrading import pgha


def run_on(host: str, text: str) -> str:
    """Run the page's first commands that contain a text."""
    return bed.on(host, f"set -e\n{adapted(printed('etcd', text))}")


def right_primary(has_all_members: bool = True) -> tuple[str, int]:
    """Return the member that the page says to choose, and its timeline."""
    output = pgha(*printed("etcd", "pgha positions").split()[1:], status=int(not has_all_members))
    (chosen,) = re.findall(r"^(\w+) has all WAL", output, re.MULTILINE)
    (timeline,) = re.findall(rf"^ *{chosen} +\d+ +(\d+)", output, re.MULTILINE)
    return chosen, int(timeline)


def recorded_timeline(survivor: str) -> int:
    """Form a cluster of one member, which Patroni cannot reach."""
    return int(re.findall(r'"timeline": (\d+)', run_on(survivor, "ETCD_FORCE_NEW_CLUSTER"))[0])


def start_with_an_empty_etcd(chosen: str, members: list[str], *options: str) -> None:
    """Begin with an empty etcd. Without the archive, a member has only what it has received."""
    with broken("pgbackrest", "systemctl stop ssh", "systemctl start ssh"):
        for node in sorted(members, key=chosen.__eq__):
            run_on(node, "service.d/pgha.conf")
    bed.deploy("--data", "phases=etcd", *options)
    run_on(chosen, "sudo systemctl start patroni")
    bed.wait_until("the promotion", lambda: bed.primary() == chosen, deadlines.FAILOVER)


def create_etcd(chosen: str, members: list[str], *options: str) -> None:
    start_with_an_empty_etcd(chosen, members, *options)
    bed.deploy(*options)
