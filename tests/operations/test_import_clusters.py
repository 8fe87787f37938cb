"""An import whose source is a cluster of pgha, too. Both are servers on this machine."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from pgha.facts.databases import ServerObjects, TemporaryRoles
from pgha.facts.network import WRITE
from pgha.facts.rights import Rights
from pgha.model import databases
from pgha.model.databases import excess
from pgha.model.settings.databases import Objects
from pgha.operations import postgresql
from pgha.operations.sessions.importing import actions, fence
from pgha.operations.sessions.importing.move import TABLE
from pgha.operations.util.wait import within
from tests.support.clusters import cluster_with
from tests.support.local_facts import read
from tests.support.local_import import sides, sql
from tests.support.local_postgres import needs_postgres

__all__ = ["sides"]
pytestmark = [pytest.mark.slow, needs_postgres]
SETTINGS = {
    "postgresql_roles": {"app": {}, "reader": {}, "own": {"keep_password": True}},
    "postgresql_databases": {
        "shop": {
            "owner": "app", "connect": ["own"], "extensions": ["citext"],
            "schemas": {"public": {"read": ["reader"]}, "sales": {"write": ["reader"]}},
        }
    },
}  # fmt: skip
WANTED, NOTHING = databases.parse(SETTINGS), Objects({}, {})
ORDER = "SET ROLE app; INSERT INTO sales.orders DEFAULT VALUES"
FORCED = "ALTER TABLE sales.orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"
PASSWORD = "SELECT rolpassword FROM pg_authid WHERE rolname = '{}'"
MOVER = ["LOGIN", "SUPERUSER"]


def ask(server, fact, **arguments):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PGHOST", str(server.home))
        return read(fact(), psql=f"{server.bin}/psql", port=server.port, **arguments)


def deploy(server, applied=WANTED):
    """Run the statements of a deploy for roles and databases, and return them."""
    state = ask(server, ServerObjects, schemas=databases.schemas_to_read(WANTED, applied))
    changes = databases.changes(WANTED, applied, state, {"app": "x"})
    for change in changes:
        server.sql(change.sql, database=change.database)
    return changes


def drift(server):
    rights, exempt = ask(server, Rights, only=["shop"]), ask(server, TemporaryRoles)
    return [each.text for each in excess.find(WANTED, {"mover": MOVER}, rights, exempt)]


@pytest.fixture
def clusters(sides):
    sides.source.sql("DROP DATABASE shop; CREATE ROLE mover LOGIN SUPERUSER PASSWORD 'x'")
    for server in (sides.source, sides.target):
        server.sql("".join(postgresql.CREATE.values()))
        deploy(server, NOTHING)
    sql(sides.source, "SET ROLE app; CREATE TABLE sales.orders (id serial PRIMARY KEY)")
    settings = sides.primary.cluster.postgresql
    sides.primary.cluster = cluster_with(
        postgresql_version=settings.version, postgresql_port=settings.port,
        postgresql_data_dir=settings.data_dir, **SETTINGS,
    )  # fmt: skip
    return sides


@pytest.mark.parametrize("sides", [-1, 0], ids=["same", "oldest"], indirect=True)
def test_deploys_and_drift_leave_both_sides_as_they_are(clusters):
    old, new = clusters.source, clusters.target
    assert clusters.begin("mover") == 0
    for writer, follower in ((old, new), (new, old), (old, new)):
        for server in (old, new):
            assert (deploy(server), drift(server)) == ([], [])
            assert server.sql(WRITE, database="shop") == "written"
        sql(writer, ORDER)
        with pytest.raises(AssertionError, match="pgha import has closed it"):
            sql(follower, ORDER)
        clusters.require_equal()
        clusters.switch(to_cluster=follower is new)
    assert actions.finish(clusters.primary, None, keeps=True) == 0
    assert sql(new, "SELECT count(*) FROM sales.orders") == "3"
    assert (deploy(new), drift(new)) == ([], [])


def test_the_name_of_an_import_hides_nothing_from_drift(clusters):
    old, name = clusters.source, "pgha_import_1a2b3c4d"
    sql(
        old,
        f"CREATE ROLE {name}_owner LOGIN; ALTER ROLE app REPLICATION; SET ROLE app;"
        f" SELECT pg_create_physical_replication_slot('{name}');"
        f" CREATE SCHEMA {name}; GRANT USAGE ON SCHEMA {name} TO reader",
    )
    lines = "\n".join(drift(old))
    assert f"role {name}_owner can log in" in lines
    assert f"role reader has USAGE ON SCHEMA {name}" in lines


def test_the_name_of_a_running_import_hides_nothing_from_drift(clusters):
    assert clusters.begin("mover") == 0
    name = clusters.target.sql(f"SELECT state->>'name' FROM {TABLE}")
    sql(
        clusters.target,
        f"CREATE ROLE {name} LOGIN; CREATE ROLE {name}_owner LOGIN;"
        f" CREATE SCHEMA IF NOT EXISTS {name}; GRANT USAGE ON SCHEMA {name} TO reader",
    )
    lines = "\n".join(drift(clusters.target))
    assert f"role {name} can log in" in lines
    assert f"role {name}_owner can log in" in lines
    assert f"role reader has USAGE ON SCHEMA {name}" in lines


def test_the_role_of_a_confined_subscription_is_no_drift(clusters):
    sql(clusters.source, FORCED)
    assert clusters.begin("mover") == 0
    assert [role.endswith("_owner") for role in ask(clusters.target, TemporaryRoles)] == [True]
    assert drift(clusters.target) == []
    owner = "SELECT subowner FROM pg_subscription"  # with another one, its copies would start again
    before = clusters.target.sql(owner)
    assert actions.resume(clusters.primary, None) == 0
    assert clusters.target.sql(owner) == before


def test_only_a_role_that_waits_for_its_password_gets_that_of_the_source(clusters):
    old, new = clusters.source, clusters.target
    old.sql("ALTER ROLE own PASSWORD 'y'; ALTER ROLE reader PASSWORD 'y'")
    others = [new.sql(PASSWORD.format(role)) for role in ("app", "reader")]
    assert clusters.begin("mover") == 0
    assert new.sql(PASSWORD.format("own")) == old.sql(PASSWORD.format("own"))
    assert [new.sql(PASSWORD.format(role)) for role in ("app", "reader")] == others


def test_what_pgha_keeps_in_the_source_is_not_copied(clusters):
    clusters.source.sql(
        "CREATE ROLE pgha_psql_1a2b LOGIN IN ROLE app; ALTER DATABASE shop SET pgha.slots = 'cdc'"
    )
    assert clusters.begin("mover") == 0
    own = "SELECT to_regrole('pgha_psql_1a2b'), current_setting('pgha.slots', true)"
    assert sql(clusters.target, own) == "|"


@pytest.mark.parametrize(("copies", "expected"), [("on", "t"), ("off", "f")])
def test_slots_survive_a_failover_where_replicas_copy_them(clusters, copies, expected):
    for server in (clusters.source, clusters.target):
        server.sql(f"ALTER SYSTEM SET sync_replication_slots = {copies}; SELECT pg_reload_conf()")
    assert clusters.begin("mover") == 0
    survives = "SELECT failover FROM pg_replication_slots WHERE slot_name ^@ 'pgha'"
    for writer in (clusters.source, clusters.target, clusters.source):
        assert writer.sql(survives) == expected
        clusters.switch(to_cluster=writer is clusters.source)


def test_pooled_sessions_end_after_each_change_of_the_default(clusters):
    seen = []
    default = "SELECT setconfig FROM pg_db_role_setting WHERE setrole = 0"
    clusters.primary.end_pooled = lambda name: seen.append((name, clusters.target.sql(default)))
    assert clusters.begin("mover") == 0
    clusters.switch()
    clusters.switch(to_cluster=False)
    closed = ("shop", "{default_transaction_read_only=on}")
    assert seen == [closed, ("shop", ""), closed]


def test_the_way_back_is_saved_after_the_replicas_of_the_source_have_all_rows(
    clusters, monkeypatch
):
    old, standbys = clusters.source, "ALTER SYSTEM SET synchronous_standby_names = '{}'"
    sql(old, "ALTER TABLE sales.orders ALTER id DROP DEFAULT; DROP SEQUENCE sales.orders_id_seq")
    assert clusters.begin("mover") == 0
    clusters.switch()

    def lose_replicas(side, close=fence.close):
        close(side)
        old.sql(f"{standbys.format('lost')}; SELECT pg_reload_conf()")

    def state_while_waiting():
        waits = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        assert within(lambda: old.sql(waits), 60)
        is_switched = clusters.target.sql("SELECT state -> 'is_switched' FROM pgha_import.imports")
        old.sql(f"{standbys.format('')}; SELECT pg_reload_conf()")
        return is_switched

    monkeypatch.setattr(fence, "close", lose_replicas)
    with ThreadPoolExecutor() as pool:
        state = pool.submit(state_while_waiting)
        clusters.switch(to_cluster=False)
    assert state.result() == "true"


@pytest.mark.parametrize(("side", "suffix"), [("target", ""), ("source", "_owner")])
def test_a_role_that_has_taken_a_name_of_the_import_gets_no_rights(clusters, side, suffix):
    sql(clusters.source, FORCED)
    assert clusters.begin("mover") == 0
    server = getattr(clusters, side)
    name = clusters.target.sql(f"SELECT state->>'name' FROM {TABLE}") + suffix
    server.sql(f"CREATE ROLE manager CREATEROLE; SET ROLE manager; CREATE ROLE {name}")
    clusters.switch()
    assert server.sql(f"SELECT pg_has_role('manager', '{name}', 'MEMBER')") == "f"
    sql(clusters.target, "INSERT INTO sales.orders DEFAULT VALUES")
    clusters.require_equal()


def test_the_way_back_of_0_6_0_is_no_drift_and_continues(clusters):
    assert clusters.begin("mover") == 0
    clusters.switch()
    name = clusters.target.sql(f"SELECT state->>'name' FROM {TABLE}")
    clusters.target.sql(f"ALTER ROLE {name} RESET ALL")  # that release has set no mark
    assert drift(clusters.target) == []
    clusters.switch(to_cluster=False)
    clusters.switch()
    sql(clusters.target, ORDER)
    clusters.require_equal()


def test_a_database_without_tables_keeps_the_privileges_on_its_schemas(sides):
    sql(sides.source, "GRANT ALL ON SCHEMA public TO other; SELECT lo_create(0)")
    assert sides.begin() == 0
    sides.require_equal()


def test_a_grant_to_the_login_of_the_way_back_prevents_no_later_step(clusters):
    assert clusters.begin("mover") == 0
    clusters.switch()
    name = clusters.target.sql(f"SELECT state->>'name' FROM {TABLE}")
    sql(clusters.target, f"GRANT SELECT ON sales.orders TO {name}")
    clusters.switch(to_cluster=False)
    clusters.switch()
    clusters.require_equal()
    sql(clusters.target, f"GRANT SELECT ON sales.orders TO {name}")
    assert actions.finish(clusters.primary, None, keeps=True) == 0
    assert clusters.target.sql(f"SELECT to_regrole('{name}')") == ""
