"""Manual changes on a real PostgreSQL. Its catalogs list the cases, and pg_dumpall judges."""

import json
import re
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from pgha.facts.postgresql import (
    FileParameters,
    MonitoringRole,
    PoolerAccess,
    RoleLimits,
)
from pgha.model.cluster import Node
from pgha.model.procedures import adopt
from pgha.operations import pgbouncer, postgresql
from pgha.operations.checks import drift
from pgha.operations.monitoring import exporters
from pgha.operations.patroni import limits
from tests.support import harness
from tests.support.clusters import cluster_with
from tests.support.local_postgres import Server, needs_postgres, running_server
from tests.support.rendered import text_of

pytestmark = [pytest.mark.slow, needs_postgres]
CHANGES = """
WITH role AS (SELECT * FROM pg_authid WHERE oid >= 16384 AND rolname <> 'app'),
object AS (SELECT type, identity FROM (
    SELECT tableoid, oid FROM pg_namespace UNION SELECT tableoid, oid FROM pg_proc
    UNION SELECT tableoid, oid FROM pg_class) AS every, pg_identify_object(tableoid, oid, 0)
    WHERE oid >= 16384)
SELECT format('ALTER ROLE %I %s%s', rolname, CASE WHEN value = 'true' THEN 'NO' END,
    CASE key WHEN 'rolsuper' THEN 'SUPERUSER' WHEN 'rolcanlogin' THEN 'LOGIN'
    ELSE substr(key, 4) END)
FROM role, jsonb_each(to_jsonb(role)) WHERE jsonb_typeof(value) = 'boolean'
UNION SELECT format(statement, rolname) FROM role, unnest(ARRAY[
    'ALTER ROLE %I CONNECTION LIMIT 1', 'ALTER ROLE %I VALID UNTIL ''2020-01-01''',
    'DROP OWNED BY %1$I; DROP ROLE %1$I', 'GRANT pg_read_server_files TO %I', 'GRANT app TO %I',
    'GRANT ALL ON pg_authid TO %I WITH GRANT OPTION', 'GRANT SELECT (passwd) ON pg_shadow TO %I',
    'GRANT ALL ON FUNCTION pg_reload_conf TO %I', 'GRANT CREATE ON SCHEMA public TO %I',
    'GRANT ALL ON DATABASE postgres TO %I', 'GRANT ALL ON PARAMETER a.b TO %I',
    'ALTER ROLE %I SET search_path = a, b', 'ALTER ROLE %I SET a.b = ''c=d''',
    'ALTER ROLE %I IN DATABASE postgres SET role = app']) statement
UNION SELECT format('GRANT %I TO app', rolname) FROM role WHERE rolname <> 'monitoring'
UNION SELECT format('REVOKE %s FROM %I', roleid::regrole, rolname)
FROM pg_auth_members JOIN role ON member = role.oid
UNION SELECT format('REVOKE ALL ON %s %s FROM %I', type, identity, rolname)
FROM pg_shdepend JOIN role ON refobjid = role.oid, pg_identify_object(classid, objid, 0)
UNION SELECT format(statement, type, identity) FROM object, unnest(ARRAY[
    'DROP %s %s CASCADE', 'ALTER %s %s OWNER TO app']) statement
UNION SELECT format(statement, identity) FROM object, unnest(ARRAY[
    'ALTER FUNCTION %s SECURITY INVOKER', 'ALTER FUNCTION %s RESET ALL',
    'GRANT ALL ON FUNCTION %s TO app', 'GRANT ALL ON FUNCTION %s TO PUBLIC']) statement
WHERE type = 'function'
UNION VALUES ('ALTER ROLE pgbouncer PASSWORD ''a'''), ('ALTER ROLE monitoring PASSWORD ''a''')
ORDER BY 1
"""


# What the manual allows, and what these roles cannot use themselves.
KEPT = """
ALTER ROLE replicator SET statement_timeout = '1h'; ALTER ROLE monitoring SET log_statement = none;
ALTER ROLE postgres SET work_mem = '1GB'; GRANT monitoring TO app;
GRANT USAGE ON SCHEMA public TO monitoring;
REVOKE SELECT ON pg_tablespace FROM PUBLIC; GRANT SELECT ON pg_tablespace TO rewind_user;
CREATE TABLE own (); ALTER TABLE own OWNER TO monitoring; GRANT SELECT ON own TO app;
CREATE DATABASE shop; GRANT ALL ON DATABASE shop TO replicator;
ALTER ROLE replicator IN DATABASE shop SET work_mem = '1GB';
\\connect shop
CREATE TABLE orders (); GRANT SELECT ON orders TO replicator;
"""


def ask(server: Server, fact: Any, roles: Sequence[str] = ()) -> Any:
    return json.loads(
        server.sql(f"SET search_path = pg_catalog;\n\\set roles {','.join(roles)}\n{fact.query}")
    )


