"""Backups, restores and archiving with a bucket, beside pgBackRest by hand: `make bench-bucket`."""

import time
from statistics import median

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import BucketCluster, backlog
from tests.e2e.support.stores import ADDRESS, MINIO

SHOP = BucketCluster("shop", ["node1", "node2", "node3"])
SCALE, ROUNDS, PGBENCH_SECONDS, DELAY_MS = 100, 4, 60, 50
COPY = "/data/pgha-restore-test/bench"
AS_POSTGRES = "cd / && runuser -u postgres --"
EMPTY = f"rm -rf {COPY} && {AS_POSTGRES} mkdir -m 700 {COPY}"
# By pgha, and by hand. Patroni runs the second script to create a replica.
COMMANDS = {
    "full backup": (
        "systemctl start pgbackrest-backup@full",
        f"{AS_POSTGRES} pgbackrest --stanza=shop --type=full backup",
    ),
    "restore": (
        f"{AS_POSTGRES} env PGBACKREST_PG1_PATH={COPY} pgha-create-replica --datadir={COPY}"
        " --connstring=user=replicator",
        f"{AS_POSTGRES} pgbackrest --stanza=shop --pg1-path={COPY} restore",
    ),
}


def seconds(node: str, command: str) -> float:
    bed.on(node, EMPTY)
    began = time.monotonic()
    bed.on(node, command, timeout=deadlines.INSTALL)
    return time.monotonic() - began


def medians(node: str, commands: tuple[str, str]) -> list[float]:
    """Time both commands in alternating order: the first one also fills the caches."""
    times: dict[str, list[float]] = {command: [] for command in commands}
    for number in range(ROUNDS):
        for command in reversed(commands) if number % 2 else commands:
            times[command].append(seconds(node, command))
    return [median(values) for values in times.values()]


def archive_under_load(primary: str, pgbench: str) -> None:
    bed.on(primary, "cat >/opt/delay.py", stdin=(bed.ROOT / "tests/testbed/delay.py").read_text())
    bed.on(primary, f"systemd-run --unit delay python3 /opt/delay.py {DELAY_MS} {ADDRESS}")
    archived = "SELECT archived_count FROM pg_stat_archiver"
    before, highest = int(SHOP.query(archived)), 0
    bed.on(primary, f"systemd-run --unit load --uid postgres {pgbench} -nc4 -T{PGBENCH_SECONDS}")
    while bed.on(primary, "sleep 1; systemctl is-active load", check=False) == "active":
        highest = max(highest, backlog(primary))
    print(f"archiving: {int(SHOP.query(archived)) - before} segments, at most {highest} waiting")
    bed.on(primary, "systemctl stop delay")


def main() -> None:
    if not states.is_kept():
        states.enter_bare(PGHA_SHARED="1")
        MINIO.start()
        SHOP.begin(MINIO)
        SHOP.run("pgha deploy -y")
    primary, replica = SHOP.leader(), SHOP.replicas()[0]
    pgbench = f"{bed.platform().postgresql_bin}/pgbench"
    bed.on(primary, f"{AS_POSTGRES} {pgbench} -qi -s {SCALE}", timeout=deadlines.INSTALL)
    SHOP.wait_archived()
    for name, commands in COMMANDS.items():
        own, by_hand = medians(replica, commands)
        print(f"{name}: {own:.1f} s, by hand {by_hand:.1f} s, ratio {own / by_hand:.2f}")
    bed.on(replica, f"rm -rf {COPY}")
    archive_under_load(primary, pgbench)


if __name__ == "__main__":
    main()
