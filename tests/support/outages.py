"""The metrics of a cluster during a fault, and the alerts that promtool derives from them."""

import json
import re
import subprocess
from collections import defaultdict
from collections.abc import Callable, Container, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any, NamedTuple

from pgha.agents.findings.model import STAGES, Unmet
from pgha.model.alert_rules import Rule
from pgha.model.cluster import Cluster
from pgha.operations.monitoring import server
from tests.support.alerts import PROMTOOL
from tests.support.rule_inputs import metrics_read, with_dependencies

STEP, BEFORE = 15, 300  # seconds between samples, and before the fault
SPOT_CHECKS = 50  # one case in this many is also evaluated with all rules and series
DISK = {"mountpoint": "/data", "fstype": "ext4"}
Labels = dict[str, str]
Value = float | Callable[[int], float] | None


class Metrics:
    """Those of a healthy cluster, whose first member is the primary. Faults happen at time 0.

    + start: moves the faults that are injected from now on
    + roles, lost: the state after the faults so far
    """

    def __init__(self, cluster: Cluster, minutes: int, step: int = STEP) -> None:
        self.cluster = cluster
        self.times = range(-BEFORE, minutes * 60 + 1, step)
        self.start = 0
        self.roles = dict[str, str]()
        self.lost = set[str]()
        self.members = [each.name for each in cluster.postgres_members]
        self.series = defaultdict[tuple[str, str, str], dict[int, float | None]](dict)
        for job, hosts in server.targets(cluster).items():
            for host in hosts:
                self.set("up", host, 1, job=job)
        for host in (each.name for each in cluster.hosts):
            self.set("node_filesystem_size_bytes", host, 1e11, **DISK)
            self.set("node_filesystem_avail_bytes", host, 5e10, **DISK)
            self.set("pgha_disk_in_use", host, 1, mountpoint="/data")
        for host in (each.name for each in cluster.hosts if each.is_repository):
            self.set("pgha_seals_pass_timestamp_seconds", host, lambda time: time + BEFORE)
        for host in self.members:
            self.role(host, "primary" if host == self.members[0] else "streaming", -BEFORE)
            self.set("pgha_gate_timestamp_seconds", host, lambda time: time)
            self.set("pgha_findings_timestamp_seconds", host, lambda time: time)
            self.set("pg_stat_archiver_failed_count", host, 0)
            self.set("pg_stat_archiver_archived_count", host, 9)
            for stage in STAGES if self.members[1:] else ():
                self.set("pgha_failover_ready", host, 1, stage=stage)

    @property
    def primary(self) -> str:
        return next((name for name, role in self.roles.items() if role == "primary"), "")

    def set(self, name: str, host: str, value: Value, at: int = -BEFORE, /, **labels: str) -> None:
        """Give a series a value from a time on; None ends it. A lost host reports nothing."""
        if host in self.lost:
            return
        labels |= {"cluster": self.cluster.general.name, "host": host, "instance": host}
        text = ", ".join(f"{key}={json.dumps(labels[key])}" for key in sorted(labels))
        for time in (each for each in self.times if each >= self.start + at):
            self.series[name, host, text][time] = value(time) if callable(value) else value

    def role(self, host: str, role: str, at: int) -> None:
        """Let a member be primary, streaming, waiting or stopped."""
        self.roles[host] = role
        self.set("patroni_primary", host, role == "primary", at)
        self.set("patroni_postgres_running", host, role != "stopped", at)
        self.set("patroni_postgres_streaming", host, role == "streaming", at)
        self.set("patroni_quorum_standby", host, role == "streaming", at)
        self.set("patroni_sync_standby", host, 0, at)
        self.set("patroni_standby_leader", host, 0, at)

    def lacks(self, host: str, unmet: Unmet, at: int = 0) -> None:
        self.set("pgha_failover_need", host, 1, at, **unmet._asdict())
        self.set("pgha_failover_ready", host, 0, at, stage=unmet.stage)

    def lose(self, lost: str) -> None:
        """End the metrics of a host. Prometheus notices that later for its slower jobs."""
        for (name, host, labels), values in self.series.items():
            is_fast = name.startswith("patroni") or 'job="patroni"' in labels
            for time in self.times if host == lost else ():
                if time >= self.start + (0 if is_fast else 30):
                    values[time] = 0 if name == "up" else None
        self.lost.add(lost)
        self.roles.pop(lost, None)

    def by_metric(self) -> dict[str, frozenset[object]]:
        """Return all series of each metric, in a form that can be compared."""
        content = defaultdict[str, list[object]](list)
        for (name, _, labels), values in self.series.items():
            content[name].append((name, labels, *map(values.get, self.times)))
        return {name: frozenset(series) for name, series in content.items()}

    def for_promtool(self, only: Container[str] | None = None) -> list[dict[str, str]]:
        """Return the series of all metrics, or only those of some."""
        return [
            {"series": f"{name}{{{labels}}}", "values": _notation([*map(values.get, self.times)])}
            for (name, _, labels), values in self.series.items()
            if only is None or name in only
        ]


def _notation(values: Sequence[float | None]) -> str:
    words = []
    for value, run in groupby(values):
        count = len([*run])
        words += ["stale", *["_"] * (count - 1)] if value is None else [f"{value:.0f}"] * count
    return " ".join(words)


