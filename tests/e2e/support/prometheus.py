"""Access to Prometheus and Alertmanager on the monitoring host."""

import json

from pgha.metrics import ALERTMANAGER_PORT, PROMETHEUS_PORT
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
