"""Rules for a Prometheus that also has the metrics of other clusters, and of other software."""

from collections import defaultdict
from collections.abc import Mapping
from copy import deepcopy
from typing import Any

import yaml

Groups = list[dict[str, Any]]
"""As in a file of rules: each has a name and rules."""


def text(groups: Groups) -> str:
    # With Prometheus's default of one minute, alerts would fire late, and in another order.
    timed = [{"name": each["name"], "interval": "15s", "rules": each["rules"]} for each in groups]
    rules = yaml.safe_dump({"groups": timed}, sort_keys=False, width=100)
    return f"# Managed by pgha: the next deploy overwrites manual changes.\n{rules}"


def merged(clusters: Mapping[str, Groups]) -> Groups:
    """Return each alert once. It fires only for these clusters, each by its own expression.

    Expressions differ where settings do, such as for the age of a backup.
    """
    first = dict[str, tuple[str, dict[str, Any]]]()
    expressions = defaultdict[str, dict[str, list[str]]](dict)
    for name, groups in clusters.items():
        for heading, rule in ((group["name"], each) for group in groups for each in group["rules"]):
            first.setdefault(rule["alert"], (heading, rule))
            expressions[rule["alert"]].setdefault(rule["expr"], []).append(name)
    rules = defaultdict[str, list[dict[str, Any]]](list)
    for alert, (heading, rule) in first.items():
        # Prometheus records `up` for each target, also for one that is down.
        parts = (
            f'({expression}) and on (cluster) up{{cluster=~"{"|".join(names)}"}}'
            for expression, names in expressions[alert].items()
        )
        rules[heading].append(rule | {"expr": " or ".join(parts)})
    return [{"name": heading, "rules": each} for heading, each in rules.items()]


def named(groups: Groups) -> Groups:
    """Return rules whose summaries begin with the cluster, since hosts may have the same names."""
    groups = deepcopy(groups)
    for notes in (rule["annotations"] for group in groups for rule in group["rules"]):
        notes["summary"] = "{{ $labels.cluster }}: " + notes["summary"]
    return groups
