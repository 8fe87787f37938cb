"""Neither a check nor a guard complains about a healthy cluster with Debian's extensions.

The packages come from the hosts' own list, a sample at a time. Each extension gets a database.
PGHA_RELEASE tests an earlier commit.
"""

import json
import os
import re
import shlex
from collections import defaultdict

import pytest

from pgha.model.sql import name_of
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.folder import Folder
from tests.e2e.support.sampling import sample
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long

VERSION = 17  # that of Debian 13
NODES = ["node1", "node2"]
LIST = f"apt-cache pkgnames | grep -E '^postgresql-({VERSION}-.*|pl.*-{VERSION})$'"
SHARED, SESSION, LOCAL = (f"{kind}_preload_libraries" for kind in ("shared", "session", "local"))
# What the documentation of a package requires. Libraries are added to those of the others.
PARAMETERS: dict[str, dict[str, str]] = {
    "age": {SESSION: "age"},
    "bgw-replstatus": {SHARED: "bgw_replstatus"},
    "credcheck": {SHARED: "credcheck", "credcheck.encrypted_password_allowed": "on"},
    "cron": {SHARED: "pg_cron", "cron.database_name": "pg_cron"},
    "decoderbufs": {SHARED: "decoderbufs"},
    "mobilitydb": {SHARED: "postgis-3", "max_locks_per_transaction": "128"},
    "omnidb": {SHARED: "omnidb_plpgsql_debugger"},
    "partman": {SHARED: "pg_partman_bgw", "pg_partman_bgw.dbname": "pg_partman"},
    "pg-failover-slots": {SHARED: "pg_failover_slots", "hot_standby_feedback": "on"},
    "pg-hint-plan": {SHARED: "pg_hint_plan"},
    "pg-qualstats": {SHARED: "pg_qualstats"},
    "pg-stat-kcache": {SHARED: "pg_stat_statements,pg_stat_kcache"},
    "pg-wait-sampling": {SHARED: "pg_wait_sampling"},
    "pgaudit": {SHARED: "pgaudit"},
    "pgauditlogtofile": {SHARED: "pgaudit,pgauditlogtofile"},
    "pgextwlist": {LOCAL: "pgextwlist"},
    "pglogical": {SHARED: "pglogical"},
    "pglogical-ticker": {SHARED: "pglogical,pglogical_ticker"},
    "pgmemcache": {SHARED: "pgmemcache"},
    "pgnodemx": {SHARED: "pgnodemx"},
    "pgtt": {SESSION: "pgtt"},
    "pldebugger": {SHARED: "$libdir/plugin_debugger"},
    "powa": {SHARED: "pg_stat_statements,powa"},
    "preprepare": {LOCAL: "pre_prepare"},
    "repmgr": {SHARED: "repmgr"},
    "set-user": {SHARED: "set_user"},
    "show-plans": {SHARED: "pg_show_plans"},
    "squeeze": {SHARED: "pg_squeeze"},
    "timescaledb": {SHARED: "timescaledb"},
}
BASE = {
    "shared_buffers": "64MB",
    "max_wal_size": "256MB",
    "wal_level": "logical",
    "max_worker_processes": "64",
}
BAD = ("warning", "failed")
COMPLAINT = re.compile("could not|would not|unknown")
# Not the archive command, which gets a signal when Patroni stops the old primary.
CRASH = re.compile(r"\(PID \d+\) was terminated by signal|terminating any other active server")
# These refuse to be loaded, or crash the server, in ways that are harmless with all others.
DELICATE = ("age", "pgtt", "pldebugger", "plpgsql-check")
SNAKEOIL = f"postgresql-{VERSION}-snakeoil"  # it needs ClamAV's signatures from the internet


def parameters(packages: list[str]) -> dict[str, str]:
    values = defaultdict(list, {SHARED: ["pg_stat_statements"]})
    for package in packages:
        for name, value in PARAMETERS.get(package.partition(f"{VERSION}-")[2], {}).items():
            values[name] += value.split(",")
    return BASE | {name: ",".join(dict.fromkeys(words)) for name, words in values.items()}