def steps(server: Server, is_adopted: bool) -> Iterator[list[str]]:
    """Yield the statements of each step of a deploy, after the one before has run."""
    roles = server.sql("SELECT rolname FROM pg_roles").split()
    yield [statement for name, statement in postgresql.CREATE.items() if name not in roles]
    yield [] if pgbouncer.is_granted(ask(server, PoolerAccess)) else [*pgbouncer.ACCESS]
    cluster = cluster_with(monitoring_networks=["10.9.0.0/24"])
    node = Node(cluster, cluster.host("node1"), harness.PLATFORMS["debian"], cores=2)
    requests = [each for each in limits.requests(node) if each[0] is RoleLimits or not is_adopted]
    yield [each for fact, given in requests for each in ask(server, fact, given["roles"])]
    yield [] if ask(server, MonitoringRole)["exists"] else [*exporters.CREATE_ROLE]


def deploy(server: Server, is_adopted: bool = False) -> int:
    """Return the number of steps that have changed something."""
    return len([server.sql("\n".join(each)) for each in steps(server, is_adopted) if each])


def dump(server: Server) -> set[str]:
    text = server.run("pg_dumpall", "-U", "postgres").replace(" VALID UNTIL 'infinity'", "")
    return {line for line in text.splitlines() if not line.startswith("\\")}


def test_a_deploy_notices_and_repairs_each_change_of_its_own_objects() -> None:
    with running_server() as server:
        server.sql("CREATE ROLE app")
        deploy(server)
        intact, changes = dump(server), server.sql(CHANGES).splitlines()
        assert "REVOKE ALL ON schema pgbouncer FROM pgbouncer" in changes
        for change in changes:
            server.sql(change)
            assert deploy(server), change
            assert dump(server) == intact, change
        assert not deploy(server)


@pytest.mark.parametrize(
    "change",
    [
        "GRANT EXECUTE ON FUNCTION pg_read_binary_file(text) TO app; GRANT app TO rewind_user;"
        " REVOKE EXECUTE ON FUNCTION pg_read_binary_file(text) FROM rewind_user",
        "GRANT pg_monitor TO app; GRANT app TO monitoring; REVOKE pg_monitor FROM monitoring",
    ],
)
def test_a_membership_hides_no_revoked_privilege(change: str) -> None:
    with running_server() as server:
        server.sql("CREATE ROLE app")
        deploy(server)
        server.sql(change)
        limited = ask(server, RoleLimits, limits.ROLES)
        assert limited or not ask(server, MonitoringRole)["exists"]


def test_a_deploy_keeps_what_is_the_users_own() -> None:
    with running_server() as server:
        server.sql("CREATE ROLE app")
        deploy(server)
        server.sql(KEPT)
        assert not deploy(server)


def test_a_deploy_revokes_what_a_third_role_has_granted() -> None:
    with running_server() as server:
        deploy(server)
        server.sql("""
            CREATE ROLE "d'b a"; CREATE TABLE s (); GRANT SELECT ON s TO "d'b a" WITH GRANT OPTION;
            SET ROLE "d'b a"; GRANT SELECT ON s TO replicator WITH GRANT OPTION;
            SET ROLE replicator; GRANT SELECT ON s TO monitoring;
        """)
        assert [deploy(server), deploy(server)] == [1, 0]
        assert server.sql("SELECT has_table_privilege('replicator', 's', 'SELECT')") == "f"


OLD_POOLER = """
CREATE SCHEMA pgbouncer AUTHORIZATION {0}; CREATE FUNCTION pgbouncer.auth() RETURNS int RETURN 1;
"""


@pytest.mark.parametrize("pooler", ["", "old"])
def test_an_undone_adoption_returns_the_privileges_as_they_were(pooler: str) -> None:
    script = text_of("debian", "node1", adopt.SCRIPT)
    (save,) = re.findall(r"(?s)privileges.sql\" <<'SQL'\n(.*?)\nSQL\n", script)
    (undo,) = re.findall(r"(?s)<<'SQL' \| old_sql\n(.*?)\nSQL\n", script)
    with running_server() as server:
        server.sql(f"""
            CREATE ROLE old; CREATE ROLE shop; CREATE ROLE pgbouncer; CREATE ROLE later;
            CREATE SCHEMA "it's"; GRANT ALL ON SCHEMA "it's", public TO PUBLIC;
            CREATE SCHEMA gone; GRANT ALL ON SCHEMA gone TO PUBLIC;
            GRANT EXECUTE ON FUNCTION lo_put TO shop;
            ALTER DATABASE postgres SET lock_timeout = '1h';
            {OLD_POOLER.format(pooler) if pooler else ""}
        """)
        saved = server.sql(f"SET search_path = pg_catalog;\n{save}")
        server.sql("DROP SCHEMA gone")
        before = access(server)
        deploy(server, is_adopted=True)
        server.sql("""
            REVOKE CONNECT ON DATABASE template1 FROM PUBLIC;
            REVOKE CREATE ON SCHEMA "it's", public FROM PUBLIC;
            GRANT CREATE ON SCHEMA public TO shop;
            REVOKE TEMP ON DATABASE postgres FROM PUBLIC; GRANT TEMP ON DATABASE postgres TO shop;
            REVOKE EXECUTE ON FUNCTION lo_put, lowrite FROM PUBLIC;
            GRANT CREATE ON DATABASE postgres TO later;
        """)
        assert not pooler or server.sql(f"SET ROLE {pooler}; SELECT pgbouncer.auth()") == "1"
        for _ in range(2):
            server.sql(f"SET search_path = pg_catalog;\n{saved}\n{undo}")
            assert access(server) ^ before == {"postgres|CREATE|later"}


