"""How findings become results, metrics and alerts. End-to-end tests run the queries."""

import re
import struct
from pathlib import Path

import pytest

from pgha.agents.findings import damage, journal, metrics, postgres, survey, verification
from pgha.agents.findings.model import Finding, Report, Settings
from pgha.facts.findings import MemberFindings, Pools
from pgha.operations.checks import CHECKS, applications, pools, report
from pgha.operations.checks.result import CheckResult
from tests.support.alerts import RULES
from tests.support.clusters import ROOT, cluster_with

CLUSTER = cluster_with()


def finding(name: str, level: str = "warning") -> Finding:
    return Finding("tables", "view", level, name, f"{name} is bad", "Fix", f"FIX {name};", "app")


def tables(*findings: Finding) -> CheckResult:
    outcome = applications.tables(CLUSTER, {"node1": Report(["tables"], [*findings], True)})
    assert outcome
    return outcome


def test_many_findings_fit_the_screen_with_the_worst_first() -> None:
    outcome = tables(*(finding(f"t{n}") for n in range(10000)), finding("last", "failed"))
    assert outcome.status == "failed"
    assert outcome.evidence.splitlines()[::3] == [
        "node1, app: last is bad", "and 9,998 more of this kind",
    ]  # fmt: skip
    login = "`pgha psql app` logs in as the database's owner"
    advice = f"Fix, as the table's owner, not as a superuser ({login})"
    assert outcome.hint == f"{advice}:\n  FIX last;\n  FIX t0;\n  FIX t1;"


def test_a_hint_names_the_owner_or_a_database_that_no_shell_interprets() -> None:
    odd = finding("t")._replace(database="$(a) b=c")
    assert "`pgha psql postgresql:///%24%28a%29%20b%3Dc`" in tables(odd).hint
    assert "`pgha psql --superuser postgresql:" in tables(odd._replace(kind="integrity")).hint


def test_a_statement_of_the_server_is_for_the_superuser_in_any_database() -> None:
    prepared = finding("t")._replace(advice="In the database app", database="")
    assert tables(prepared).hint.startswith("In the database app, with `pgha psql --superuser`:")


def test_a_name_does_not_control_the_terminal_and_a_statement_is_not_wrapped() -> None:
    name = "long " * 30
    text = "\n".join(report.table([("tables", tables(finding("\x1b[2J"), finding(name)))], 80))
    assert "\x1b[2J" not in text
    assert f"FIX {name};" in text


def test_what_could_not_be_checked_does_not_pass() -> None:
    crashed = MemberFindings().process(["Traceback", "OSError: no way"])
    outcomes = [applications.connections(CLUSTER, {"node1": each}) for each in (crashed, None)]
    assert [each and each.status for each in outcomes] == ["warning", "skipped"]
    assert applications.locks(CLUSTER, {"node1": crashed}) is None


@pytest.mark.parametrize("advisory", ["locks", "versions"])
def test_a_finding_does_not_fail_an_upgrade(advisory: str) -> None:
    results = [(name, CheckResult("failed", "bad")) for name in (advisory, "etcd")]
    assert [each.status for _, each in report.as_advice(results, CHECKS)] == ["warning", "failed"]


@pytest.mark.parametrize(
    ("error", "hint"),
    [("too many clients", 'Fix the check "connections" first.'), ("Connection refused", "own")],
)
def test_a_refused_session_refers_to_its_cause(error: str, hint: str) -> None:
    results = [(name, CheckResult("failed", error, "own")) for name in ("connections", "writes")]
    assert [each.hint for _, each in report.with_causes(results)] == ["own", hint]


def test_metrics_are_bounded_and_escaped() -> None:
    text = metrics.text([finding('"\\\n'), *(finding(f"t{n}") for n in range(99))], 0)
    assert text.count("pgha_finding{") == metrics.SERIES_PER_KIND
    assert r'subject="\"\\\n in app"} 1' in text


def test_alerts_select_kinds_that_exist() -> None:
    paths = [*ROOT.glob("templates/findings/*.sql.j2"), *ROOT.glob("pgha/agents/findings/*.py")]
    words = re.findall(r"""['"](\w+)['"]""", "".join(path.read_text() for path in paths))
    kinds = "|".join(re.findall(r'pgha_finding{kind=~?"([^"]+)"', RULES)).split("|")
    assert {*kinds} <= {*words}


