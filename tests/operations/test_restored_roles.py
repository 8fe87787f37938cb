"""The roles of a restored database, on a real PostgreSQL. A copy of its data is the backup."""

import subprocess
from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

import pytest

from pgha.facts.restore import Saved, SavedRoles
from pgha.model import tasks
from pgha.model.secrets.scram import verifier
from pgha.operations.postgresql import databases
from pgha.operations.procedures.restore import roles
from tests.support import fact_values, harness, server_states
from tests.support.clusters import SECRETS
from tests.support.local_postgres import Server, needs_postgres, running_server, temporary_home
from tests.support.restored_roles import SETTINGS, Restored, save, shell, stop

pytestmark = [pytest.mark.slow, needs_postgres]

TARGET = """
CREATE ROLE app LOGIN PASSWORD 'old'; CREATE ROLE kept LOGIN PASSWORD 'old';
CREATE ROLE replicator LOGIN PASSWORD 'old'; CREATE ROLE manual LOGIN PASSWORD 'old';
CREATE ROLE dropped LOGIN CREATEDB IN ROLE pg_monitor; CREATE ROLE locked LOGIN;
CREATE ROLE expired LOGIN; CREATE ROLE limited LOGIN; CREATE ROLE opened;
CREATE ROLE demoted LOGIN SUPERUSER; CREATE ROLE "o'd\\d ""é"";\n\n" LOGIN;
CREATE TABLE salaries (); GRANT SELECT ON salaries TO dropped;
"""
SINCE = f"""
ALTER ROLE app PASSWORD '{verifier(SECRETS.role("app"))}';
ALTER ROLE kept PASSWORD 'new'; ALTER ROLE manual PASSWORD 'new';
DROP OWNED BY dropped; DROP ROLE dropped; ALTER ROLE locked NOLOGIN; ALTER ROLE opened LOGIN;
ALTER ROLE expired VALID UNTIL '2020-01-01'; ALTER ROLE limited CONNECTION LIMIT 0;
ALTER ROLE demoted NOSUPERUSER; DROP ROLE "o'd\\d ""é"";\n\n";
CREATE ROLE later LOGIN PASSWORD 'new';
"""
OPEN = """SELECT rolname FROM pg_authid WHERE rolcanlogin AND rolconnlimit <> 0 AND oid <> 10
AND coalesce(rolvaliduntil, 'infinity') > now() AND rolname <> 'replicator' ORDER BY 1"""
PASSWORDS = "SELECT rolpassword FROM pg_authid WHERE rolname IN ('app', 'kept', 'manual')"
PASSWORDS += " ORDER BY rolname"


@pytest.fixture(scope="module")
def live() -> Iterator[Server]:
    """A running server. Its folders `backup` and `old` have its data before and after SINCE."""
    with running_server() as server:
        server.sql("ALTER SYSTEM SET fsync = off; ALTER SYSTEM SET max_prepared_transactions = 1")
        for statements, name in ((TARGET, "backup"), (SINCE, "old")):
            server.sql(statements)
            stop(server)
            subprocess.run(["cp", "-a", server.data, server.home / name], check=True)
            server.start()
        yield server


@pytest.fixture
def restored(live: Server) -> Iterator[Restored]:
    with temporary_home() as home:
        server = Restored(home)
        server.copy(live.home / "backup")
        try:
            yield server
        finally:
            if (server.data / "postmaster.pid").exists():
                stop(server)


def test_a_restore_opens_no_door_that_was_closed(live: Server, restored: Restored) -> None:
    lines = restored.carry_over(save(live))
    assert restored.sql(OPEN).split() == ["app", "demoted", "kept", "manual", "opened"]
    # The salt stays, too: PgBouncer logs in with the keys of its clients.
    assert restored.sql(PASSWORDS) == live.sql(PASSWORDS)
    assert restored.has_password("replicator", SECRETS.replication)
    assert lines[:-1] == [
        "locked role dropped: CREATEDB, LOGIN, member of pg_monitor,"
        " privileges on objects in postgres",
        "locked role locked: LOGIN",
        'locked role o\'d\\d "é";\\n\\n: LOGIN',
        "returned role demoted: SUPERUSER",
    ]
    stop(restored)
    assert restored.carry_over(None) == lines, "a killed run is repeated"
    assert restored.sql(PASSWORDS) == live.sql(PASSWORDS)


def test_an_undo_locks_only_what_was_closed_since(live: Server, restored: Restored) -> None:
    restored.old_data = str(restored.data)
    restored.carry_over(save(live))
    restored.sql("DROP ROLE manual; ALTER ROLE app NOLOGIN; ALTER ROLE kept PASSWORD 'newest'")
    lines = restored.carry_over(restored.replace(live.home / "old"), target="undo")
    assert restored.sql(OPEN).split() == ["demoted", "kept", "later", "opened"]
    assert restored.has_password("kept", "newest")
    assert lines[-1].startswith(f"to unlock app: {tasks.command('deploy')};")


def test_a_second_restore_locks_what_the_first_removed(live: Server, restored: Restored) -> None:
    restored.carry_over(save(live))
    assert "locked role later: LOGIN" in restored.carry_over(restored.replace(live.home / "old"))
    assert restored.sql("SELECT rolpassword FROM pg_authid WHERE rolname = 'later'") == ""


