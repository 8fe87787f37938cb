"""How an import reads a dump, judges its trial, and compares both sides."""

from typing import cast

import pytest

from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Database, Schema
from pgha.operations.sessions.importing import access, definitions, script, trial
from pgha.operations.sessions.importing.catalog import Protected, Server
from pgha.operations.sessions.importing.script import Entry, Failure

DUMP = """\\restrict key
--
-- Name: SCHEMA s; Type: ACL; Schema: -; Owner: shop
--

GRANT USAGE ON SCHEMA s TO web;

SET default_table_access_method = heap;

--
-- Name: t; Type: TABLE; Schema: s; Owner: shop
--

CREATE TABLE s.t (
    a integer,
    b integer NOT NULL
);
ALTER TABLE ONLY s.t ALTER COLUMN a SET (n_distinct=1);
--
-- PostgreSQL database dump complete
--
\\unrestrict key
"""


def test_entries_are_the_whole_dump_and_keep_their_parameters() -> None:
    entries = script.parse(DUMP)
    assert "".join(entry.sql for entry in entries) == DUMP
    assert [entry.kind for entry in entries] == ["", "ACL", "TABLE", ""]
    assert "access_method" in entries[2].sql


def test_an_error_names_its_object_once() -> None:
    entries = script.parse(DUMP)
    line = script.text(entries).splitlines().index(");") + 1
    output = (
        f"psql:<stdin>:1: WARNING:  01000: note\npsql:<stdin>:{line}: ERROR:  3F000: no schema\n"
        f"LINE 1: secret\npsql:<stdin>:{line + 1}: ERROR:  42P01: no table\n"
    )
    assert [*map(str, script.failures(entries, output))] == ["table t in s: no schema"]


@pytest.mark.parametrize(
    ("kind", "code", "left_out", "refusal"),
    [
        ("ACL", "42883", True, ""), ("ACL", "42501", False, "refuses"),
        ("FK CONSTRAINT", "3F000", True, ""), ("POLICY", "3F000", False, "refuses the policy"),
        (trial.REFRESH, "22012", False, ""), (trial.REFRESH, "42P01", False, "refuses"),
        ("INDEX", "53200", False, "max_locks_per_transaction"),
    ],
)  # fmt: skip
def test_only_some_failures_can_be_left_out(
    kind: str, code: str, left_out: bool, refusal: str
) -> None:
    verdict = trial.judge([Failure(Entry("", kind, "s", "x"), code, "no")])
    assert (bool(verdict.left_out), bool(verdict.refusals)) == (left_out, bool(refusal))
    assert refusal in "".join(verdict.refusals)


@pytest.mark.parametrize(
    ("old", "new", "is_equal"),
    [
        ("a integer,\n    b integer NOT NULL", "b integer NOT NULL,\n    a integer", True),
        ("NOT NULL", 'CONSTRAINT "an old name" NOT NULL', True),
        ("=1);", '=1, pg_attver=2);\nALTER TABLE s.t ALTER "a;\nb" SET (pg_attver=1);', True),
        (" NOT NULL", "", False),
        ("a integer", "a integer DEFAULT 1", False),
    ],
)
def test_tables_differ_by_what_matters(old: str, new: str, is_equal: bool) -> None:
    first, second = (definitions.of(script.parse(sql)) for sql in (DUMP, DUMP.replace(old, new)))
    assert (first == second) is is_equal


def test_a_difference_is_shown_also_at_the_end_of_a_long_line() -> None:
    line = definitions.describe("view v", ["same", "x" * 200 + "1"], ["same", "x" * 200 + "2"])
    assert line == f"The view v has `…{'x' * 40}1` in the source, but `…{'x' * 40}2` in the cluster"


def test_the_password_of_a_user_mapping_is_never_shown() -> None:
    assert [*definitions.of([Entry("OPTIONS (password 'x')", "USER MAPPING")]).values()] == [()]


def table(owner: str, *privileges: tuple[str, str]) -> Protected:
    return Protected(
        name="table t", schema="public", kind="TABLES", is_default=False, owner=owner,
        privileges=[(owner, "SELECT"), *privileges],
    )  # fmt: skip


@pytest.mark.parametrize(
    ("copy", "expected"),
    [
        (table("postgres", ("postgres", "MAINTAIN")), ""),
        (table("shop", ("reporting", "SELECT")), ""),
        (
            table("shop", ("reporting", "DELETE")),
            "Only in the cluster: DELETE on table t for reporting",
        ),
        (table("shop", ("web", "SELECT")), "Only in the cluster: SELECT on table t for web"),
        (table("web"), "The table t belongs to postgres in the source, and to web in the cluster"),
    ],
)
def test_only_a_deploy_may_change_owners_and_privileges(copy: Protected, expected: str) -> None:
    source = cast(Server, {"owner": "postgres", "version": 16})
    database = Database(owner="shop", schemas={"public": Schema(read=("reporting",))})
    assert "".join(access.of_objects([table("postgres")], [copy], source, database)) == expected


@pytest.mark.parametrize("quote", ["'", '"', "$$", "$_$"])
def test_a_heading_in_quotes_is_part_of_its_object(quote: str) -> None:
    heading = "\n--\n-- Name: x; Type: EXTENSION; Schema: -; Owner: postgres\n--\n"
    entries = script.parse(DUMP.replace("a integer", f"a integer DEFAULT {quote}{heading}{quote}"))
    assert [(entry.kind, entry.owner) for entry in entries[1:-1]] == [
        ("ACL", "shop"),
        ("TABLE", "shop"),
    ]


def test_a_name_cannot_pass_for_the_kind_of_its_object() -> None:
    with pytest.raises(ClusterError, match="cannot tell the kind"):
        script.parse(DUMP.replace("Schema: s;", "Schema: s; Type: COMMENT; Schema: -;"))
