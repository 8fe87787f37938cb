"""The decisions of `pgha import`. tests/e2e/test_import.py runs its SQL."""

import shlex
from dataclasses import replace
from pathlib import Path
from typing import Any, cast
from unittest.mock import Mock

import pytest
from hypothesis import given
from hypothesis import strategies as st
from psycopg.conninfo import conninfo_to_dict

from pgha.model.errors import ClusterError
from pgha.model.procedures.states import Work
from pgha.operations.checks import postgresql, unfinished
from pgha.operations.sessions.importing import (
    address,
    catalog,
    locales,
    obstacles,
    replication,
    roles,
    settings,
    switch,
)
from pgha.operations.sessions.importing.catalog import Locale, Relation, Role, Server
from pgha.operations.sessions.importing.comparison import Result
from pgha.operations.sessions.importing.obstacles import Survey
from pgha.operations.sessions.psql import SessionError
from tests.support.clusters import cluster_with
from tests.support.home import Home

C_UTF8 = Locale(encoding="UTF8", provider="builtin", name="C.UTF-8", ctype="C.UTF-8", rules=None)
SERVER = Server(
    version=18, release="18.1", user="admin", in_recovery=False, is_encrypted=True,
    wal_level="logical", free_slots=10, free_senders=10, can_subscribe=True, can_receive_money=True,
    available_extensions=["citext"], available_collations=["de_DE.utf8"],
    roles=["postgres", "app"], owner="shop", is_owner=True, size=100, locale=C_UTF8, connect=[],
    privileges=[], parameters=[], extensions=["citext"], extension_tables=[],
    collations=["de_DE.UTF-8"], large_objects=0, has_tablespaces=False, replication=[],
    other_imports=[], event_triggers=[], foreign_event_triggers=[], unreadable_extensions=[],
    unreadable_large_objects=0, free_workers=4,
)  # fmt: skip
ORDERS = Relation("public", "orders", owner="shop")


def server(**changes: Any) -> Server:
    return cast(Server, {**SERVER, **changes})


def role(name: str, *groups: str, **changes: Any) -> Role:
    memberships = [{"name": n, "admin": False, "inherit": True, "set": True} for n in groups]
    values = {"options": ["LOGIN"], "can_login": True, "is_superuser": False}
    return cast(
        Role, {"name": name, "is_replication": False, "groups": memberships, **values, **changes}
    )


def survey(table: Relation = ORDERS, is_dump: bool = False, **source: Any) -> Survey:
    return Survey(
        server(**source), [table], [role("shop")], SERVER, C_UTF8, is_dump, "", 1000, ["shop"]
    )


# --- connection strings -------------------------------------------------------------------------


@pytest.mark.parametrize(
    "text",
    [
        "postgresql://admin:p%40ss%2F@db.example.com:6000/my%20shop?sslmode=require",
        "postgres://admin@[2001:db8::1]:5432/shop?options=-c%20x%3Dy&password=a+b",
        "postgresql://admin@one:1,two:2/shop?target_session_attrs=primary",
        "postgresql:///shop?host=db&user=admin&port=5432",
        r"host=db port = 5432 user=admin password='it\'s \\ a b' dbname=a\ b",
    ],
)
def test_a_source_means_what_it_means_to_libpq(text: str) -> None:
    assert address.parse(text) == conninfo_to_dict(text)


@given(st.text(st.characters(codec="utf-8", exclude_characters="\0"), min_size=1))
def test_any_value_reaches_libpq_unchanged(value: str) -> None:
    text = address.conninfo({"host": "db", "user": value, "dbname": value})
    assert conninfo_to_dict(text)["dbname"] == address.parse(text)["user"] == value


@given(st.text(st.characters(codec="utf-8", exclude_characters="\0"), min_size=1))
def test_a_shown_address_can_be_pasted_and_has_no_password(value: str) -> None:
    values = {"host": "db", "port": "1", "user": value, "dbname": value}
    (word,) = shlex.split(address.shown({**values, "password": "hunter"}))
    assert address.parse(word) == values


@pytest.mark.parametrize(
    "text",
    [
        "postgresql://admin:hunter@2@db/shop", "postgresql://admin:hunter/2@db/shop",
        "mysql://admin:hunter@db/shop", "postgresql://admin:hunter@db", "hunter",
        "host=db user=admin dbname=shop password='hunter", "postgresql://a@db/shop?hunter",
        "host=db user=admin dbname=shop sslpassword=hunter",
    ],
)  # fmt: skip
def test_a_wrong_source_is_refused_without_quoting_it(text: str) -> None:
    with pytest.raises(ClusterError) as error:
        address.parse(text)
    assert "hunter" not in str(error.value)