def test_logged_errors_are_counted_without_their_data() -> None:
    log = "[7] app@app ERROR:  out of shared memory\n" * 2 + "ERROR:  invalid input: secret\n"
    log += "[7] STATEMENT:  SELECT 'ERROR:  out of memory\n\tERROR:  out of memory'\n"
    assert [each.problem for each in journal.errors(log)] == [
        "out of shared memory (2 in the last 10 minutes)"
    ]


def test_a_log_that_is_cut_off_does_not_stand_for_ten_minutes() -> None:
    log = "ERROR:  out of shared memory\n" + "LOG:  still waiting\n" * (journal.LINES - 1)
    assert [each.problem for each in journal.errors(log)] == [
        "only the last 5000 lines of the log were searched, not all 10 minutes",
        "out of shared memory (1 in the last 5000 lines)",
    ]


def test_sessions_are_named_without_a_connection() -> None:
    titles = [f" {pid} postgres: pgha: boss shop 192.0.2.1(4{pid}) idle" for pid in (7, 8)]
    found = survey.used_up([*titles, "9 postgres: pgha: walsender replicator 192.0.2.2(5) x"])
    assert found.problem.endswith("2 by role boss in shop from 192.0.2.1")
    assert "kill 7 8`" in found.advice
    assert found.addresses == "192.0.2.1"


@pytest.mark.parametrize("quote", ['"', ""], ids=["18", "17"])
def test_a_damaged_page_is_read_from_the_log(quote: str) -> None:
    line = f"ERROR:  invalid page in block 100 of relation {quote}base/5/16400{quote}"
    assert verification.named_pages("/none", line) == [("base/5/16400", 100)]


def test_a_damaged_page_in_a_tablespace(tmp_path: Path) -> None:
    (tmp_path / "pg_tblspc").mkdir()
    (tmp_path / "pg_tblspc/7").symlink_to("/srv/a b")
    line = 'checksum verification failed in file "/srv/a b/PG_17_2/5/9.1", block 3: calculated'
    assert verification.named_pages(str(tmp_path), line) == [("pg_tblspc/7/PG_17_2/5/9.1", 3)]


@pytest.mark.parametrize(
    ("high", "upper", "rest", "is_plausible"),
    [(1, 800, b"x", True), (0, 0, b"\0", True), (9, 800, b"x", False), (0, 0, b"x", False)],
)
def test_headers(high: int, upper: int, rest: bytes, is_plausible: bool) -> None:
    page = struct.pack("=II6xH", high, 0, upper).ljust(verification.PAGE, rest)
    assert verification.is_plausible(page, 1 << 32) == is_plausible


def test_a_paused_pool_is_named() -> None:
    rows = Pools().process(["name,paused", "app,1", "shop,0", "next", "database,maxwait", "app,0"])
    outcome = pools.evaluate(CLUSTER, {"haproxy": rows})
    assert outcome
    assert outcome.evidence == "haproxy: the pool of app is paused"
    assert outcome.hint.endswith("""-c 'RESUME "app"'""")
    assert pools.evaluate(CLUSTER, {"haproxy": rows[1:]}) is None


def test_a_page_that_a_query_has_read_stays_known_until_it_is_replaced(tmp_path, monkeypatch):
    """PostgreSQL forgets its count of failures in a crash, and in many switchovers."""
    table = tmp_path / "base/5/16400"
    table.parent.mkdir(parents=True)
    table.write_text("damaged")
    line = 'ERROR:  invalid page in block 0 of relation "base/5/16400"'
    monkeypatch.setattr(verification, "RESULT", tmp_path / "result.json")
    monkeypatch.setattr(journal, "read", lambda *_: line)
    monkeypatch.setattr(postgres, "value", lambda *_: "table public.t")
    settings = Settings(str(tmp_path), "", 5432, "", 1, {}, {}, {})

    def damaged(last_failure):
        found = damage.findings(settings, [damage.Database("5", "app", True, last_failure)])
        return [each.subject for each in found if each.kind == "damage"]

    assert damaged(last_failure=1) == ["table public.t"]
    assert damaged(last_failure=0) == ["table public.t"]
    table.write_text("a new copy")
    assert damaged(last_failure=0) == []