class Alert(NamedTuple):
    """An alert that has fired, with the seconds from the fault to its start and to its end."""

    labels: dict[str, str]
    summary: str
    start: int
    end: int


def alerts(clusters: Sequence[Metrics], rules: str, folder: Path) -> list[Alert]:
    """Return the alerts that fire. promtool shows results only where a test expects others."""
    (folder / "rules.yml").write_text(rules)
    series = [each for cluster in clusters for each in cluster.for_promtool()]
    duration = f"{BEFORE + clusters[0].times[-1]}s"
    times = f'timestamp(ALERTS{{alertstate="firing"}})[{duration}:{STEP}s]'
    queries = [
        {"expr": f"{edge}_over_time({times})", "eval_time": duration} for edge in ("min", "max")
    ]
    # Only these checks print summaries. The first one of an alert is that of its start.
    names = sorted({*re.findall(r"\balert: (\w+)", rules)})
    checks = [
        {"eval_time": f"{time}s", "alertname": name}
        for time in range(0, BEFORE + clusters[0].times[-1] + 1, STEP)
        for name in names
    ]
    test = {"input_series": series, "promql_expr_test": queries, "alert_rule_test": checks}
    output = _run(folder, [test], STEP, STEP)
    if "SUCCESS" in output:
        return []
    assert output.count("got: ") == len(queries), output
    starts, ends = (
        {labels: int(float(time)) for labels, time in re.findall(r"(\{.*?\"\}) ([\d.E+]+)", line)}
        for line in re.findall(r"got: (.*)", output)
    )
    summaries = dict[str, str]()
    for labels, notes in re.findall(r"Labels:(\{.*\})\s+Annotations:(\{.*\})", output):
        summaries.setdefault(str(_labels(labels)), _labels(notes)["summary"])
    return [
        Alert(_labels(text), summaries[str(_labels(text))], start - BEFORE, ends[text] - BEFORE)
        for text, start in starts.items()
    ]


def firing_at_the_end(
    cases: Sequence[Metrics], rules: Sequence[Rule], folder: Path
) -> list[list[Labels]]:
    """Return the alerts of each case. To be quick, the rules are also evaluated only half-way.

    Most cases differ in few metrics. A rule is evaluated only for the first of those cases that
    agree in all the series that it reads.
    """
    metrics = {name for case in cases for name, _, _ in case.series}
    reads = {
        rule["alert"]: metrics_read(with_dependencies([rule["alert"]], rules), metrics)
        for rule in rules
    }
    assert len(reads) == len(rules)
    first: dict[tuple[str, frozenset[object]], int] = {}
    sources = []  # for each case: by alert, the number of the case that it is evaluated for
    batches = defaultdict[tuple[str, ...], list[int]](list)
    for number, case in enumerate(cases):
        content = case.by_metric()
        source = {
            alert: first.setdefault((alert, frozenset(map(content.get, read))), number)
            for alert, read in reads.items()
        }
        sources.append(source)
        if new := tuple(alert for alert in source if source[alert] == number):
            batches[new].append(number)
    fired: dict[int, list[Labels]] = {}
    for new, numbers in batches.items():
        batch = with_dependencies(new, rules)
        read = metrics_read(batch, metrics)
        results = _evaluate([cases[number] for number in numbers], batch, folder, read)
        fired.update(zip(numbers, results, strict=True))
    firing = [
        [each for alert, n in source.items() for each in fired[n] if each["alertname"] == alert]
        for source in sources
    ]
    # This notices a rule that reads more than its text shows.
    directly = _evaluate(cases[::SPOT_CHECKS], rules, folder)
    for combined, direct in zip(firing[::SPOT_CHECKS], directly, strict=True):
        assert sorted(combined, key=str) == sorted(direct, key=str), (combined, direct)
    return firing


def _evaluate(
    cases: Sequence[Metrics], rules: Sequence[Rule], folder: Path, only: set[str] | None = None
) -> list[list[Labels]]:
    (folder / "rules.yml").write_text(json.dumps({"groups": [{"name": "all", "rules": rules}]}))
    times = cases[0].times
    duration = BEFORE + times[-1]
    # Each case has to fail, so that promtool prints its result.
    query = 'ALERTS{alertstate="firing"} or vector(0)'
    check = {"expr": query, "eval_time": f"{duration}s"}
    tests = [{"input_series": m.for_promtool(only), "promql_expr_test": [check]} for m in cases]
    results = re.findall(r"got: (.*)", output := _run(folder, tests, times.step, duration // 2))
    assert len(results) == len(cases), output
    return [[*map(_labels, re.findall(r'\{\w.*?"\}', line))] for line in results]


def _run(folder: Path, tests: Sequence[dict[str, Any]], step: int, interval: int) -> str:
    tests = [{"interval": f"{step}s", **test} for test in tests]
    document = {"rule_files": ["rules.yml"], "evaluation_interval": f"{interval}s", "tests": tests}
    (folder / "test.yml").write_text(json.dumps(document))
    command = [str(PROMTOOL), "test", "rules", str(folder / "test.yml")]
    return subprocess.run(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ).stdout


def _labels(text: str) -> dict[str, str]:
    pairs = sorted(re.findall(r'(\w+)=("(?:[^"\\]|\\.)*")', text))
    return {key: json.loads(value) for key, value in pairs if key not in ("alertstate", "__name__")}
