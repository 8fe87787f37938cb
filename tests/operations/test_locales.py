"""The encoding and locale of a database and the expiry of a role, also on a real PostgreSQL."""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest

from pgha.facts.databases import ServerObjects
from pgha.model.databases import changes, locales
from pgha.model.deploy import record
from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Objects
from pgha.operations.findings import _declared
from pgha.operations.postgresql.databases import _keep_locks, _script
from pgha.operations.util import files
from tests.support.clusters import SECRETS, cluster_with
from tests.support.local_facts import read
from tests.support.local_postgres import Server, needs_postgres, running_server
from tests.support.server_states import NOTHING, page

pytestmark = pytest.mark.slow
EXPIRES = {"expires": "2030-06-30"}
CERT = {"role": "all", "method": "cert"}


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    with running_server("-c TimeZone=Asia/Tokyo") as server:
        monkeypatch.setenv("PGHOST", str(server.home))
        yield server


def state(server: Server) -> Any:
    return read(ServerObjects(), psql=f"{server.bin}/psql", port=server.port, schemas={})


def findings(server: Server, check: str, roles: dict[str, Any], database: str = "postgres") -> str:
    declared = _declared(cluster_with(postgresql_roles={"app": {}, **roles})) | {"databases": {}}
    script = files.render(f"findings/{check}.sql.j2")
    return server.sql(f"\\set declared '{json.dumps(declared)}'\n{script}", database=database)


def deploy(server: Server, wanted: Objects, applied: Objects = NOTHING) -> None:
    server.sql("\n".join(_script(changes(wanted, applied, state(server), {}))))
    locales.refuse_changes(wanted, state(server))
    assert changes(wanted, wanted, state(server), {}) == []


@needs_postgres
@pytest.mark.parametrize("template", ["LOCALE 'C'", "LOCALE_PROVIDER icu ICU_LOCALE 'sv'"])
def test_a_database_gets_its_encoding_and_locale(server: Server, template: str) -> None:
    server.sql(
        "ALTER DATABASE template1 IS_TEMPLATE false; DROP DATABASE template1;"
        f" CREATE DATABASE template1 TEMPLATE template0 IS_TEMPLATE true {template}"
    )
    cases = {
        "synapse": ({"locale": "C"}, "UTF8|C|C|Z,a"),
        "letters": ({"locale": "C.UTF-8"}, "UTF8|C.UTF-8|C.UTF-8|Z,a"),
        "german": ({"locale": "de-DE"}, "UTF8|C.UTF-8|C.UTF-8|a,Z"),
        "english": ({"locale": "en_US.UTF-8"}, "UTF8|C.UTF-8|C.UTF-8|a,Z"),
        "short": ({"locale": "en_US.utf8"}, "UTF8|C.UTF-8|C.UTF-8|a,Z"),
        "old": ({"encoding": "LATIN1"}, "LATIN1|C|C|Z,a"),
        "old_german": ({"encoding": "WIN1252", "locale": "de"}, "WIN1252|C|C|a,Z"),
        "bytes": ({"encoding": "SQL_ASCII", "locale": "C"}, "SQL_ASCII|C|C|Z,a"),
    }
    deploy(server, page({"app": {}}, {n: {"owner": "app", **c[0]} for n, c in cases.items()}))
    query = """SELECT getdatabaseencoding(), datcollate, datctype,
        (SELECT string_agg(x, ',' ORDER BY x) FROM unnest(ARRAY['a', 'Z']) x)
        FROM pg_database WHERE datname = current_database()"""
    for name, (_, expected) in cases.items():
        assert server.sql(query, database=name) == expected, name