@pytest.mark.parametrize(
    ("version", "more", "binding"),
    [(12, {}, "require"), (12, {"channel_binding": "disable"}, None),
     (13, {"channel_binding": "disable"}, "require")],
)  # fmt: skip
def test_the_way_back_authenticates_the_cluster_unless_it_cannot_and_need_not(
    monkeypatch: pytest.MonkeyPatch, version: int, more: dict[str, str], binding: str | None
) -> None:
    move, subscribe = Mock(), Mock()
    move.primary.cluster, move.copy.database = cluster_with(), "shop"
    move.state.source = {"host": "db", "sslmode": "require", **more}
    monkeypatch.setattr(catalog, "server", lambda _: server(version=version))
    monkeypatch.setattr(replication, "subscribe", subscribe)
    switch._subscribe_the_source(move)
    login = subscribe.call_args.args[1]
    assert (login["sslmode"], login.get("channel_binding")) == ("require", binding)


def test_an_error_does_not_quote_its_statement() -> None:
    output = "ERROR:  42601: syntax error\nLINE 1: … PASSWORD 'hunter'\nHINT:  Try.\nLOCATION: x"
    error = SessionError("the source", output)
    assert (error.code, error.problem) == ("42601", "the source: syntax error")
    assert error.hint.startswith("Try.")


@pytest.mark.parametrize(
    "arguments",
    [["--switch", "--back"], ["host=db", "--status"], ["--dump"], ["--back", "--no-way-back"]],
)
def test_options_that_contradict_each_other_are_refused(
    tmp_path: Path, arguments: list[str]
) -> None:
    assert Home(tmp_path).pgha("import", *arguments).returncode == 2


# --- obstacles ----------------------------------------------------------------------------------


def test_a_plain_source_has_no_obstacles() -> None:
    assert [*obstacles.refusals(survey()), *obstacles.differences(survey())] == []


@pytest.mark.parametrize(
    ("found", "text", "prevents_a_dump"),
    [
        (survey(version=19), "newer than PostgreSQL 18", True),
        (survey(size=1001), "Enlarge the disks", True),
        (survey(extensions=["vector"]), 'Name it in the "extensions"', True),
        (survey(extensions=["hypopg"]), "postgresql_packages", True),
        (survey(collations=["sv_SE"]), "lacks the collations sv_SE", True),
        (survey(other_imports=["pgha_import_1"]), "another import", True),
        (survey(replace(ORDERS, is_filtered=True)), "BYPASSRLS", True),
        (
            replace(survey(), roles=[role("ü")], locale={**C_UTF8, "encoding": "LATIN1"}),
            "LATIN1 cannot use the roles ü",
            True,
        ),
        (survey(Relation("a b", "t", is_readable=False)), "--exclude-schema='a b'", True),
        (survey(in_recovery=True), "is a replica", False),
        (survey(wal_level="replica"), "wal_level = replica", False),
        (survey(free_slots=2), "3 free replication slots", False),
        (replace(survey(), cluster=server(free_workers=1)), "too many subscriptions", False),
        (survey(is_owner=False), 'GRANT "shop" TO "admin"', False),
        (survey(replace(ORDERS, is_owned=False)), 'GRANT "shop" TO "admin"', False),
        (survey(replace(ORDERS, has_key=False)), "without a key: public.orders", False),
        (survey(replace(ORDERS, has_generated_column=True)), "generated column", False),
        (replace(survey(), replication_error="denied."), "connection: denied. Give", False),
    ],
)
def test_each_obstacle_is_named(found: Survey, text: str, prevents_a_dump: bool) -> None:
    (refusal,) = obstacles.refusals(found)
    assert text in refusal
    assert [*obstacles.refusals(replace(found, is_dump=True))] == [refusal] * prevents_a_dump


def test_a_dump_has_to_read_large_objects_and_the_rows_of_extensions() -> None:
    found = survey(is_dump=True, unreadable_large_objects=2, unreadable_extensions=["pg_cron"])
    objects, extension = obstacles.refusals(found)
    assert "2 large objects" in objects
    assert extension.endswith("--exclude-extension=pg_cron")


