"""Manual changes on a real PostgreSQL. Its catalogs list the cases, and pg_dumpall judges."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from facts.postgresql import FileParameters, MonitoringRole, PoolerAccess, Query, RoleLimits
from operations import pgbouncer, postgresql
from operations.checks import drift
from operations.monitoring import exporters
from operations.patroni import limits
from pgha.cluster import Node
from tests.support import harness
from tests.support.clusters import cluster_with
from tests.support.local_postgres import Server, needs_postgres, running_server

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
    'DROP OWNED BY %1$I; DROP ROLE %1$I']) statement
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
UNION VALUES ('GRANT TEMPORARY ON DATABASE postgres TO PUBLIC'),
    ('ALTER ROLE pgbouncer PASSWORD ''a'''), ('ALTER ROLE monitoring PASSWORD ''a''')
ORDER BY 1
"""


def ask(server: Server, fact: type[Query[Any]]) -> Any:
    return json.loads(server.sql(f"\\set roles {','.join(limits.ROLES)}\n{fact.query}"))


def steps(server: Server) -> Iterator[list[str]]:
    """Yield the statements of each step of a deploy, after the one before has run."""
    roles = server.sql("SELECT rolname FROM pg_roles").split()
    yield [statement for name, statement in postgresql.CREATE.items() if name not in roles]
    yield [] if pgbouncer.is_granted(ask(server, PoolerAccess)) else [*pgbouncer.ACCESS]
    yield ask(server, RoleLimits)
    yield [] if ask(server, MonitoringRole)["exists"] else [*exporters.CREATE_ROLE]


def deploy(server: Server) -> int:
    """Return the number of steps that have changed something."""
    return len([server.sql("\n".join(statements)) for statements in steps(server) if statements])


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