def compatible(libraries: str) -> str:
    """Leave out each library with which PostgreSQL itself fails beside the earlier ones."""
    programs, kept = f"/usr/lib/postgresql/{VERSION}/bin", list[str]()
    bed.on("node1", f"{programs}/initdb -N /var/tmp/probe", user="postgres")
    for library in libraries.split(","):
        value = shlex.quote(",".join([*kept, library]))
        start = f"{programs}/postgres --single -D /var/tmp/probe --{SHARED}={value} postgres"
        if bed.on("node1", f"{start} >/dev/null && echo starts", check=False, user="postgres"):
            kept.append(library)
    print("left out:", {*libraries.split(",")} - {*kept})
    return ",".join(kept)


def create_extensions(primary: str) -> None:
    """Create all that PostgreSQL offers. Those that it refuses need more than their package."""
    query = "SELECT name FROM pg_available_extensions WHERE name !~ '-3$|^plpgsql$'"
    names = bed.sql(primary, query).split()
    script = "".join(
        f"CREATE DATABASE {name} STRATEGY file_copy;\n"
        f"\\c {name}\nCREATE EXTENSION {name} CASCADE;\n"
        for name in map(name_of, names)
    )
    # With age loaded, each DROP in an extension's script would fail.
    options = f"PGOPTIONS='-c {SESSION}= -c statement_timeout=20s'"
    psql = f"cd / && {options} runuser -u postgres -- psql -Xq 2>&1"
    errors = re.findall("ERROR: .*", bed.on(primary, psql, stdin=script, timeout=600))
    print(len(names), "extensions", *errors, sep="\n")
    assert len(errors) < len(names) / 10


@pytest.fixture(scope="module")
def folder() -> Folder:
    states.enter_bare(True, PGHA_SHARED="1")
    folder = Folder(STATE / bed.NAME / "extensions")
    folder.create()
    program = folder.path / "pgha"
    program.write_text(f'#!/bin/sh\nexec {control.program()} "$@"\n')
    program.chmod(0o755)
    folder.environment["PATH"] = f"{folder.path}:{os.environ['PATH']}"
    folder.configure(
        packages_source="distribution", postgresql_version=VERSION, postgresql_parameters=BASE
    )
    folder.describe(NODES, "node3", haproxy="_nodes[:1]", pgbackrest="pgbackrest")
    folder.run("pgha deploy -y")
    return folder


def complaints(folder: Folder) -> list[str]:
    checks = json.loads(folder.shell("pgha check --json 2>/dev/null").stdout)["checks"]
    return ["{name}: {evidence}".format(**each) for each in checks if each["status"] in BAD]


def test_a_deploy_restarts_the_members_with_the_libraries(folder: Folder) -> None:
    offered = sorted({*bed.on("node1", LIST).split()} - {SNAKEOIL})
    assert len(offered) > 80
    packages = sample(offered, always=[f"postgresql-{VERSION}-{name}" for name in DELICATE])
    folder.configure(postgresql_packages=packages)
    folder.run("pgha deploy -y --phases packages")
    values = parameters(packages)
    folder.configure(postgresql_parameters=values | {SHARED: compatible(values[SHARED])})
    assert not COMPLAINT.search(folder.run("pgha deploy -y"))
    create_extensions(folder.primary())


def test_no_check_complains(folder: Folder) -> None:
    assert complaints(folder) == []
    for node in NODES:
        assert not CRASH.search(folder.run(f"pgha logs {node} --lines 5000"))


@pytest.mark.parametrize("command", ["restart node1", "switchover", "drift"])
def test_no_guard_complains(folder: Folder, command: str) -> None:
    output = folder.run(f"pgha {command}{'' if command == 'drift' else ' -y'}")
    assert not COMPLAINT.search(output)
