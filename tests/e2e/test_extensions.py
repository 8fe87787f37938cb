"""Extensions come with their packages and libraries, on every host that needs them."""

import json

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.databases import DATABASES, ROLES, page
from tests.e2e.support.restores import fail_over
from tests.e2e.support.settings import parameters
from tests.testbed.system import system_of

pytestmark = pytest.mark.long

EXTENSIONS = ["pg_stat_statements", "pgaudit", "pg_cron", "vector", "timescaledb"]
LIBRARIES = "timescaledb,pg_stat_statements,pgaudit,pg_cron"
RULES = [
    {},
    {"role": "reporting", "database": "shop"},
    {"role": "importer", "database": "shop", "networks": ["10.99.0.0/16"]},
    *({"role": f"person{number}", "database": "shop"} for number in range(1, 8)),
]


def extensions() -> list[str]:
    """Return the extensions that the hosts' repositories have."""
    # The mirror of PGDG has no PostGIS, whose packages would need many newer libraries.
    return EXTENSIONS if system_of(bed.NAME).mirror else [*EXTENSIONS, "postgis"]


def settings(without: str = "") -> list[str]:
    """Return the options for 20 roles, 10 databases, the extensions and 10 access rules."""
    names = [name for name in extensions() if name != without]
    packages = [f"postgresql-{system_of(bed.NAME).postgresql_version}-timescaledb"]
    return [
        *page(ROLES, DATABASES | {"app": {"extensions": names}}),
        "--data", f"postgresql_packages={json.dumps(packages)}",
        "--data", parameters(shared_preload_libraries="timescaledb"),
        "--data", f"postgresql_access_rules={json.dumps(RULES)}",
    ]  # fmt: skip


def query(sql: str) -> str:
    return bed.sql(bed.primary(), f"\\connect app\n{sql}")


@pytest.fixture(scope="module")
def extended(deployed: None) -> bed.Run:
    """The cluster with everything above."""
    return bed.deploy(*settings())


def test_extensions_work_after_one_deploy(extended: bed.Run, cluster: None) -> None:
    names = query("SELECT string_agg(extname, ' ' ORDER BY extname) FROM pg_extension")
    assert set(extensions()) <= set(names.split())
    assert {bed.sql(node, "SHOW shared_preload_libraries") for node in bed.NODES} == {LIBRARIES}
    assert query("SELECT '[1,2]'::vector <-> '[1,4]'::vector") == "2"
    if "postgis" in extensions():
        assert query("SELECT ST_Distance('POINT(0 0)'::geometry, 'POINT(3 4)'::geometry)") == "5"
    query("CREATE TABLE ticks (at timestamptz DEFAULT now())")
    query("SELECT cron.schedule('tick', '1 second', 'INSERT INTO ticks DEFAULT VALUES')")
    bed.wait_until(
        "a job of pg_cron", lambda: query("SELECT count(*) FROM ticks") != "0", deadlines.COMMAND
    )
    query("SELECT cron.unschedule('tick'); DROP TABLE ticks")


def test_later_deploys_change_nothing_also_after_a_failover(
    extended: bed.Run, cluster: None
) -> None:
    assert bed.deploy(*settings()).changes == []
    fail_over()
    assert bed.deploy(*settings()).changes == []
    drift = bed.pyinfra("day2/drift.py", "-y", *settings())
    assert drift.code == 0, drift.stdout


def test_a_deploy_updates_an_extension_after_its_package(extended: bed.Run, cluster: None) -> None:
    """The old version is what a database has when its package was upgraded."""
    old = "CREATE EXTENSION pg_stat_statements VERSION '1.10'"
    query(f"DROP EXTENSION pg_stat_statements;\n{old}")
    run = bed.deploy(*settings())
    assert 'ALTER EXTENSION "pg_stat_statements" UPDATE' in run.stderr
    assert bed.deploy(*settings()).changes == []


def test_code_of_an_owner_stops_only_the_update(extended: bed.Run, cluster: None) -> None:
    query("""
        DROP EXTENSION pg_stat_statements; CREATE EXTENSION pg_stat_statements VERSION '1.10';
        ALTER ROLE app NOLOGIN;
        SET ROLE app; CREATE FUNCTION pg_stat_statements(text) RETURNS int RETURN 1""")
    update = 'ALTER EXTENSION "pg_stat_statements" UPDATE'
    refused = bed.pyinfra("deploy.py", "-y", "--json", *settings())
    assert refused.code == 1
    assert "function public.pg_stat_statements(text)" in refused.stderr
    assert update not in refused.stderr
    assert query("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'app'") == "t"
    assert update in bed.deploy(*settings(), "--data", "anyway=yes").stderr
    query("DROP FUNCTION pg_stat_statements(text)")


def test_a_deploy_updates_timescaledb_without_its_old_library(
    extended: bed.Run, cluster: None
) -> None:
    """Each version has a library of its own, and the package contains only the newest one."""
    new = query("SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'")
    # The repositories have only one version, so the old one is the same under another number.
    folder = query("SELECT setting FROM pg_config WHERE name = 'SHAREDIR'")
    bed.on(
        bed.primary(), f"install -m 644 /dev/null {folder}/extension/timescaledb--2.0.0--{new}.sql"
    )
    query("UPDATE pg_extension SET extversion = '2.0.0' WHERE extname = 'timescaledb'")
    with pytest.raises(AssertionError, match="could not access file"):
        query("SELECT 1")
    assert 'ALTER EXTENSION "timescaledb" UPDATE' in bed.deploy(*settings()).stderr
    assert query("SELECT time_bucket(10, 17)") == "10"


def test_an_extension_that_exists_keeps_its_library(extended: bed.Run, cluster: None) -> None:
    refused = bed.pyinfra("deploy.py", "-y", *settings(without="pgaudit"))
    assert refused.code == 1
    assert 'drop it first: run `DROP EXTENSION "pgaudit"` in app' in refused.stderr
    assert bed.deploy(*settings()).changes == []


def test_a_restore_test_loads_the_libraries(extended: bed.Run, cluster: None) -> None:
    run = bed.pyinfra("day2/restore_test.py", "-y")
    assert run.code == 0, run.stderr[-3000:]


def test_a_member_without_a_library_is_reported_and_not_promoted(
    extended: bed.Run, cluster: None
) -> None:
    replica = next(node for node in bed.NODES if node != bed.primary())
    vector = f"{bed.platform().postgresql_bin}/../lib/vector.so"
    bed.on(replica, f"mv {vector} {vector}.away")
    try:
        report = bed.pyinfra("verify.py", "-y", "--data", "verify_format=json")
        results = {check["name"]: check for check in json.loads(report.stdout)["checks"]}
        assert f"{replica} does not have" in str(results["extensions"])
        run = bed.pyinfra("day2/switchover.py", "-y", "--data", f"candidate={replica}")
        assert run.code == 1
        assert "needs the library $libdir/vector" in run.stderr
        assert bed.primary() != replica
    finally:
        bed.on(replica, f"mv {vector}.away {vector}")