def test_without_current_roles_only_the_secrets_are_trusted(
    live: Server, restored: Restored
) -> None:
    restored.old_data = str(restored.data)
    lines = restored.carry_over(Saved(True, 0, "damaged"))
    assert restored.sql(OPEN).split() == ["app", "kept"]
    assert restored.has_password("app", SECRETS.role("app"))
    assert restored.sql(PASSWORDS).count("SCRAM") == 1
    assert {"locked role kept: LOGIN", "locked role manual: LOGIN"} <= {*lines}
    restored.carry_over(restored.replace(live.home / "old"), target="undo")
    for query in (OPEN, PASSWORDS):
        assert restored.sql(query) == live.sql(query), "an undo reverts the restore's own locks"


def test_a_replica_counts_only_if_it_has_passed_the_archive(
    live: Server, restored: Restored
) -> None:
    (restored.data / "standby.signal").touch()
    restored.start()
    stale = restored.replace(live.home / "old")
    restored.carry_over(stale, end=live.sql("SELECT pg_current_wal_lsn()"), target="latest")
    assert restored.has_password("manual", "new")
    stop(restored)
    restored.carry_over(stale, target="latest")
    assert restored.has_password("manual", "old")
    assert restored.has_password("app", SECRETS.role("app"))
    restored.sql("ALTER ROLE app NOLOGIN")
    stop(restored)
    restored.carry_over(stale)
    assert restored.sql(OPEN) == "kept", "an earlier target does not show that it is current"


@pytest.mark.parametrize(
    "lock", ["NOLOGIN", "VALID UNTIL '2020-01-01'", "CONNECTION LIMIT 0", "RENAME TO gone"]
)
def test_a_lock_on_any_replica_stays(live: Server, restored: Restored, lock: str) -> None:
    restored.start()
    restored.sql(f"ALTER ROLE app {lock}")
    (restored.data / "standby.signal").touch()
    stop(restored)
    restored.start()
    restored.carry_over(restored.replace(live.home / "backup"))
    assert restored.sql(OPEN) == "kept"


def test_the_end_of_the_archive_has_the_last_roles_of_a_lost_cluster(restored: Restored) -> None:
    assert restored.carry_over(None, target="latest") == []
    assert "manual" in restored.sql(OPEN).split()
    assert restored.has_password("app", SECRETS.role("app"))


def test_a_newer_role_of_the_settings_exists_at_once(live: Server, restored: Restored) -> None:
    restored.carry_over(save(live), SETTINGS | {"later": {"keep_password": True}})
    assert "later" in restored.sql(OPEN).split()
    assert restored.has_password("later", "new")


def test_a_prepared_transaction_does_not_block(live: Server, restored: Restored) -> None:
    restored.start()
    restored.sql("BEGIN; ALTER ROLE locked PASSWORD 'x'; PREPARE TRANSACTION 'p'")
    stop(restored)
    lines = restored.carry_over(save(live))
    assert [line for line in lines if "role locked: LOGIN, " in line and "prepared" in line]
    assert restored.sql(PASSWORDS) == live.sql(PASSWORDS)


def test_a_name_in_another_encoding_does_not_block(restored: Restored) -> None:
    restored.start()
    restored.sql("CREATE DATABASE latin ENCODING LATIN1 TEMPLATE template0")
    restored.sql('CREATE ROLE U&"zo\\00eb" LOGIN', database="latin")
    saved = save(restored)
    stop(restored)
    assert "locked role zo: LOGIN" in restored.carry_over(saved)


@pytest.mark.parametrize("lock", [{"login": False}, {"limit": 0}], ids=str)
def test_the_later_steps_keep_a_lock_and_a_password(lock: dict[str, Any]) -> None:
    state = server_states.server({"app": server_states.role(**{"limit": 5, **lock})})
    state["databases"]["template1"] = server_states.database("postgres")
    case: dict[str, Any] = {"facts": {"ServerObjects": state}, "arguments": {"drop": False}}
    case["cluster"] = {"postgresql_roles": {"app": {"connection_limit": 5}}}
    with patch.dict(fact_values.EXPAND, ServerObjects=lambda value, _: value):
        assert "ALTER ROLE" in str(harness.run(databases.apply, case).logs)
        case["arguments"] = {"drop": False, "sets_logins": False}
        assert "ALTER ROLE" not in str(harness.run(databases.apply, case).logs)


def test_a_stopped_member_has_no_roles(restored: Restored) -> None:
    command = SavedRoles().command(str(restored.bin / "psql"), restored.port).get_raw_value()
    assert shell(command, "key\n", PGHOST=str(restored.home)).stdout == ""


@pytest.mark.parametrize(
    ("plan", "is_primary", "text"),
    [
        ({}, True, "of node1"),
        ({}, False, "of node3"),
        ({"target": "latest"}, False, "of node3"),
        ({"is_other_database": True}, True, None),
        ({"is_other_database": True, "origin": "shop"}, True, "of node1"),
    ],
    ids=["primary", "furthest replica", "latest", "new hosts", "clone"],
)
def test_which_member_has_the_current_roles(plan: Any, is_primary: bool, text: str | None) -> None:
    case = {
        "host": "node2",
        "arguments": {"plan": plan},
        "facts": {"RestoreProgress": {}, "SavedRoles": None},
        "peers": {
            "node1": {"SavedRoles": Saved(is_primary, 1, "of node1")},
            "node3": {"SavedRoles": Saved(False, 2, "of node3")},
        },
    }
    result = harness.run(roles.save, case)
    assert result.files.get("/data/pgdata.restore/roles") == text
    assert ("could not read the roles" in str(result.logs)) != is_primary
