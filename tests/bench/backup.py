#!/usr/bin/env python3
"""Measure backups, restores and WAL archiving, and compare them with pg_basebackup.

    python -m tests.bench.backup [--scale 350] [--only backup increment restore archive]

The scale is pgbench's: 350 is about 5 GB. Runs on its own containers (testbed pgha-bench); --keep
leaves them. Data travels between hosts over TLS or SSH as in a real cluster, but all hosts share
one machine. A complete run replaces docs/contributors/backups.md. No measured time fails the run.
"""

import argparse
import json
import os
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from pgha.chaos.target import wait_until
from tests.bench.backup_page import PARTS, PGBENCH_SECONDS, SEGMENTS, page
from tests.bench.deploy import TESTBED, attempt, deploy, recreate_containers, run_testbed, say
from tests.testbed import control
from tests.testbed.control import ROOT, DockerControl
from tests.testbed.hosts import secrets_file

PAGE = ROOT / "docs" / "contributors" / "backups.md"
COMMAND_SECONDS = 3600.0
LEVELS = {"zst": "server-zstd:3", "lz4": "server-lz4:1", "gz": "server-gzip:6"}
PGBACKREST = "cd / && runuser -u postgres -- pgbackrest --stanza=pgha --log-level-console=warn"
PUSH = "/usr/local/bin/pgha-pgbackrest-push"
COPY = "/data/bench-copy"
EMPTY_COPY = f"rm -rf {COPY} && install -d -o postgres -m 700 {COPY}"
FILL_SEGMENT = """
SELECT pg_logical_emit_message(false, 'bench', string_agg(md5(random()::text), ''))
FROM generate_series(1, 480000);
SELECT pg_switch_wal()
"""
# Each round changes other rows, because an update moves a row to the end of the table.
UPDATE = "UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE"
ADJACENT_ROWS = f"{UPDATE} aid / 100000 % 100 = {{round}}"
SCATTERED_ROWS = f"{UPDATE} aid % 1000 = {{round}}"


@dataclass
class Figures:
    """The measurements so far: the bytes that a full backup copies, and table rows by part."""

    size: int = 0
    rows: dict[str, list[list[str]]] = field(default_factory=dict)

    def add(self, part: str, *cells: str) -> None:
        self.rows.setdefault(part, []).append(list(cells))
        say(f"{part}: {', '.join(cells)}")


class CpuUsage:
    """Measures the duration of a block, and how many of the machine's cores were busy."""

    def __enter__(self) -> "CpuUsage":
        self._started = self._now()
        return self

    def __exit__(self, *_: object) -> None:
        (started, busy_before), (ended, busy_after) = self._started, self._now()
        self.seconds = ended - started
        self.cores = (busy_after - busy_before) / self.seconds

    @staticmethod
    def _now() -> tuple[float, float]:
        """Return the time and the busy time of all cores, in seconds."""
        with Path("/proc/stat").open() as file:
            user, nice, system, _, _, irq, softirq, *_ = map(int, file.readline().split()[1:])
        busy = user + nice + system + irq + softirq
        return time.monotonic(), busy / os.sysconf("SC_CLK_TCK")


