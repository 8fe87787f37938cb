"""Measure features at a usual size and at ten times that, with local servers and files.

The figures are the CPU time of this process, its programs and the servers, and the elapsed time.
Arguments select the cases that have one of these words in their names.
"""

import os
import shutil
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout, suppress
from functools import partial
from inspect import unwrap
from io import StringIO
from pathlib import Path
from unittest.mock import patch

import pytest

from pgha.agents.restore import intruder, points, tools
from pgha.agents.seals import quarantine, store, views
from pgha.facts.owners_code import CodeInExtension, CodeInUpgrade
from pgha.model.diagnosis import history
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.sessions.put_back import database
from tests.oracle import conftest
from tests.support import local_import, wal_search
from tests.support.local_postgres import Server, running_server, temporary_home
from tests.support.owners_code import ask
from tests.support.restored_roles import Restored, save, stop
from tests.support.sealed_repository import BACKUPS, Host

# A case prepares its data, and yields. It then yields the name of each step that it has done.
Steps = Iterator[str]
TABLE = "CREATE TABLE t# (id int PRIMARY KEY, note text); INSERT INTO t# VALUES (1);"
UNLOGGED = TABLE.replace("TABLE", "UNLOGGED TABLE")
PARENT = "CREATE TABLE IF NOT EXISTS t (id int PRIMARY KEY) PARTITION BY LIST (id);"
PARTITION = f"{PARENT} CREATE TABLE t# PARTITION OF t FOR VALUES IN (#); INSERT INTO t VALUES (#);"
FUNCTION = (
    "CREATE FUNCTION f#(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT pg_catalog.abs($1)';"
)
INDEXED = f"{FUNCTION} CREATE TABLE t# (id int CHECK (id > 0)); CREATE INDEX ON t# (f#(id));"
OWNER = "CREATE ROLE app; GRANT ALL ON SCHEMA public TO app; SET ROLE app;"
TICKS = os.sysconf("SC_CLK_TCK")
servers: list[Server] = []


def repeated(statement: str, size: int) -> str:
    return "\n".join(statement.replace("#", str(number + 1)) for number in range(size))


