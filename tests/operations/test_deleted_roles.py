"""A role that leaves the settings: the records, the plan, and the SQL on a real server."""

import json
from collections.abc import Callable, Iterator
from typing import Any

import psycopg
import pytest

from pgha.facts.databases import RoleAccess, ServerObjects
from pgha.model.cluster import Node
from pgha.model.databases import deleted_roles
from pgha.model.databases.deleted_roles import FORMER, Access
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.sql import UNFINISHED
from pgha.operations import record as recording
from pgha.operations.postgresql import databases
from pgha.operations.postgresql import deleted_roles as steps
from pgha.operations.postgresql.deleted_roles import ENDS, POSTPONES, REJECTS, RETURNS
from pgha.operations.sessions.importing.move import CREATE_TABLE, TABLE
from tests.support import fact_values, harness, server_states
from tests.support.clusters import SECRETS, cluster_with
from tests.support.local_facts import read
from tests.support.local_postgres import Server, needs_postgres, running_server

ALICE = {"app": {}, "alice": {"createdb": True}}
ABSENT = {"app": {}, "alice": {"state": "absent"}}
DELAYED = {"data": {"node3": {"replica_delay": "4h"}}}
Deployed = Callable[..., None]


def settings(*history: dict[str, Any]) -> dict[str, Any]:
    """Return the recorded settings after a deploy of each of these postgresql_roles."""
    recorded: dict[str, Any] = {}
    for roles in history:
        new = record.settings(cluster_with(postgresql_roles=roles))
        recorded = deleted_roles.remembered(new, [recorded])
    return recorded


@pytest.fixture
def deployed(monkeypatch: pytest.MonkeyPatch) -> Deployed:
    def deploy(*history: dict[str, Any], host: str = "node1") -> None:
        recording.applied[host] = Record(host, settings=settings(*history))

    monkeypatch.setattr(recording, "applied", {})
    return deploy


def access(**values: Any) -> Access:
    nothing = Access(
        in_recovery=False, logins=[], locked=[], connected=[], databases={}, subscriptions=[],
        memberships=[],
    )  # fmt: skip
    return {**nothing, **values}  # type: ignore[typeddict-item]


# --- records ------------------------------------------------------------------------------------


def test_a_record_keeps_a_deleted_role_until_the_settings_name_it() -> None:
    assert FORMER not in settings(ALICE, ALICE)
    assert [*settings(ALICE, {"app": {}}, {"app": {}})[FORMER]] == ["alice"]
    assert FORMER not in settings(ALICE, {"app": {}}, ALICE)
    assert [*settings(ALICE, ABSENT, {"app": {}})[FORMER]] == ["alice"]


def written(operation: Callable[..., None], **case: Any) -> dict[str, Any]:
    outcome = harness.run(operation, {"facts": {"FilesAndUnits": {}}, **case})
    return dict(json.loads(outcome.files[record.FILE])["settings"])


def test_a_record_gets_the_deleted_roles_of_other_hosts(deployed: Deployed) -> None:
    deployed({"app": {}})
    deployed(ALICE, host="node2")
    assert [*written(recording.save_objects)[FORMER]] == ["alice"]


def test_a_role_is_recorded_before_it_is_created(deployed: Deployed) -> None:
    deployed({"app": {}})
    new = written(recording.save_new_roles, cluster={"postgresql_roles": ALICE})
    assert ([*new["postgresql_roles"]], [*new[FORMER]]) == (["app"], ["alice"])


# --- the plan -----------------------------------------------------------------------------------


def on_node1(function: Callable[[Node], Any], facts: dict[str, Any], **case: Any) -> Any:
    cluster = cluster_with(**case.get("cluster", {}))
    here = harness.FakeHost("node1", facts, cluster, harness.Outcome())
    here.data = here.data | case.get("options", {})
    with harness._fake_pyinfra({"active": ["node1"], **case}, cluster, here):
        return function(Node(cluster, cluster.host("node1"), harness.PLATFORMS["debian"]))