def test_the_undo_of_an_adoption_by_0_6_ends_without_saved_privileges(tmp_path: Path) -> None:
    script = text_of("debian", "node1", adopt.SCRIPT).replace(adopt.DIRECTORY, str(tmp_path))
    (tmp_path / "begun").touch()
    stand_ins = "systemctl() { :; }; runuser() { return 3; }\n"
    subprocess.run(["sh", "-c", stand_ins + script, "run", "clean"], check=True)
    assert (tmp_path / "undone").exists()


def access(server: Server) -> set[str]:
    """Return the dump without the attributes of roles, and the privileges that it leaves out."""
    databases = server.sql(
        "SELECT datname, privilege_type, grantee::regrole"
        " FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba)))"
    )
    lines = {*dump(server), *databases.splitlines()}
    return {line for line in lines if not re.match(r"(CREATE|ALTER) ROLE \w+(;| WITH)", line)}


def test_an_undone_adoption_returns_the_roles_as_they_were() -> None:
    script = text_of("debian", "node1", adopt.SCRIPT)
    (save,) = re.findall(r"(?s)roles.sql\" <<'SQL'\n(.*?)\nSQL\n", script)
    with running_server() as server:
        server.sql("""
            ALTER ROLE postgres PASSWORD 'old'; CREATE ROLE app;
            CREATE ROLE replicator LOGIN SUPERUSER NOINHERIT PASSWORD 'it''s' CONNECTION LIMIT 5;
            CREATE ROLE monitoring CREATEDB BYPASSRLS IN ROLE app, pg_monitor;
            ALTER ROLE monitoring VALID UNTIL '2099-01-01';
            SET password_encryption = md5; CREATE ROLE pgbouncer LOGIN CREATEROLE PASSWORD 'old';
            GRANT SELECT ON pg_shadow TO pgbouncer; ALTER ROLE pgbouncer SET search_path = a, b;
        """)
        before, statements = dump(server), server.sql(save)
        deploy(server, is_adopted=True)
        server.sql("ALTER ROLE postgres PASSWORD 'new'; CREATE ROLE pgha LOGIN PASSWORD 'new'")
        assert before - dump(server)
        server.run("pg_ctl", "stop", "-D", server.data)
        single = ["--single", "-D", str(server.data), "-c", "exit_on_error=on", "postgres"]
        server.run("postgres", *single, stdin=f"{statements}\n")
        server.start()
        assert before - dump(server) == set()
        new = "SELECT rolcanlogin, rolinherit, rolpassword FROM pg_authid WHERE rolname = 'pgha'"
        assert server.sql(new) == "f|t|"


def test_a_parameter_that_differs_between_members_is_named_with_its_file() -> None:
    cluster = cluster_with()

    def of_member(name: str, base: str, own: str = "", altered: str = "") -> drift.Parameters:
        (server.data / "postgresql.base.conf").write_text(base)
        (server.data / "postgresql.auto.conf").write_text(altered)
        (server.data / "postgresql.conf").write_text(
            f"include 'postgresql.base.conf'\nwork_mem = 8MB\nprimary_slot_name = {name}\n{own}"
        )
        node = Node(cluster, cluster.host(name), harness.PLATFORMS["debian"], cores=2)
        return drift.comparable(node, ask(server, FileParameters))

    with running_server() as server:
        members = {
            "node1": of_member("node1", "Temp_File_Limit = 1GB\nwork_mem = 1MB"),
            "node2": of_member("node2", "", own="app.key = 'secret'"),
            "node3": of_member("node3", "", altered="work_mem = 2MB"),
        }
    base = server.data / "postgresql.base.conf"
    assert "secret" not in str(members)
    assert [drift.manual_parameters(name, members) for name in members] == [
        [f"temp_file_limit in {base} differs from node2 and node3"],
        [f"app.key in {server.data}/postgresql.conf differs from node1 and node3"],
        ["ALTER SYSTEM has set work_mem"],
    ]
