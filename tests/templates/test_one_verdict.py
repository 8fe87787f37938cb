"""The status, the alert and the live page have the same verdict on the next failover."""

import json
import re
import shutil
import subprocess
from random import Random

import pytest
import yaml

from pgha.agents.findings import model, readiness
from pgha.model.diagnosis import readiness_queries
from pgha.model.diagnosis.readiness import NOT_RUN, verdict
from pgha.model.safety import PatroniMember
from pgha.operations.monitoring import server
from tests.support.alerts import ALERTS, PROMTOOL
from tests.support.clusters import cluster_with

pytestmark = pytest.mark.slow
NAMES = ("node1", "node2", "node3")
QUERIES = readiness_queries.of(cluster_with())


def case(seed):
    """Return the status's verdict on a random cluster, and the metrics of that cluster."""
    random, members, needs, series = Random(seed), [], {}, dict[str, int]()
    leader = random.choice(["leader"] * 4 + ["standby_leader"])
    is_paused, chance = random.random() < 0.05, random.choice([0, 0.1, 0.4])
    for name in NAMES:
        state = random.choice(["streaming"] * 6 + ["stopped", "in archive recovery"])
        role, state = ("replica", state) if name != NAMES[0] else (leader, "running")
        members.append(PatroniMember(name, role, state, is_paused=is_paused))
        labels = f'{{cluster="pgha", host="{name}",'
        gauges = {
            "primary": role == "leader", "standby_leader": role == "standby_leader",
            "postgres_streaming": state == "streaming" or role == "standby_leader",
            "is_paused": is_paused,
        }  # fmt: skip
        series |= {f"patroni_{key}{labels}}}": int(value) for key, value in gauges.items()}
        needs[name] = [NOT_RUN]
        if random.random() < 0.85:
            stages = [stage for stage in model.STAGES if random.random() < chance]
            needs[name] = [model.Unmet(random.choice(["data", "a", "b"]), s, "") for s in stages]
            lines = re.findall(r"\n(pgha_failover_\w+{.*) (.)", readiness.metrics(needs[name]))
            series |= {key.replace("{", labels): int(value) for key, value in lines}
    result = verdict(members, needs)
    assert result
    return result, series


def expecting(query, *labels):
    samples = [{"labels": each, "value": 1} for each in labels]
    return {"expr": query, "eval_time": "0m", "exp_samples": samples}


def test_prometheus_has_the_verdict_and_the_candidates_of_the_status(tmp_path):
    (alert,) = (rule["expr"] for rule in ALERTS if rule["alert"] == "FailoverWouldFail")
    tests, seen = [], set()
    for seed in range(300):
        result, series = case(seed)
        seen.add(words := result.summary.partition(",")[0])
        checks = [
            expecting(f"group by (verdict) ({QUERIES.verdict})", f'{{verdict="{words}"}}'),
            expecting(f"group({alert})", *["{}"] * (result.level == "failed")),
        ]
        if words != "off":
            hosts = (f'{{host="{name}"}}' for name in NAMES if name in result.summary)
            checks.append(expecting(f"group by (host) ({QUERIES.candidates})", *hosts))
        inputs = [{"series": name, "values": str(value)} for name, value in series.items()]
        tests.append({"name": f"seed {seed}", "input_series": inputs, "promql_expr_test": checks})
    (tmp_path / "test.yml").write_text(yaml.safe_dump({"rule_files": [], "tests": tests}))
    done = subprocess.run([PROMTOOL, "test", "rules", tmp_path / "test.yml"], capture_output=True)
    assert done.returncode == 0, (done.stdout + done.stderr).decode()[-3000:]
    assert seen == {"off", "not ready", "at risk", "ready"}


@pytest.mark.skipif(not shutil.which("node"), reason="needs Node.js")
@pytest.mark.parametrize(
    ("words", "color"),
    [("ready", "ok"), ("at risk", "warning"), ("off", "warning"), ("not ready", "critical")],
)
def test_the_page_shows_the_verdict_of_these_queries(words, color):
    page = server.live_page(cluster_with())
    parts = re.findall(r"^const FAILOVER.*?$|^async function failoverCards.*?^}", page, re.M | re.S)
    answers = {
        QUERIES.verdict: [{"metric": {"verdict": words}}],
        QUERIES.candidates: [{"metric": {"host": name}} for name in ("node3", "node2")],
    }
    script = f"""const card = (...all) => all, answers = {json.dumps(answers)};
        const read = (_, {{ query }}) => answers[query];
        {" ".join(parts)}
        failoverCards([], "node1").then((cards) => console.log(JSON.stringify(cards)));"""
    cards = json.loads(subprocess.check_output(["node"], input=script, text=True))
    detail = "Patroni is paused" if words == "off" else "node2 or node3 would take over"
    assert cards == [[color, "Failover", words, detail]]
