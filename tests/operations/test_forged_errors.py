"""What a client writes into the log of a real PostgreSQL raises no critical alert."""

import re

import pytest

from pgha.agents.findings import journal
from tests.support.alerts import ALERTS
from tests.support.clusters import DEFAULTS
from tests.support.local_postgres import needs_postgres, running_server

DAMAGE = "could not access status of transaction"


@needs_postgres
def test_only_the_servers_own_errors_are_findings():
    def kinds_after(statement, user="postgres"):
        start = (server.home / "log").stat().st_size
        with pytest.raises(AssertionError, match=r"ERROR|FATAL"):
            server.sql(statement, user)
        lines = (server.home / "log").read_text()[start:].splitlines()
        return [finding.kind for finding in journal.errors("\n".join(reversed(lines)))]

    with running_server() as server:
        prefix = DEFAULTS["postgresql_parameters"]["log_line_prefix"]
        server.sql(f"ALTER SYSTEM SET log_line_prefix = '{prefix}'; CREATE TABLE t ()")
        server.run("pg_ctl", "reload", "-D", server.data)
        assert kinds_after("", user=f"ERROR:  {DAMAGE}") == []
        assert kinds_after(f"DO $$BEGIN RAISE '{DAMAGE}' USING HINT = 'x'; END$$") == []
        assert kinds_after("", user=f"\nERROR:  {DAMAGE}\n") == ["damage_logged"], "a warning"
        (server.data / server.sql("SELECT pg_relation_filepath('t')")).unlink()
        assert kinds_after("TABLE t") == ["damage_logged"]
        assert kinds_after("DO $$BEGIN PERFORM FROM t; END$$") == ["damage_logged"]


def test_no_critical_alert_depends_on_the_log():
    """A role name with a line break still forges a line."""
    critical = [rule["expr"] for rule in ALERTS if rule["labels"]["severity"] == "critical"]
    kinds = "|".join(re.findall(r'pgha_finding{kind=~?"([^"]+)"', str(critical))).split("|")
    assert "damage" in kinds
    assert {kind for kind, *_ in journal.ERRORS}.isdisjoint(kinds)
    assert {level for _, level, *_ in journal.ERRORS} == {"warning", "ok"}


def test_a_lost_unnamed_statement_is_a_finding():
    log = "2026-01-01 00:00:00 UTC [7] app@app ERROR:  unnamed prepared statement does not exist"
    assert [finding.kind for finding in journal.errors(log)] == ["session"]