def seals(backups: int, files: int) -> Steps:
    with temporary_home() as home:
        host = Host(home / "repository")
        for number in range(files):
            host.write(f"{BACKUPS}/{number % backups}F/pg_data/{number}", "")
        for number in range(backups):
            host.write(f"{BACKUPS}/{number}F/backup.manifest", "")
        yield ""
        for name in ("first pass", "next pass"):
            assert host.seal() == []
            yield name
        with store.entered(host.repository):
            views.build(int(host.now))
        yield "view"
        for number in range(backups // 2):
            shutil.rmtree(host.path / BACKUPS / f"{number}F")
        yield ""
        assert host.seal() == []
        yield "pass after half have vanished"
        quarantine.begin(host.repository)
        yield "quarantine"


def importing(statement: str, size: int) -> Steps:
    fixture = contextmanager(unwrap(local_import.sides))
    with pytest.MonkeyPatch.context() as patches, fixture(None, patches) as sides:
        servers.extend([sides.source, sides.target])
        setup = f"{OWNER} CREATE TABLE one (id int PRIMARY KEY); {repeated(statement, size)}"
        sides.source.sql(setup, database="shop")
        yield ""
        assert sides.begin() == 0
        yield "copy"
        sides.require_equal()
        yield "comparison"
        sides.switch()
        yield "switch"


def restore_table(statement: str, size: int) -> Steps:
    with contextmanager(unwrap(conftest.scene))() as scene, running_server() as other:
        servers.extend([scene.server, other])
        setup = OWNER + repeated(statement, size)
        scene.happen(setup, "SELECT")
        other.sql("CREATE DATABASE shop")
        other.sql(setup, database="shop")
        yield ""
        assert scene.put_back("public.*") == ""
        yield "`--put-back`"
        with scene.database("shop") as live:
            database.load(Database(live.tools, "copy", str(other.home), other.port, "shop"), live)
        yield "`--load`"


def roles(size: int) -> Steps:
    role = "CREATE ROLE r# LOGIN PASSWORD 'x' IN ROLE pg_monitor; ALTER ROLE r# SET jit = off;"
    with running_server() as server:
        servers.append(server)
        owned = "CREATE SCHEMA AUTHORIZATION r#;"
        server.sql("SET password_encryption = md5;" + repeated(role + owned, size))
        yield ""
        saved = save(server)
        yield "save"
        stop(server)
        yield ""
        Restored(server.home).carry_over(
            saved, {"app": {}} | {f"r{n + 1}": {} for n in range(size)}
        )
        yield "carry over"
        for script in (intruder.LIST_SHARED, intruder.LOCK_OUT):
            server.run(*tools.PSQL, "-v", "own_roles={postgres}", stdin=script)
        yield "lock down a clone"


def owners_code(statement: str, size: int) -> Steps:
    with running_server() as server:
        servers.append(server)
        server.sql(f"{OWNER} {repeated(statement, size)} RESET ROLE; ANALYZE")
        yield ""
        assert ask(server, CodeInUpgrade) == []
        yield "before an upgrade"
        assert ask(server, CodeInExtension, database="postgres", extension="hstore") == []
        yield "before an extension"


def read_history(size: int) -> Steps:
    entry = partial(history.Entry, user="alice", machine="laptop", task="psql", command="pgha psql")
    entries = (entry(time=n, id=str(n), status=end) for n in range(size) for end in (None, 0))
    lines = [each.model_dump_json() for each in entries]
    yield ""
    assert len([*history.text(history.merge(dict.fromkeys("abcdef", lines)))]) > size
    yield "merge and print"


def restore_point(size: int) -> Steps:
    with running_server("-c wal_keep_size=2GB") as server:
        first = server.sql("CREATE TABLE t (n int); SELECT pg_walfile_name(pg_current_wal_lsn())")
        segment = f"INSERT INTO t SELECT generate_series(1, 50000); {wal_search.SWITCH}"
        server.sql(f"SELECT pg_create_restore_point('point'); {segment * size}")
        (server.home / "backup_label").write_text(f"(file {first})")
        fetch = ["sh", "-c", 'cp "$0/$1" "$2" 2>/dev/null', f"{server.data}/pg_wal"]
        yield ""
        with patch.dict(os.environ, PATH=f"{server.bin}:{os.defpath}"):
            points.require_unique("point", "current", server.home, fetch)
        yield "search"


CASES: dict[str, tuple[Callable[[int], Steps], int]] = {
    "Seals, files": (partial(seals, 10), 2000),
    "Seals, backups of 5 files": (lambda size: seals(size, 5 * size), 50),
    "Import, tables": (partial(importing, TABLE), 20),
    "Import, unlogged tables": (partial(importing, UNLOGGED), 20),
    "Import, large objects": (partial(importing, "SELECT lo_from_bytea(#, 'x');"), 1000),
    "Import, sequences": (partial(importing, "CREATE SEQUENCE s#; SELECT nextval('s#');"), 100),
    "restore-table, tables": (partial(restore_table, TABLE), 20),
    "restore-table, partitions": (partial(restore_table, PARTITION), 20),
    "Roles": (roles, 100),
    "Owners' code, functions": (partial(owners_code, FUNCTION), 3000),
    "Owners' code, tables with a function each": (partial(owners_code, INDEXED), 1000),
    "History, runs on six hosts": (read_history, 2000),
    "Restore point, segments": (restore_point, 10),
}


def cpu_time(pid: int) -> float:
    """Return the seconds of a process and all its descendants."""

    def ticks() -> list[str]:  # its own two, and two of the children that have ended
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]

    with suppress(OSError):  # it has just ended
        own, children = ticks(), Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        total = sum(map(int, own)) / TICKS + sum(cpu_time(int(child)) for child in children)
        return total if ticks()[2:] == own[2:] else cpu_time(pid)
    return 0


def clocks() -> tuple[float, float]:
    files = [file for server in servers for file in server.data.glob("postmaster.pid")]
    pids = [os.getpid(), *(int(file.read_text().split()[0]) for file in files)]
    return sum(map(cpu_time, pids)), time.monotonic()


if __name__ == "__main__":
    print("| Case | Usual size | Step | CPU time, usual | Tenfold | Elapsed, tenfold |")
    print("|---|---|---|---|---|---|")
    for title, (case, usual) in CASES.items():
        if sys.argv[1:] and not any(word in title for word in sys.argv[1:]):
            continue
        results = defaultdict[str, list[tuple[float, float]]](list)
        with redirect_stdout(StringIO()), patch("pgha.operations.util.screen.terminal", StringIO):
            for size in (usual, 10 * usual):
                before = clocks()
                for step in case(size):
                    now = clocks()
                    results[step].append((now[0] - before[0], now[1] - before[1]))
                    before = now
        del results[""]
        for step, ((small, _), (large, elapsed)) in results.items():
            figures = f"{small:.2f} s | {large:.2f} s | {elapsed:.1f} s"
            print(f"| {title} | {usual:,} | {step} | {figures} |", flush=True)