class Bench:
    """Commands to the cluster; a replica's host receives the copies."""

    def __init__(self) -> None:
        target = control.testbed_target(TESTBED)
        self.control = DockerControl(TESTBED)
        # Runs a program of PostgreSQL.
        self.run = f"runuser -u postgres -- {control.testbed_platform(TESTBED).postgresql_bin}"
        self.addresses = target.addresses
        self.primary = target.primary()
        self.replica = next(name for name in target.names("postgres") if name != self.primary)
        self.password = yaml.safe_load(secrets_file(TESTBED).read_text())["replication"]

    def on(self, host: str, command: str, stdin: str = "") -> str:
        return self.control.shell(host, command, stdin, COMMAND_SECONDS)

    def sql(self, query: str, database: str = "app") -> str:
        psql = f"cd / && {self.run}/psql -XAtq -v ON_ERROR_STOP=1 -d {database}"
        return self.on(self.primary, psql, query)

    def seconds(self, host: str, command: str, stdin: str = "") -> float:
        """Return the duration of a command."""
        started = time.monotonic()
        self.on(host, command, stdin)
        return time.monotonic() - started

    def fill(self, scale: int) -> int:
        """Create pgbench's tables, and return the bytes that a full backup copies."""
        say(f"creating pgbench's tables, scale {scale}")
        self.on(self.primary, f"cd / && {self.run}/pgbench -q -i -s {scale} -d app")
        self.sql("CHECKPOINT")
        return int(self.sql("SELECT sum(pg_database_size(oid)) FROM pg_database"))

    # --- copies -------------------------------------------------------------------------------

    def basebackup(self, options: str) -> float:
        """Return how long pg_basebackup takes from the primary to a replica's host."""
        address = self.addresses[self.primary]
        source = f"host={address} user=replicator sslmode=verify-full sslrootcert=/etc/pgha/ca.crt"
        command = (
            f"read -r PGPASSWORD; export PGPASSWORD; {EMPTY_COPY}; cd / && {self.run}/pg_basebackup"
            f" -d '{source}' -c fast -X none {options} -D {COPY} 2>&1"
        )
        return self.seconds(self.replica, command, f"{self.password}\n")

    def update(self, statement: str, number: int) -> None:
        """Update the rows of a round, and write them to the data files."""
        self.sql(statement.format(round=number))
        self.sql("CHECKPOINT")

    def backup(self, options: str, kind: str = "full") -> float:
        return self.seconds("pgbackrest", f"{PGBACKREST} --type={kind} {options} backup")

    def backup_size(self) -> int:
        """Return the bytes that the newest backup takes in the repository."""
        info = json.loads(self.on("pgbackrest", f"{PGBACKREST} --output=json info"))
        size: int = info[0]["backup"][-1]["info"]["repository"]["delta"]
        return size

    def restore(self, options: str) -> float:
        """Return how long a restore to a replica's host takes."""
        command = f"{PGBACKREST} --pg1-path={COPY} --type=none {options} restore"
        return self.seconds(self.replica, command)

    # --- archiving ----------------------------------------------------------------------------

    def backlog(self) -> int:
        """Return the number of WAL segments that are not archived yet."""
        status = "/data/pgdata/pg_wal/archive_status"
        return int(self.on(self.primary, f"ls {status} | grep -c ready || true"))

    def archive_backlog(self) -> float:
        """Create a backlog while archiving fails, and return how long it takes to archive it."""
        # /bin/false fails at once. A repository that is down would measure timeouts as well.
        self.on(self.primary, f"mv {PUSH} {PUSH}.away && install -m 755 /bin/false {PUSH}")
        for _ in range(SEGMENTS):
            self.sql(FILL_SEGMENT)
        self.on(self.primary, f"mv {PUSH}.away {PUSH}")
        self.sql(FILL_SEGMENT)  # wakes the archiver
        started = time.monotonic()
        wait_until("an empty archive backlog", lambda: self.backlog() == 0)
        return time.monotonic() - started

    def highest_backlog(self) -> int:
        """Return the highest backlog while pgbench runs."""
        pgbench = f"{self.run}/pgbench -n -c 4 -j 2 -T {PGBENCH_SECONDS} app"
        self.on(self.primary, f"cd / && {{ {pgbench} >/dev/null 2>&1 & }}")
        end, highest = time.monotonic() + PGBENCH_SECONDS, 0
        while time.monotonic() < end:
            highest = max(highest, self.backlog())
            time.sleep(0.5)
        return highest


def measure(figures: Figures, options: argparse.Namespace) -> None:
    """Measure the requested parts."""
    recreate_containers()
    deploy()
    bench = Bench()
    figures.size = bench.fill(options.scale)
    megabytes = figures.size / 1e6
    for part in options.only:
        {
            "backup": measure_backups,
            "increment": measure_increments,
            "restore": measure_restores,
            "archive": measure_archive,
        }[part](figures, bench, megabytes)


