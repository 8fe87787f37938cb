"""The catalogue of faults, the evaluation of a trial and the report of a drill, without hosts."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from pgha.chaos import catalogue, report, steps, trial
from pgha.chaos.catalogue import FAULTS
from pgha.chaos.clients import LoadResult
from pgha.chaos.observations import Probe, Write
from pgha.chaos.steps import isolate, place_etcd_leader, send_signal
from pgha.chaos.target import Target, TargetError
from pgha.chaos.trial import Trial
from tests.chaos import search
from tests.support.clusters import cluster_with

CLUSTER = cluster_with(
    groups={"haproxy2": ["haproxy"]},
    addresses={"haproxy2": "10.0.0.32"},
    haproxy_virtual_ip="10.0.0.30",
)


QUICK = catalogue.possible(members=3)


def test_seed_repeats_a_schedule_without_duplicates() -> None:
    names = [fault.name for fault in catalogue.schedule(7, 8, QUICK)]
    assert names == [fault.name for fault in catalogue.schedule(7, 8, QUICK)]
    assert len(set(names)) == 8
    assert names != [fault.name for fault in catalogue.schedule(8, 8, QUICK)]


def test_long_schedule_has_every_fault_once_before_any_twice() -> None:
    quick = {fault.name for fault in QUICK}
    names = [fault.name for fault in catalogue.schedule(7, 2 * len(quick), QUICK)]
    assert set(names[: len(quick)]) == set(names[len(quick) :]) == quick


def test_some_faults_are_slow_or_need_more_members() -> None:
    assert catalogue.possible(members=5, with_slow=True) == [*FAULTS.values()]
    of_three = {fault.name for fault in catalogue.possible(members=3, with_slow=True)}
    assert FAULTS.keys() - of_three == {"two-of-five-killed"}
    assert not any(fault.is_slow for fault in QUICK)


def rounds(seed: int, count: int) -> list[search.Round]:
    return [search.draw(seed, number, steps.do_nothing) for number in range(1, count + 1)]


def test_a_round_of_the_search_depends_only_on_seed_and_number() -> None:
    def summary(round_: search.Round) -> object:
        return [(e.fault.name, e.at, e.lasts) for e in round_.faults + round_.actions]

    assert summary(rounds(7, 30)[-1]) == summary(search.draw(7, 30, steps.do_nothing))
    assert summary(rounds(7, 1)[0]) != summary(rounds(8, 1)[0])


def test_the_search_combines_all_single_faults_and_is_told_no_combination() -> None:
    drawn = [[event.fault.name for event in each.faults] for each in rounds(7, 1000)]
    assert {len(set(names)) for names in drawn} == {2, 3}
    quick = {fault.name for fault in QUICK} - catalogue.DOUBLE.keys()
    assert {name for names in drawn for name in names} == quick


def test_docs_have_a_row_for_every_fault() -> None:
    page = Path("docs/figures/failovers.md").read_text()
    rows = {line.split("`")[1]: line for line in page.splitlines() if line.startswith("| `")}
    assert {name.removesuffix("-after-ttl") for name in rows} == FAULTS.keys()
    in_drills = {name for name, line in rows.items() if "*(drill)*" in line}
    assert in_drills == {name for name, fault in FAULTS.items() if fault.drill}


class FakeControl:
    """Records what is done to hosts; `answers` has the output of commands by a part of them."""

    def __init__(self, **answers: str) -> None:
        self.answers, self.actions = answers, list[tuple[str, str]]()

    def shell(self, host: str, command: str) -> str:
        self.actions.append((host, command))
        for part, answer in self.answers.items():
            if part in command:
                return answer
        raise TargetError(f"{host}: unknown command")

    def power(self, host: str, action: str) -> None:
        self.actions.append((host, action))

    def pyinfra(self, *arguments: str) -> None:
        self.actions.append(("pyinfra", " ".join(arguments)))


def members(**states: str) -> str:
    reported = [
        {"name": name, "role": "leader" if state == "running" else "replica", "state": state,
         "timeline": 4}
        for name, state in states.items()
    ]  # fmt: skip
    return json.dumps({"members": reported})


def etcd_status(*leaders: int) -> str:
    """Return the status of members 1, 2, ... that report these leaders."""
    return json.dumps(
        [
            {"Endpoint": f"https://10.0.0.1{number}:2379",
             "Status": {"header": {"member_id": number}, "leader": leader}}
            for number, leader in enumerate(leaders, 1)
        ]
    )  # fmt: skip


HEALTHY = {
    "/cluster": members(node1="streaming", node2="running", node3="streaming"),
    "/config": '{"synchronous_mode": false}',
    "pg_stat_replication": "2",
    "endpoint": etcd_status(3, 3, 3),
    "haproxy": "active",
}


def test_healthy_cluster() -> None:
    target = Target(CLUSTER, FakeControl(**HEALTHY))
    assert target.problem() == ""
    assert target.is_healthy()
    assert (target.primary(), target.timeline()) == ("node2", 4)
    assert target.etcd_leaders() == {"node3"}


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (
            {"/cluster": members(node1="streaming", node2="running", node3="starting")},
            "node3 is starting",
        ),
        (
            {"/cluster": members(node1="streaming", node2="running")},
            "members: node1, node2; primary: node2",
        ),
        ({"/cluster": members(node1="a", node2="a", node3="a")}, "primary: none"),
        (
            {"/cluster": HEALTHY["/cluster"].replace('"timeline": 4', '"timeline": 3', 1)},
            "node1 is on timeline 3",
        ),
        (
            {
                "/cluster": HEALTHY["/cluster"].replace("replica", "quorum_standby", 1),
                "/config": '{"synchronous_mode": "quorum"}',
            },
            "node3 is not a synchronous standby yet",
        ),
        ({"/config": '{"synchronous_mode": "quorum"}'}, "node1 is not a synchronous standby yet"),
        ({"/config": ""}, "node1 is not a synchronous standby yet"),
        ({"/cluster": ""}, "members: none; primary: none"),
        ({"pg_stat_replication": "1"}, "1 replicas stream from node2"),
        ({"pg_stat_replication": ""}, "no replicas stream from node2"),
        ({"endpoint": etcd_status(3, 3)}, "etcd leader: none"),
        ({"endpoint": etcd_status(1, 1)}, "etcd leader: none"),
        ({"endpoint": etcd_status(3, 3, 2)}, "etcd leader: node2 or node3"),
        ({"endpoint": etcd_status(9, 9, 9)}, "etcd leader: none"),
        ({"haproxy": ""}, "HAProxy is not running on haproxy"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_unhealthy_cluster(change: dict[str, str], problem: str) -> None:
    assert problem in Target(CLUSTER, FakeControl(**HEALTHY | change)).problem()


def test_clients_connect_to_the_host_with_the_virtual_ip() -> None:
    control = FakeControl(**{"address show to 10.0.0.30": "yes"})
    assert Target(CLUSTER, control).active_haproxy() == "haproxy"
    assert Target(CLUSTER, FakeControl()).active_haproxy() == "haproxy"


def test_isolation_blocks_only_hosts_of_the_cluster() -> None:
    control = FakeControl(nftables="")
    isolate(["input"])(Target(CLUSTER, control), ["node1"])
    ((host, command),) = control.actions
    assert host == "node1"
    assert "ip saddr { 10.0.0.12, 10.0.0.13, 10.0.0.31, 10.0.0.41, 10.0.0.32 } drop" in command
    assert "daddr" not in command


def test_isolation_of_ports_leaves_the_others_open() -> None:
    control = FakeControl(nftables="")
    isolate(ports=(2379, 2380))(Target(CLUSTER, control), ["node1"])
    rules = [line for line in control.actions[0][1].splitlines() if "drop" in line]
    assert len(rules) == 4
    assert all("port { 2379, 2380 } drop" in rule for rule in rules)


def test_processes_receive_a_signal_at_once() -> None:
    control = FakeControl(kill="")
    send_signal("KILL", "1", "2")(Target(CLUSTER, control), ["node1"])
    assert control.actions == [("node1", "kill -s KILL 1 2")]


def test_etcd_leader_moves_to_a_host() -> None:
    listed = json.dumps({"members": [{"name": f"node{i}", "ID": 10 + i} for i in (1, 2, 3)]})
    control = FakeControl(endpoint=etcd_status(3, 3, 3), list=listed, move="")
    place_etcd_leader(True)(Target(CLUSTER, control), ["node1"])
    host, command = control.actions[-1]
    assert host == "node3"
    assert "--endpoints https://10.0.0.13:2379 " in command
    assert command.endswith("move-leader b")


def test_etcd_leader_stays_on_another_host() -> None:
    control = FakeControl(endpoint=etcd_status(3, 3, 3))
    place_etcd_leader(False)(Target(CLUSTER, control), ["node1"])
    assert not any("move-leader" in command for _, command in control.actions)


def evaluated(
    fault: str,
    writes: list[Write],
    timelines: tuple[int, int] = (1, 1),
    streaming_after: float = 0.0,
) -> Trial:
    """Return a trial whose fault lasted from second 2 to 40."""
    result = Trial(
        fault, ["node1"], "", timeline=timelines,
        fault_began=2.0, fault_ended=40.0, streaming_after=streaming_after,
    )  # fmt: skip
    probes = [Probe("node1", write.began, write.ended, "acknowledged") for write in writes]
    load = LoadResult(Path(), [*writes, *probes], frozenset(write.id for write in writes))
    trial._evaluate(result, load, [], Target(CLUSTER, FakeControl()), FAULTS[fault])
    return result


def acknowledged(*times: float) -> list[Write]:
    return [
        Write(number, at - 0.01, at, "acknowledged", "00000001", "10.0.0.11")
        for number, at in enumerate(times)
    ]


def test_fault_without_a_failed_write() -> None:
    result = evaluated("patroni-killed", acknowledged(1, 2, 3))
    assert result.passed
    assert (result.outage, result.acknowledged, result.lost) == (1.0, 3, 0)


def test_routing_of_reads_is_not_claimed_without_replica_checks() -> None:
    result = evaluated("patroni-killed", acknowledged(1, 2))
    assert trial.WRITE_ROUTING in result.violations
    assert trial.ROUTING not in result.violations


def test_unexpected_failed_write() -> None:
    result = evaluated(
        "patroni-killed", [*acknowledged(1), Write(9, 1, 2, "unknown", error="gone")]
    )
    assert "1 are unknown: ['gone']" in result.violations[trial.EXPECTATION][0]


def test_unexpected_failover() -> None:
    assert not evaluated("patroni-killed", acknowledged(1, 2), (1, 2)).passed
    assert evaluated("primary-killed", acknowledged(1, 2), (1, 2)).passed


def test_writes_that_continue_although_they_must_stop() -> None:
    assert not evaluated("etcd-and-a-replica-lost", acknowledged(1, 35, 50)).passed
    assert evaluated("etcd-and-a-replica-lost", acknowledged(1, 25, 50)).passed


def test_late_recovery() -> None:
    writes, limit = acknowledged(1, 2), trial.RECOVERY_SECONDS
    assert evaluated("primary-killed", writes, streaming_after=limit).passed
    assert evaluated("primary-killed", writes, streaming_after=limit + 1).violations[trial.RECOVERY]


def test_chart_counts_every_write_once() -> None:
    writes = [*acknowledged(*(step / 10 for step in range(600))), Write(999, 20, 21, "failed")]
    chart = report.chart(writes, evaluated("primary-killed", writes))
    assert sum(column.acknowledged for column in chart.columns) == 600
    assert sum(column.unacknowledged for column in chart.columns) == 1
    assert len(chart.columns) <= report.MAX_COLUMNS + 1


def test_html_report_needs_no_other_file() -> None:
    writes = acknowledged(1, 2, 3)
    result = replace(evaluated("patroni-killed", writes), primary=("node1", "node1"))
    text = report.html("pgha", [(result, writes)])
    assert "All checks passed." in text
    assert "<svg" in text
    assert not any(word in text for word in ("http:", "https:", "src=", "url("))


def test_html_report_escapes_error_messages() -> None:
    writes = acknowledged(1, 2)
    result = replace(evaluated("switchover", writes), errors=["<script>alert(1)</script>"])
    assert "<script>" not in report.html("pgha", [(result, writes)])


def test_json_report_tells_whether_all_trials_passed() -> None:
    passed = evaluated("patroni-killed", acknowledged(1, 2))
    failed = evaluated("patroni-killed", acknowledged(1, 2), (1, 2))
    assert json.loads(report.document("pgha", [passed]))["ok"] is True
    assert json.loads(report.document("pgha", [passed, failed]))["ok"] is False


def test_the_report_of_an_unfinished_drill_is_not_ok() -> None:
    writes = acknowledged(1, 2)
    passed = evaluated("patroni-killed", writes)
    document = json.loads(report.document("pgha", [passed], ["switchover"]))
    assert (document["ok"], document["unfinished"]) == (False, ["switchover"])
    assert "have no result: switchover" in report.html("pgha", [(passed, writes)], ["switchover"])