@pytest.mark.parametrize(
    ("state", "case", "cost"),
    [
        (access(logins=["alice"]), {}, ENDS),
        (access(logins=["alice"]), {"options": {"phases": "etcd"}}, POSTPONES),
        (access(logins=["alice"], in_recovery=True), {}, POSTPONES),
        (access(connected=["alice"], in_recovery=True), {}, ENDS),
        (None, {}, POSTPONES),
        (access(), {}, None),
    ],
)
def test_the_plan_says_whether_the_access_ends(
    deployed: Deployed, state: Access | None, case: dict[str, Any], cost: str | None
) -> None:
    deployed(ALICE)
    assert on_node1(steps.plan, {"RoleAccess": state}, **case) == (
        {cost: ["alice"]} if cost else {}
    )


def test_the_plan_names_a_role_that_returns(deployed: Deployed) -> None:
    deployed(ALICE, {"app": {}})
    cluster = {"postgresql_roles": ALICE}
    locked = {"RoleAccess": access(locked=["alice"])}
    assert on_node1(steps.plan, locked, cluster=cluster) == {RETURNS: ["alice"]}
    never_created = {"RoleAccess": access()}
    assert on_node1(steps.plan, never_created, cluster=cluster) == {}


def test_the_plan_of_a_dedicated_replica_alone(deployed: Deployed) -> None:
    def plan(**values: Any) -> Any:
        peers = {"node3": {"RoleAccess": access(in_recovery=True, logins=["alice"], **values)}}
        return on_node1(steps.plan, {}, cluster=DELAYED, active=["node3"], peers=peers)

    deployed(ALICE)
    assert plan() == {REJECTS: ["alice"]}
    with pytest.raises(ClusterError, match="owns the database shop") as refusal:
        plan(databases={"shop": "alice"})
    assert "login" not in refusal.value.hint


def test_an_owner_is_refused_unless_the_settings_replace_it(deployed: Deployed) -> None:
    deployed(ALICE)
    facts = {"RoleAccess": access(logins=["alice"], databases={"shop": "alice"})}
    with pytest.raises(ClusterError, match=r"alice is missing .* but owns the database shop"):
        on_node1(steps.plan, facts)
    assert "owns the database shop" in str(harness.run(steps.revoke, {"facts": facts}).refusal)
    replaced = {"postgresql_databases": {"shop": {"owner": "app"}}}
    assert on_node1(steps.plan, facts, cluster=replaced) == {ENDS: ["alice"]}


# --- operations ---------------------------------------------------------------------------------


def test_a_restore_locks_out_only_what_deploys_have_locked_out(deployed: Deployed) -> None:
    deployed(ALICE | {"owner": {}}, {"app": {}, "new": {}})
    state = access(logins=["alice", "new", "owner"], databases={"shop": "owner"})
    case = {"facts": {"RoleAccess": state}, "arguments": {"is_restore": True}}
    assert harness.run(steps.revoke, case).logs == ['ALTER ROLE "alice" NOLOGIN;']


def test_a_restore_locks_out_an_absent_role(deployed: Deployed) -> None:
    deployed(ALICE, {"app": {}}, ABSENT)
    case = {"facts": {"RoleAccess": access(logins=["alice"])}, "arguments": {"is_restore": True}}
    outcome = harness.run(steps.revoke, case | {"cluster": {"postgresql_roles": ABSENT}})
    assert outcome.logs == ['ALTER ROLE "alice" NOLOGIN;']


@pytest.mark.parametrize(
    ("member", "logins", "ends_sessions", "disconnects"),
    [
        ("node2", ["alice"], False, False),
        ("node2", [], True, True),
        ("node3", ["alice"], True, False),
    ],
)
def test_a_replica_alone_disconnects_only_a_role_that_it_refuses(
    deployed: Deployed, member: str, logins: list[str], ends_sessions: bool, disconnects: bool
) -> None:
    deployed(ALICE)
    facts = {"RoleAccess": access(in_recovery=True, logins=logins, connected=["alice"])}
    peers = {"haproxy": {"PoolerRows": [{"user": "alice", "id": "7"}]}}
    case = {"cluster": DELAYED, "host": member, "active": [member], "facts": facts, "peers": peers}
    assert bool(harness.run(steps.end_sessions, case).commands) == ends_sessions
    assert bool(harness.run(steps.disconnect_clients, case).commands) == disconnects


def test_drift_exempts_only_deleted_roles_and_that_of_an_import(deployed: Deployed) -> None:
    deployed(ALICE)
    login = {"privilege": "LOGIN", "kind": "", "name": "", "database": "postgres", "revoke": ""}
    rights = [login | {"role": n} for n in ("alice", "pgha_import_1a2b", "pgha_import_other")]
    facts = {"Rights": rights, "TemporaryRoles": ["pgha_import_1a2b"]}
    assert [each.role for each in on_node1(databases.excess_access, facts)] == ["pgha_import_other"]