def test_the_preview_names_what_the_switch_cannot_read() -> None:
    found = survey(unreadable_large_objects=2, unreadable_extensions=["pg_cron"])
    found = replace(found, not_replicated=[Relation("cron", "job", extension="pg_cron")])
    notes = " ".join(obstacles.differences(found))
    assert "need --without=large-objects, because" in notes
    assert "need --without=cron.job, because" in notes


def test_a_dump_of_a_replica_needs_the_names_of_its_unlogged_tables() -> None:
    found = survey(replace(ORDERS, is_unlogged=True), is_dump=True, in_recovery=True)
    (refusal,) = obstacles.refusals(found)
    assert "unlogged tables public.orders" in refusal
    assert [*obstacles.refusals(replace(found, without=["public.orders"]))] == []


def test_a_failed_copy_shows_its_first_error() -> None:
    psql = 'psql:<stdin>:9: ERROR:  22P04: missing data\nCONTEXT:  COPY orders, line 2: "private"'
    assert SessionError("", psql).message == "missing data (in the table orders)"
    dump = "pg_dump: error: it has failed.\npg_dump: detail: server closed the connection"
    assert (
        SessionError("", f"{dump}\n{psql}").message == "it has failed. server closed the connection"
    )


def test_every_table_without_a_key_gets_its_statement() -> None:
    tables = [Relation("public", f"t{n}", has_key=False) for n in range(9)]
    assert "public.t7 and public.t8." in next(obstacles.of_tables(tables))
    assert obstacles.keys([ORDERS, tables[0], replace(tables[1], unique_index="U")]) == [
        'ALTER TABLE "public"."t0" REPLICA IDENTITY FULL;',
        'ALTER TABLE "public"."t1" REPLICA IDENTITY USING INDEX "U";',
    ]


def test_a_way_back_that_would_stall_is_refused() -> None:
    obstacles.require_way_back(SERVER, SERVER)
    with pytest.raises(ClusterError, match="lc_monetary"):
        obstacles.require_way_back(server(can_receive_money=False), SERVER)
    with pytest.raises(ClusterError, match="wal_level"):
        obstacles.require_way_back(SERVER, server(wal_level="replica"))


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (("UTF8", "libc", "en_US.UTF-8", "en_US.UTF-8"), ("icu", "en-US", "C.UTF-8")),
        (("LATIN1", "libc", "de_DE@euro", "de_DE@euro"), ("icu", "de-DE", "C")),
        (("UTF8", "libc", "English_United States.1252", "x"), ("icu", "und", "C.UTF-8")),
        (("UTF8", "libc", "C", "C"), ("builtin", "C", "C")),
        (("UTF8", "libc", "C", "en_US.UTF-8"), ("builtin", "C.UTF-8", "C.UTF-8")),
        (("SQL_ASCII", "libc", "en_US.UTF-8", "en_US.UTF-8"), ("builtin", "C", "C")),
        (("UTF8", "icu", "sv-SE", "sv_SE.UTF-8"), ("icu", "sv-SE", "C.UTF-8")),
    ],
)
def test_the_copy_gets_a_locale_that_every_host_has(
    source: tuple[str, str, str, str], expected: tuple[str, str, str]
) -> None:
    encoding, provider, name, ctype = source
    new = locales.nearest(
        Locale(encoding=encoding, provider=provider, name=name, ctype=ctype, rules=None)
    )
    assert (new["encoding"], new["provider"], new["name"], new["ctype"]) == (encoding, *expected)


# --- roles and settings -------------------------------------------------------------------------


def test_no_imported_role_gets_power_over_the_cluster() -> None:
    found = [
        role("shop", "postgres", "pg_execute_server_program", "pg_monitor", is_superuser=True),
        role("monitoring", "shop"),
        role("app"),
    ]
    existing = ["postgres", "app", "pg_monitor", "pg_execute_server_program"]
    verifiers = {"shop": "SCRAM", "monitoring": "SCRAM", "app": "SCRAM"}
    assert [*roles.create(found, existing, verifiers)] == [
        "CREATE ROLE \"shop\" LOGIN PASSWORD 'SCRAM'",
        'CREATE ROLE "monitoring" ',
        'GRANT "pg_monitor" TO "shop" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE',
    ]


