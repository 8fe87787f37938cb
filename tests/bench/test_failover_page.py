"""The page of failover times: goals, figures and incomplete records."""

import json
from typing import Any

import pytest

from pgha.chaos.trial import NO_LOSS
from tests.bench import failover, failover_page
from tests.bench.failover_page import Record


def trial(**fields: Any) -> dict[str, Any]:
    return {
        "fault": "switchover", "outage": 1.0, "slowest_write": 1.0, "streaming_after": 9.0,
        "acknowledged": 2000, "failed": 0, "unknown": 0,
        "timeline": [1, 1], "violations": {NO_LOSS: []},
    } | fields  # fmt: skip


def row(page: str, start: str) -> list[str]:
    line = next(line for line in page.splitlines() if line.startswith(f"| {start}"))
    return [cell.strip() for cell in line.strip("|").split("|")]


def test_page_without_records() -> None:
    assert "not run yet" in failover_page.page([])


def test_met_and_missed_goals() -> None:
    records = [Record("haproxy-host-killed", trial(outage=n / 10)) for n in range(1, 21)]
    records += [Record("switchover", trial(outage=2.5))] * 20
    page = failover_page.page(records)
    assert row(page, "HAProxy host")[1:] == ["20", "1.1", "1.9", "2.0", "0", "max ≤ 3 s", "met"]
    assert row(page, "switchover, write port")[-1].startswith("missed: [why](")


@pytest.mark.parametrize(
    ("kind", "fields"),
    [
        ("patroni-killed", {"failed": 1}),
        ("patroni-killed", {"timeline": [1, 2]}),
        ("postmaster-killed", {"outage": 11.0}),
        ("primary-killed", {"outage": 19.0}),
        ("primary-and-etcd-leader-killed", {"outage": 25.1}),
        ("switchover", {"outage": 2.1}),
        ("switchover-pooled", {"unknown": 1}),
        ("switchover-pooled", {"slowest_write": 3.1}),
        ("haproxy-host-killed", {"outage": 3.1}),
        ("etcd-lost", {"failed": 1}),
        ("primary-shut-down", {"outage": 3.1}),
    ],
)
def test_each_goal_can_be_missed(kind: str, fields: dict[str, Any]) -> None:
    goal = next(goal for goal in failover_page.GOALS if goal.kind == kind)
    assert goal.is_met([trial()] * 20)
    assert not goal.is_met([trial(**fields)] * 20)


def test_goal_of_no_lost_write_needs_enough_trials() -> None:
    records = [Record("switchover", trial())] * 200
    assert "faults: met." in failover_page.page(records)
    assert "faults: missed." in failover_page.page(records[1:])
    assert "Violations" not in failover_page.page(records)


def test_lost_writes_are_listed() -> None:
    records = [Record("switchover", trial())] * 200
    lost = trial(violations={NO_LOSS: ["write 7 is lost"]})
    page = failover_page.page([*records, Record("switchover", lost)])
    assert row(page, "lost writes")[1] == "1"
    assert "faults: missed." in page
    assert f"- switchover: {NO_LOSS}: write 7 is lost" in page


def test_goals_ignore_trials_that_shared_the_machine() -> None:
    records = [Record("switchover", trial(outage=1.5))]
    shared = Record("switchover", trial(outage=9.0), by="tests")
    page = failover_page.page([*records, shared])
    assert row(page, "switchover, write port")[1:5] == ["1", "1.5", "1.5", "1.5"]
    assert row(page, "switchover |")[1] == "2"


def test_the_latest_trials_are_those_of_one_day() -> None:
    old = Record("switchover", trial(outage=4.0), day="2026-01-01")
    new = Record("switchover", trial(outage=1.5), day="2026-01-02")
    shared = Record("switchover", trial(outage=9.0), by="tests")
    assert failover_page.latest([old, new, shared], "switchover") == [new.result]


def test_only_faults_with_trials_have_a_row() -> None:
    page = failover_page.page([Record("replica-isolated", trial(streaming_after=30.4))])
    assert row(page, "replica-isolated")[-1] == "30"
    assert "replica-killed" not in page


def test_failure_modes_receive_the_figures_of_their_fault() -> None:
    table = "| fault | does | figures |\n| `etcd-lost` | a | |\n| `other` | a | |"
    records = [Record("etcd-lost", trial(outage=n)) for n in (1.0, 2.0)]
    records.append(Record("etcd-lost", trial(outage=4.0), by="tests"))
    filled = failover_page.with_figures(table, records)
    assert "| `etcd-lost` | a | 2.0 / 4.0<br>3 trials |" in filled
    assert "| `other` | a | |" in filled
    assert failover_page.with_figures(filled, records) == filled


def test_a_fault_that_lasts_as_long_as_the_test_has_no_figure() -> None:
    table = "| `two-hosts-killed` | a | As long as the fault |\n"
    records = [Record("two-hosts-killed", trial(outage=40.0)), Record("switchover", trial())]
    assert failover_page.with_figures(table, records) == table
    assert "two-hosts-killed" not in failover_page.plot(records)
    assert "switchover" in failover_page.plot(records)


def test_the_summary_admits_lost_writes() -> None:
    lost = trial(violations={NO_LOSS: ["write 7 is lost"]})
    text = failover_page.summary([Record("switchover", trial()), Record("switchover", lost)])
    assert "2 trials of 1 faults, 4,000 acknowledged writes, 1 lost" in text
    assert f'In 1 of them, [the test](#the-faults) "{NO_LOSS}" failed' in text


def test_the_summary_counts_the_trials_in_the_rows() -> None:
    kinds = ("switchover", "switchover-pooled", "two-hosts-killed")
    old = Record("switchover", trial(), day="2026-01-01")
    assert "2 trials of 2 faults" in failover_page.summary(
        [old, *(Record(kind, trial()) for kind in kinds)]
    )


def test_load_without_a_fault_has_its_own_table() -> None:
    result = {"seconds": 1800, "freezes": 200, "acknowledged": 9, "unacknowledged": 1,
              "outage": 3.1, "violations": []}  # fmt: skip
    page = failover_page.page([Record("no-fault", result)])
    assert row(page, "minutes")[1] == "30"


def test_records_are_read_as_they_were_saved(tmp_path: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(failover_page, "RECORDS", tmp_path / "records")
    assert failover_page.read() == []
    record = Record("switchover", json.loads(json.dumps(trial())))
    failover.save(record)
    failover.save(record)
    assert failover_page.read() == [record, record]


def test_pages_are_what_the_recorded_figures_generate() -> None:
    records = failover_page.read()
    assert failover.CHART.read_text() == failover_page.plot(records)
    for text in (page.read_text() for page in failover.PAGES):
        assert failover_page.with_figures(text, records) == text