def test_a_replica_ends_sessions_after_it_has_replayed_nologin(
    deployed: Deployed, monkeypatch: pytest.MonkeyPatch
) -> None:
    revoked = set[str]()
    monkeypatch.setattr(steps, "_revoked", lambda: revoked)
    deployed(ALICE)
    harness.run(steps.revoke, {"facts": {"RoleAccess": access(logins=["alice"])}})
    behind = access(in_recovery=True, logins=["alice"], connected=["alice"])
    outcome = harness.run(steps.end_sessions, {"host": "node2", "facts": {"RoleAccess": behind}})
    assert outcome.commands == []
    assert "this replica to replay NOLOGIN" in str(outcome.refusal)


def test_a_role_that_returns_gets_only_what_its_new_entry_says(
    deployed: Deployed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delitem(fact_values.EXPAND, "ServerObjects")
    deployed(ALICE, {"app": {}})
    locked = server_states.role(login=False, createdb=True)
    facts = {"ServerObjects": server_states.server({"alice": locked}), "StatementError": None}
    cluster = {"postgresql_roles": {"app": {}, "alice": {"keep_password": True}}}
    on_node1(lambda node: databases.refuse_unsafe(node, SECRETS), facts, cluster=cluster)
    outcome = harness.run(databases.apply, {"facts": facts, "cluster": cluster})
    assert 'ALTER ROLE "alice" LOGIN NOCREATEDB;' in outcome.logs


# --- a real server ------------------------------------------------------------------------------


@pytest.fixture
def server() -> Iterator[Server]:
    with running_server("-c wal_level=logical -c max_prepared_transactions=1") as running:
        yield running


def ask(server: Server, fact: Any, **arguments: Any) -> Any:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PGHOST", str(server.home))
        return read(fact(), psql=f"{server.bin}/psql", port=server.port, **arguments)


def connect(server: Server, user: str, **options: Any) -> psycopg.Connection[Any]:
    place: dict[str, Any] = {"host": str(server.home), "port": server.port, "dbname": "postgres"}
    return psycopg.connect(user=user, autocommit=True, **place | options)


def lock_out(server: Server, *names: str) -> None:
    transactions = deleted_roles.revoke(names, ask(server, RoleAccess, roles=names))
    script = deleted_roles.script(names, transactions)
    server.sql("\n".join(["SET statement_timeout = '20s';", *script]))


@needs_postgres
def test_an_open_transaction_of_the_role_does_not_keep_its_login(server: Server) -> None:
    server.sql("CREATE ROLE alice LOGIN")
    with connect(server, "alice") as session:
        session.execute("BEGIN; ALTER ROLE alice PASSWORD 'x'")
        lock_out(server, "alice")
        session.close()
    assert ask(server, RoleAccess, roles=["alice"]) == access(locked=["alice"])


@needs_postgres
def test_a_blocker_is_named_and_other_roles_lose_their_access(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deleted_roles, "LOCK_TIMEOUT", "50ms")
    server.sql("CREATE ROLE alice LOGIN; CREATE ROLE bob LOGIN IN ROLE pg_monitor")
    server.sql("BEGIN; ALTER ROLE alice PASSWORD 'x'; PREPARE TRANSACTION 'mine'", user="alice")
    with pytest.raises(AssertionError, match=r"alice.*lock timeout\n.*prepared transaction 'mine'"):
        lock_out(server, "alice", "bob")
    assert ask(server, RoleAccess, roles=["bob"]) == access(locked=["bob"])
    server.sql("ROLLBACK PREPARED 'mine'")
    with connect(server, "postgres") as session:
        session.execute("BEGIN; ALTER ROLE alice PASSWORD 'x'")
        with pytest.raises(AssertionError, match=rf"roles: process {session.info.backend_pid}\."):
            lock_out(server, "alice")


@needs_postgres
def test_the_owner_of_an_enabled_subscription_is_refused(server: Server) -> None:
    def check(**roles: dict[str, str]) -> None:
        wanted = server_states.page({"app": {}, **roles}, {})
        deleted_roles.require_no_owner(wanted, ask(server, RoleAccess, roles=["alice"]))

    server.sql(
        f"""CREATE ROLE alice LOGIN SUPERUSER; SET ROLE alice; CREATE SUBSCRIPTION feed
        CONNECTION 'host={server.home} port={server.port}' PUBLICATION p WITH (connect = false)"""
    )
    check()
    server.sql("ALTER SUBSCRIPTION feed ENABLE")
    with pytest.raises(ClusterError, match="owns the subscription feed in the database postgres"):
        check()
    check(alice={})  # she is back in the settings


@needs_postgres
def test_a_deploy_lets_no_role_into_a_database_that_is_being_loaded(server: Server) -> None:
    names = ("dumped", "restored", "subscribed", "commented", "loaded")
    server.sql(
        "".join(f"CREATE DATABASE {n}; REVOKE ALL ON DATABASE {n} FROM PUBLIC;" for n in names)
        + f"COMMENT ON DATABASE commented IS '{UNFINISHED}';"
        + "REVOKE CONNECT ON DATABASE restored, dumped FROM postgres;"
        + f"""{CREATE_TABLE}; COMMENT ON DATABASE restored IS '{UNFINISHED}'; INSERT INTO {TABLE}
        VALUES ('dumped', '{{"is_dump": true}}'), ('subscribed', '{{"is_dump": false}}'),
        ('loaded', '{{"is_dump": true}}')"""
    )
    entry = {"owner": "app", "connect": ["guest"]}
    wanted = server_states.page({"app": {}, "guest": {}}, dict.fromkeys(names, entry))
    statements = server_states.sql(wanted, ask(server, ServerObjects, schemas={}))
    server.sql(f"TRUNCATE {TABLE}")
    assert sorted(each for each in statements if each.startswith("GRANT CONNECT")) == [
        f'GRANT CONNECT ON DATABASE "{name}" TO "guest";'
        for name in ("commented", "loaded", "subscribed")
    ]


@needs_postgres
def test_a_role_loses_login_memberships_and_sessions_and_others_lose_nothing(
    server: Server,
) -> None:
    names = ["Jane@corp", "group", "never_created"]
    server.sql(
        """CREATE ROLE "Jane@corp" LOGIN REPLICATION; CREATE ROLE app LOGIN; CREATE ROLE boss;
        CREATE ROLE "a""b"; CREATE ROLE "group" IN ROLE pg_monitor;
        GRANT "a""b" TO boss WITH ADMIN OPTION; SET ROLE boss;
        GRANT "a""b" TO "Jane@corp" WITH ADMIN OPTION; SET ROLE "Jane@corp";
        GRANT "a""b" TO app, "group"; RESET ROLE; GRANT pg_read_all_data TO "Jane@corp";
        CREATE TABLE own (); ALTER TABLE own OWNER TO "Jane@corp";"""
    )
    with (
        connect(server, "Jane@corp") as session,
        connect(server, "Jane@corp", replication="true") as stream,
        connect(server, "app") as other,
    ):
        before = ask(server, RoleAccess, roles=names)
        assert deleted_roles.with_access(names, before) == ["Jane@corp", "group"]
        lock_out(server, *names)
        assert ask(server, RoleAccess, roles=names) == access(locked=["Jane@corp", "group"])
        for connection in (session, stream):
            with pytest.raises(psycopg.OperationalError):
                connection.execute("SHOW port")
        assert other.execute("""SELECT pg_has_role('a"b', 'USAGE')""").fetchone() == (True,)
    with pytest.raises(psycopg.OperationalError, match="not permitted to log in"):
        connect(server, "Jane@corp")
    assert server.sql("SELECT tableowner FROM pg_tables WHERE tablename = 'own'") == "Jane@corp"


@needs_postgres
def test_a_dedicated_replica_rejects_a_role_that_can_still_log_in(
    server: Server, deployed: Deployed
) -> None:
    deployed(ALICE)
    cluster = cluster_with(**DELAYED)
    nodes = (Node(cluster, host, harness.PLATFORMS["debian"]) for host in cluster.postgres_members)
    *usual, delayed = map(steps.rejections, nodes)
    assert not any(usual)
    server.sql("CREATE ROLE alice LOGIN")
    (server.data / "pg_hba.conf").write_text("\n".join([*delayed, "local all all trust"]))
    server.crash()
    with pytest.raises(psycopg.OperationalError, match="rejects connection"):
        connect(server, "alice")