def test_parameters_are_copied_unless_they_would_harm_the_cluster() -> None:
    parameters = [
        ("shop", False, 'search_path="$user", "a, ""b""", public'),
        ("app", False, "work_mem=1GB"),  # the cluster's own role
        ("postgres", True, "work_mem=1GB"),
        (None, False, "work_mem=1GB"),  # for all databases
        (None, True, "default_transaction_read_only=on"),
        (None, True, "synchronous_commit=off"),
        (None, True, "session_preload_libraries=rare"),
    ]
    found = [role("shop"), role("app"), role("postgres")]
    assert [*roles.parameters("d", server(parameters=parameters), found, ["shop"], "quorum")] == [
        ("""ALTER ROLE "shop" SET "search_path" = '$user', 'a, "b"', 'public'""", True),
        ("""ALTER DATABASE "d" SET "synchronous_commit" = 'off'""", False),
        ("""ALTER DATABASE "d" SET "session_preload_libraries" = 'rare'""", False),
    ]


def test_the_settings_get_all_roles_and_extensions() -> None:
    passwords = {"app": True, "web": False, "copied": True, "odd name": False, "provider": False}
    names = [*passwords, "staff", "postgres"]
    found = [role(name, is_superuser=name == "provider") for name in names]
    copy = server(owner="postgres", extensions=["citext", "vector"], roles=names)
    entries = settings.missing(cluster_with(), "shop", copy, found, passwords, ["public", "addons"])
    assert entries == {
        "postgresql_roles": {
            "shop": {"parameters": {"search_path": "public, addons"}}, "web": {},
            "copied": {"keep_password": True}, "provider": {"keep_password": True},
            "staff": {"login": False},
        },
        "postgresql_databases": {"shop": {"owner": "shop", "extensions": ["citext", "vector"]}},
    }  # fmt: skip
    file: dict[str, Any] = {}
    exec(settings.statements(entries, ()), {}, file)  # noqa: S102
    assert {*cluster_with(**file).password_roles} == {"app", "shop", "web"}


def test_a_database_in_the_settings_keeps_them_and_gets_its_extensions() -> None:
    app = {"owner": "app", "extensions": ["vector"], "pool_mode": "session"}
    assert settings.missing(
        cluster_with(postgresql_databases={"app": app}), "app", SERVER, [], {}
    ) == {"postgresql_databases": {"app": {**app, "extensions": ["vector", "citext"]}}}


def test_the_printed_settings_keep_those_that_exist() -> None:
    entries: dict[str, dict[str, object]] = {
        "postgresql_roles": {"owners": {"login": False}},
        "postgresql_parameters": {"wal_level": "logical"},
    }
    file: dict[str, Any] = {"postgresql_parameters": {"work_mem": "1MB"}}
    exec(settings.statements(entries, {*file}), file)  # noqa: S102  # as pyinfra reads the file
    assert file["postgresql_roles"] == {"app": {}, "owners": {"login": False}}
    assert file["postgresql_parameters"] == {"work_mem": "1MB", "wal_level": "logical"}


def test_busy_tables_are_compared_again_and_others_as_time_allows() -> None:
    def result(seconds: float, is_equal: bool = True) -> Result:
        return Result(ORDERS, (1, 1), is_equal, is_equal, seconds)

    results = [result(60), result(2), result(1), result(3, is_equal=False)]
    assert [each.seconds for each in switch.within_time(results)] == [3, 1]


# --- health checks ------------------------------------------------------------------------------


@pytest.mark.parametrize("primary", ["node1", "node2", ""])
def test_a_check_warns_about_an_import_and_the_primary_says_if_it_is_stuck(primary: str) -> None:
    hosts = {name: (Work(), {"shop": name == primary}) for name in ("node1", "node2")}
    result = unfinished.evaluate(cluster_with(), hosts)
    assert result is not None
    assert (result.status, "does not replicate" in result.evidence) == ("warning", bool(primary))


@pytest.mark.parametrize(
    ("files", "outdated", "status"),
    [([], [], "ok"), ([], ["citext 1.4"], "warning"), (["vector"], ["citext 1.4"], "failed")],
)
def test_a_check_names_outdated_extensions(
    files: list[str], outdated: list[str], status: str
) -> None:
    result = postgresql.extensions(cluster_with(), {"node1": (files, outdated)})
    assert result is not None
    assert (result.status, "citext" in result.evidence) == (status, status == "warning")