@needs_postgres
@pytest.mark.parametrize(
    ("options", "entry", "actual"),
    [
        ("LOCALE 'C.utf8'", {"locale": "C"}, "locale C.UTF-8"),
        ("LC_COLLATE 'C' LC_CTYPE 'C.utf8'", {"locale": "C"}, "locale C and C.UTF-8"),
        ("LOCALE_PROVIDER icu ICU_LOCALE 'sv'", {"locale": "C"}, "locale sv"),
        ("LOCALE_PROVIDER icu ICU_LOCALE 'en-GB'", {"locale": "en_US.UTF-8"}, "locale en-GB"),
        ("ENCODING 'LATIN2'", {"encoding": "UTF8"}, "encoding LATIN2"),
    ],
)
def test_a_difference_is_refused(
    server: Server, options: str, entry: dict[str, str], actual: str
) -> None:
    server.sql(f"CREATE DATABASE app TEMPLATE template0 {options}")
    locales.refuse_changes(page({"app": {}}, {"app": {}}), state(server))
    with pytest.raises(ClusterError, match=f"exists with the {actual}"):
        locales.refuse_changes(page({"app": {}}, {"app": entry}), state(server))


@needs_postgres
def test_an_adopted_database_can_declare_its_locale(server: Server) -> None:
    server.sql("CREATE DATABASE app")
    # This machine need not have the locale.
    server.sql(
        "UPDATE pg_database SET datcollate = 'en_US.utf8', datctype = 'en_US.UTF-8'"
        " WHERE datname = 'app'"
    )
    locales.refuse_changes(page({"app": {}}, {"app": {"locale": "en_US.UTF-8"}}), state(server))


@needs_postgres
def test_an_expiry_is_set_and_removed_but_one_set_by_hand_stays(server: Server) -> None:
    until = "SET TimeZone = UTC; SELECT rolvaliduntil FROM pg_roles WHERE rolname = 'bob'"
    plain, expiring = page({"bob": {}}, {}), page({"bob": EXPIRES}, {})
    deploy(server, expiring)
    assert server.sql(until) == "2030-06-30 00:00:00+00"
    server.sql("ALTER ROLE bob VALID UNTIL '2001-01-01 UTC'")
    restored = state(server)
    _keep_locks(expiring, restored)
    assert changes(expiring, expiring, restored, {}) == [], "a restore does not unlock it"
    deploy(server, plain, plain)
    assert server.sql(until) == "2001-01-01 00:00:00+00"
    deploy(server, expiring, expiring)
    assert server.sql(until) == "2030-06-30 00:00:00+00"
    deploy(server, plain, expiring)
    assert server.sql(until) == "infinity"


@needs_postgres
def test_a_planned_expiry_is_announced_and_then_fails_no_check(server: Server) -> None:
    server.sql(
        "SELECT now() + '3 days' AS soon \\gset\nCREATE ROLE soon LOGIN VALID UNTIL :'soon';"
        " CREATE ROLE planned LOGIN VALID UNTIL '2001-01-01';"
        " CREATE ROLE sudden LOGIN VALID UNTIL '2001-01-01'"
    )
    soon_day = server.sql("SELECT current_date + 3")
    roles = {"planned": {"expires": "2001-01-01"}, "soon": {"expires": soon_day}, "sudden": {}}
    sudden, soon = findings(server, "logins", roles).splitlines()
    assert sudden.startswith("login|failed|role sudden")
    assert soon.startswith("login|warning|role soon")
    assert soon.endswith('change "expires" in postgresql_roles.|')


@needs_postgres
def test_an_expiry_before_the_planned_day_fails_the_check(server: Server) -> None:
    server.sql("CREATE ROLE bob LOGIN VALID UNTIL '2001-01-01'")
    roles = {"bob": {"expires": "2999-06-30"}}
    finding = findings(server, "logins", roles)
    assert finding.startswith("login|failed|role bob")
    server.sql(finding.rpartition("|")[2])
    assert state(server)["roles"]["bob"]["expires"] == "2999-06-30 00:00:00"
    assert findings(server, "logins", roles) == ""


