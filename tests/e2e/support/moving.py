"""For the tests of `pgha import` and `pgha adopt`: the command, and clients that keep writing."""

import os
import signal
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

import psycopg

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed.hosts import subnet

PGHA = [sys.executable, "-m", "pgha"]
APT = "apt-get -q update && apt-get -q -y --no-install-recommends install"
PAUSE_SECONDS = 0.02  # between two writes of a client
SMALL_LOGIN = "postgres:Small-source-1"
SMALL_SOURCE = f"""set -e; cd /var/lib/postgresql; export PGPORT=5433
PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
initdb -D source -A trust --no-sync --locale C.UTF-8 >/dev/null
openssl req -x509 -newkey rsa -nodes -subj /CN=source \\
    -keyout source/server.key -out source/server.crt 2>/dev/null
echo 'ssl = on' >>source/postgresql.conf
echo 'hostssl all all {subnet(bed.NAME)} scram-sha-256' >>source/pg_hba.conf
pg_ctl -D source -sw -l source/log -o '-c listen_addresses=* -c wal_level=logical' start
psql -qc "ALTER ROLE postgres PASSWORD '{SMALL_LOGIN.partition(":")[2]}'"
psql -qc 'CREATE ROLE shop LOGIN' -c 'CREATE DATABASE shop OWNER shop'
psql -qU shop shop -c 'CREATE TABLE items (id serial PRIMARY KEY, name text)' \\
    -c "INSERT INTO items (name) SELECT md5(g::text) FROM generate_series(1, 1000) AS g"
"""


def start_small_source(host: str) -> str:
    """Start another server on a host with PostgreSQL's programs, and return its URL."""
    bed.on(host, SMALL_SOURCE, user="postgres")
    return f"postgresql://{SMALL_LOGIN}@{bed.HOSTS[host].address}:5433/shop"


def pgha(*arguments: str, status: int = 0, folder: Path = bed.ROOT, **environment: str) -> str:
    """Return all that a command has printed, in one line; it must end with this status."""
    process = subprocess.run(
        [*PGHA, *arguments], cwd=folder, env={**os.environ, **environment}, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        timeout=6 * deadlines.DEPLOY,
    )  # fmt: skip
    print(f"$ pgha {' '.join(arguments)}\n{process.stdout}")
    assert process.returncode == status, process.stdout
    return " ".join(process.stdout.split())


def kill_after(step: str, *arguments: str, folder: Path = bed.ROOT, **environment: str) -> None:
    """Start a command, and kill it and its children when it reports the end of a step."""
    with subprocess.Popen(
        [*PGHA, *arguments], cwd=folder, env={**os.environ, **environment}, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        start_new_session=True,
    ) as process:  # fmt: skip
        assert process.stdout is not None
        lines = []
        for line in process.stdout:
            lines.append(line)
            if line.startswith(f"  {step}") and not line.endswith("…\n"):
                os.killpg(process.pid, signal.SIGKILL)
                break
    assert process.returncode == -signal.SIGKILL, "".join(lines)


@dataclass
class Client:
    """An application that connects again after each error.

    + statement: writes a token
    + acknowledged: the tokens whose commit has succeeded, and when
    """

    conninfo: str
    statement: str
    acknowledged: dict[str, float] = field(default_factory=dict)

    def write_until(self, done: threading.Event) -> None:
        while not done.wait(PAUSE_SECONDS):
            with (
                suppress(psycopg.Error),
                psycopg.connect(self.conninfo, autocommit=True, connect_timeout=2) as connection,
            ):
                while not done.wait(PAUSE_SECONDS):
                    token = str(uuid.uuid4())
                    connection.execute(self.statement.format(token).encode())
                    self.acknowledged[token] = time.monotonic()

    def wait_for_write(self) -> None:
        before = len(self.acknowledged)
        bed.wait_until("a write", lambda: len(self.acknowledged) > before + 1, deadlines.FAILOVER)

    def longest_pause(self) -> float:
        return max(later - first for first, later in pairwise([*self.acknowledged.values()]))


@contextmanager
def writing(*clients: Client) -> Iterator[None]:
    """Let clients write until the block ends."""
    done = threading.Event()
    threads = [threading.Thread(target=client.write_until, args=(done,)) for client in clients]
    for thread in threads:
        thread.start()
    try:
        for client in clients:
            client.wait_for_write()
        yield
    finally:
        done.set()
        for thread in threads:
            thread.join()
