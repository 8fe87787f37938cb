"""The alerts of a cluster with the default settings, and their evaluation by promtool."""

import subprocess
import sys
from pathlib import Path

import yaml

from pgha.operations.monitoring import server
from tests.support.clusters import cluster_with

RULES = server.alerts(cluster_with())
ALERTS = [rule for group in yaml.safe_load(RULES)["groups"] for rule in group["rules"]]
PROMTOOL = Path(sys.executable).with_name("promtool")


def values(first: float, last: float, minutes: int) -> str:
    """Return a series of ten days in promtool's notation, with a value every few minutes."""
    count = 10 * 24 * 60 // minutes
    return f"{first:.0f}{(last - first) / count:+f}x{count}"


def run(
    folder: Path,
    series: dict[str, tuple[float, float]],
    expected: dict[str, list[str]],
    minutes: int = 60,
    rules: str = RULES,
) -> str:
    """Return what promtool prints if the alerts that fire differ from the expected ones.

    + expected: by time, the names of the alerts
    """
    (folder / "rules.yml").write_text(rules)
    checks = [
        {
            "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
            "eval_time": time,
            "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in names],
        }
        for time, names in expected.items()
    ]
    test = {
        "interval": f"{minutes}m",
        "input_series": [
            {"series": name, "values": values(*ends, minutes)} for name, ends in series.items()
        ],
        "promql_expr_test": checks,
    }
    document = {"rule_files": ["rules.yml"], "evaluation_interval": f"{minutes}m", "tests": [test]}
    (folder / "test.yml").write_text(yaml.safe_dump(document))
    done = subprocess.run(
        [PROMTOOL, "test", "rules", folder / "test.yml"], capture_output=True, text=True
    )
    return "" if done.returncode == 0 else done.stdout + done.stderr