def measure_backups(figures: Figures, bench: Bench, megabytes: float) -> None:
    def add(tool: str, compression: str, processes: int, usage: CpuUsage, ratio: float) -> None:
        speed = megabytes / usage.seconds
        cells = (f"{usage.seconds:.0f}", f"{speed:.0f}", f"{ratio:.1f}", f"{usage.cores:.1f}")
        figures.add("backup", tool, compression, str(processes), *cells)

    for compression, server in LEVELS.items():
        level = server.rpartition(":")[2]
        with CpuUsage() as usage:
            bench.basebackup(f"-Ft --compress={server}")
        basebackup_seconds = usage.seconds
        add("pg_basebackup", compression, 1, usage, 1.0)
        for processes in (1, 4):
            with CpuUsage() as usage:
                bench.backup(
                    f"--compress-type={compression} --compress-level={level}"
                    f" --process-max={processes}"
                )
            add("pgBackRest", compression, processes, usage, basebackup_seconds / usage.seconds)
    bench.on(bench.replica, f"rm -rf {COPY}")


def measure_increments(figures: Figures, bench: Bench, _: float) -> None:
    for number, (name, options) in enumerate({
        "bundle and block": "",
        "bundle": "--no-repo1-block",
        "neither": "--no-repo1-bundle",  # which also disables block
    }.items(), 1):  # fmt: skip
        cells = []
        for kind, rows in (("full", None), ("incr", ADJACENT_ROWS), ("incr", SCATTERED_ROWS)):
            if rows:
                bench.update(rows, number)
            seconds = bench.backup(f"{options} --process-max=2", kind)
            cells += [f"{bench.backup_size() / 1e6:.0f}", f"{seconds:.0f}"]
        figures.add("increment", name, *cells)


def measure_restores(figures: Figures, bench: Bench, megabytes: float) -> None:
    def add(method: str, seconds: float) -> None:
        figures.add("restore", method, f"{seconds:.0f}", f"{megabytes / seconds:.0f}")

    bench.backup("--process-max=2")
    add("pg_basebackup from the primary", bench.basebackup("-Fp"))
    for number, processes in ((1, "1 process"), (4, "4 processes")):
        bench.on(bench.replica, EMPTY_COPY)
        add(f"pgBackRest, {processes}", bench.restore(f"--process-max={number}"))
    damage = (
        f"find {COPY}/base -type f -size +8k | head -n 200 | while read -r file; do"
        " printf x | dd of=$file bs=1 seek=4000 conv=notrunc 2>/dev/null; done"
    )
    bench.on(bench.replica, damage)
    add("pgBackRest, delta, 4 processes", bench.restore("--delta --process-max=4"))
    bench.on(bench.replica, f"rm -rf {COPY}")


def measure_archive(figures: Figures, bench: Bench, _: float) -> None:
    conf = "/etc/pgbackrest.conf"
    for method, change in {
        "asynchronous (default)": "true",
        "one segment at a time": f"sed -i s/^archive-async=y/archive-async=n/ {conf}",
    }.items():
        bench.on(bench.primary, change)
        seconds = bench.archive_backlog()
        speed = SEGMENTS * 16.8 / seconds
        highest = bench.highest_backlog()
        figures.add("archive", method, f"{seconds:.0f}", f"{speed:.0f}", str(highest))
    bench.on(bench.primary, f"sed -i s/^archive-async=n/archive-async=y/ {conf}")


def main(arguments: Sequence[str] | None = None) -> int:
    """Measure the requested parts, print the figures and remove the containers."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument(
        "--only", nargs="+", choices=PARTS, default=[*PARTS], help="parts to measure"
    )
    parser.add_argument("--scale", type=int, default=350, help="pgbench's scale, about 15 MB each")
    parser.add_argument("--keep", action="store_true", help="keep the containers")
    options = parser.parse_args(arguments)
    figures = Figures()
    measured = attempt(lambda: measure(figures, options))
    text = page(figures.size, figures.rows)
    print(text)
    if measured and set(options.only) == set(PARTS):
        PAGE.write_text(text)
    if not options.keep:
        attempt(lambda: run_testbed("down"))
    return 0 if measured else 1


if __name__ == "__main__":
    sys.exit(main())
