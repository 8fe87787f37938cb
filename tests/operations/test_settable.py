"""What only looks at a cluster works, and takes no bait, whatever its roles and owners have set."""

import subprocess
from functools import partial
from importlib import import_module
from inspect import signature
from typing import Any

import pytest

from pgha.agents.findings import postgres as agent
from pgha.agents.findings.model import Settings
from pgha.facts.each_database import EachDatabase
from pgha.facts.host_needs import HostLacks
from pgha.facts.postgresql import Query
from pgha.facts.upgrades import OldestTransaction
from pgha.model.postgres import session
from pgha.operations.findings import OF_DATABASE
from pgha.operations.util import files
from tests.support import settable
from tests.support.clusters import ROOT
from tests.support.local_facts import read
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]
UNDEFINED_FILE = "58P01"  # such as the optional files of libpq
for _path in (ROOT / "pgha/facts").glob("[a-z]*.py"):
    import_module(f"pgha.facts.{_path.stem}")
QUERIES: list[Any] = [*EachDatabase.__subclasses__(), *Query.__subclasses__()]
FACTS = [fact for fact in QUERIES if [*signature(fact().command).parameters] == ["psql", "port"]]


class Baited:
    def __init__(self, server):
        self.server, self.folder = server, str(server.home)
        self.arguments = {"psql": f"{server.bin}/psql", "port": server.port}
        self.databases = settable.fill(server.sql, self.folder)

    def shell(self, command):
        return subprocess.check_output(["sh", "-c", command], text=True).strip()

    def fired(self):
        return self.shell(settable.fired_script(self.folder))


@pytest.fixture(scope="module")
def filled():
    with running_server() as server:
        yield Baited(server)


@pytest.fixture
def baited(filled, monkeypatch):
    monkeypatch.setenv("PGHOST", filled.folder)
    (filled.server.home / settable.MARK).unlink(missing_ok=True)
    filled.shell(settable.files_script(filled.folder))
    return filled


def test_each_column_of_the_catalogs_has_a_bait_or_a_reason(baited):
    database = session.dbname(baited.databases[0])
    version = int((baited.server.data / "PG_VERSION").read_text())
    psql = f"{session.psql(baited.arguments['psql'], baited.server.port, version)} -d {database}"

    lacking = subprocess.check_output(
        ["sh", "-c", psql], input=settable.UNBAITED, text=True
    ).split()
    excused = " ".join(settable.WITHOUT_BAIT.values()).split()
    assert "pg_proc.probin" in lacking
    # Before PostgreSQL 16, only a superuser can subscribe.
    assert [c for c in lacking if c not in excused and (version > 15 or "subscr" not in c)] == []


def test_each_database_has_most_parameters(baited):
    counts = baited.server.sql("SELECT cardinality(setconfig) FROM pg_db_role_setting").split()
    assert len(counts) == 2 * settable.ROUNDS
    assert min(map(int, counts)) > 100


def test_the_baits_fire_for_a_careless_superuser(baited):
    with pytest.raises(AssertionError):
        baited.server.sql(f"LOAD '{baited.folder}/{settable.MARK}.parameter'")
    assert baited.fired() == "bait.parameter was read"
    baited.shell(f'echo "{baited.databases[0].rpartition("!")[2]}"')
    assert "a name was run" in baited.fired()


@pytest.mark.parametrize("fact", FACTS, ids=lambda fact: fact.__name__)
def test_a_fact_answers(baited, fact):
    try:
        answer = read(fact(), **baited.arguments)
    finally:
        assert baited.fired() == ""
    assert answer is not None or fact is OldestTransaction  # there is none
    if fact is HostLacks:
        assert [each for each in answer if each.sqlstate != UNDEFINED_FILE] == []


@pytest.mark.parametrize("number", range(settable.ROUNDS))
def test_the_findings_read_a_database(baited, monkeypatch, number):
    scripts = {name: files.render(f"findings/{name}.sql.j2") for name in OF_DATABASE}
    server = baited.server
    settings = Settings(str(server.data), baited.folder, server.port, "", 1, {}, {}, scripts)
    with monkeypatch.context() as patch:  # the service runs as postgres
        patch.setattr(subprocess, "run", partial(subprocess.run, user="postgres"))
        findings = agent.findings(settings, scripts, baited.databases[number])
    assert baited.fired() == ""
    assert [each for each in findings if each.kind == "unreadable"] == []
