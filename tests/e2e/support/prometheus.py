"""Access to Prometheus and Alertmanager on the monitoring host."""

import json
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager

import yaml

from pgha.model.metrics import ALERTMANAGER_PORT, PROMETHEUS_PORT
from pgha.operations.monitoring.server import RULES
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

HOST = "pgbackrest"
PROMETHEUS = f"http://127.0.0.1:{PROMETHEUS_PORT}"
# After a restart, Prometheus reads its WAL before it answers queries.
READY = f"until promtool check ready --url={PROMETHEUS} >/dev/null 2>&1; do sleep 1; done"
ALERTMANAGER = f"http://127.0.0.1:{ALERTMANAGER_PORT}"


def query(expression: str, host: str = HOST) -> list[tuple[dict[str, str], float]]:
    """Return the labels and the value of each result."""
    command = f'{READY}; promtool query instant --format json {PROMETHEUS} "$(cat)"'
    answer = bed.on(host, command, stdin=expression)
    return [(result["metric"], float(result["value"][1])) for result in json.loads(answer)]


def firing() -> set[str]:
    """Return the alerts that have arrived at Alertmanager, as their name and "name host"."""
    answer = bed.on(HOST, f"amtool --alertmanager.url={ALERTMANAGER} alert query -o json")
    labels = [alert["labels"] for alert in json.loads(answer)]
    return {
        name
        for label in labels
        for name in (label["alertname"], f"{label['alertname']} {label.get('host')}")
    }


@contextmanager
def sensitive_rules(**changes: tuple[str, str]) -> Iterator[None]:
    """Remove `for` from all rules, evaluate them often, and look at minutes instead of hours.

    + changes: by alert, a part of its expression and what replaces it
    """
    original = bed.on(HOST, f"cat {RULES}")
    document = yaml.safe_load(original)
    for group in document["groups"]:
        group["interval"] = "2s"
    for rule in (rule for group in document["groups"] for rule in group["rules"]):
        rule["for"] = "0s"
        old, new = changes.pop(rule["alert"], ("", ""))
        assert old in rule["expr"], rule
        expression = rule["expr"].replace(old, new) if old else rule["expr"]
        expression = expression.replace("[4m]", "[20s]").replace("offset 4m", "offset 15s")
        rule["expr"] = re.sub(r"\[\d+h\]", "[3m]", expression)
    assert not changes
    # A reload would keep alerts that already fire, whatever their new `for`.
    load = f"cat >{RULES} && systemctl restart prometheus"
    loaded = time.time()
    bed.on(HOST, load, stdin=yaml.safe_dump(document, width=1000))
    # Prometheus would keep the last metrics of a host that it has not read since its start for five
    # minutes after they end.
    bed.wait_until("new metrics", lambda: query(f"min(timestamp(up)) > {loaded}"), deadlines.ALERT)
    try:
        yield
    finally:
        bed.on(HOST, load, stdin=f"{original}\n")


def wait_for(*alerts: str) -> None:
    """Wait until all alerts have arrived; each is a name, or a name and a host."""
    missing = set(alerts)

    def have_arrived() -> bool:
        missing.difference_update(firing())
        return not missing

    bed.wait_until(f"the alerts {', '.join(alerts)}", have_arrived, deadlines.ALERT)