@needs_postgres
@pytest.mark.parametrize(
    ("check", "outdate"),
    [
        ("configuration", "UPDATE pg_database SET datcollversion = '1' WHERE datname = 'a b'"),
        ("tables", "UPDATE pg_collation SET collversion = '1' WHERE collname = 'own'"),
    ],
)
def test_the_statement_to_paste_does_not_end_the_finding_of_a_collation(
    server: Server, check: str, outdate: str
) -> None:
    server.sql("""CREATE DATABASE "a b" TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'sv'""")
    table = (
        "CREATE COLLATION own (provider = icu, locale = de); CREATE TABLE t (a text COLLATE own)"
    )
    server.sql(f"{table}; {outdate}", database="a b")
    hint = re.search(r"`(ALTER .*)`.*\|(REINDEX .*)", findings(server, check, {}, "a b"))
    assert hint
    refresh, to_paste = hint.groups()
    with pytest.raises(AssertionError, match="can only reindex the currently open database"):
        server.sql(to_paste)
    server.sql(to_paste, database="a b")
    assert "REINDEX" in findings(server, check, {}, "a b")
    server.sql(refresh, database="a b")
    assert "REINDEX" not in findings(server, check, {}, "a b")


@pytest.mark.parametrize(
    ("entry", "problem"),
    [
        ({"locale": "en_US.ISO-8859-1"}, "(?s)locale cannot be.*such as en-US"),
        ({"encoding": "LATIN1", "locale": "en_US.UTF-8"}, "cannot have the locale en_US.UTF-8"),
        ({"locale": "C'"}, "locale cannot be"),
        ({"encoding": "UTF-16"}, "encoding cannot be"),
        ({"encoding": "LATIN1", "locale": "C.UTF-8"}, "cannot have the locale C.UTF-8"),
        ({"encoding": "SQL_ASCII", "locale": "de"}, "cannot have the locale de"),
    ],
)
def test_an_impossible_locale_is_refused(entry: dict[str, str], problem: str) -> None:
    with pytest.raises(ClusterError, match=problem):
        cluster_with(postgresql_databases={"app": entry})


@pytest.mark.parametrize(
    ("encoding", "locale", "usual"), [("utf8", "posix", "C"), ("UTF-8", "C.utf8", "C.UTF-8")]
)
def test_other_spellings_are_accepted(encoding: str, locale: str, usual: str) -> None:
    cluster = cluster_with(postgresql_databases={"app": {"encoding": encoding, "locale": locale}})
    assert (cluster.databases["app"].encoding, cluster.databases["app"].locale) == ("UTF8", usual)


@pytest.mark.parametrize(
    ("roles", "rules", "problem"),
    [
        ({"bob": {"expires": "soon"}}, [], "expires cannot be"),
        ({"bob": {"login": False, **EXPIRES}}, [], "cannot log in"),
        ({"app": EXPIRES}, [], "the health checks use it"),
        ({"bob": EXPIRES}, [CERT], "log in with cert"),
        ({"bob": EXPIRES}, [{"role": "bob"}, CERT | {"role": "bob"}], "log in with cert"),
        ({"bob": {"member_of": ["team"], **EXPIRES}}, [CERT | {"role": "team"}], "with cert"),
    ],
)
def test_an_expiry_without_its_effect_is_refused(roles: Any, rules: Any, problem: str) -> None:
    roles = {"app": {}, "team": {"login": False}, **roles}
    with pytest.raises(ClusterError, match=problem):
        cluster_with(postgresql_roles=roles, postgresql_access_rules=[*rules, {"role": "all"}])


def test_a_rule_of_its_own_lets_a_role_expire() -> None:
    rules = [CERT, {"role": "bob"}]
    cluster_with(postgresql_roles={"app": {}, "bob": EXPIRES}, postgresql_access_rules=rules)


def test_the_record_of_an_earlier_release_has_no_changed_database() -> None:
    cluster = cluster_with()
    new = record.declared(cluster, cluster.host("node1"), SECRETS)
    old = new.text().replace('"encoding": null, ', "").replace('"locale": null, ', "")
    assert old != new.text()
    assert record.parse(old) == new
