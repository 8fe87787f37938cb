"""Rules for a Prometheus that also has the metrics of other clusters, and of other software."""

from collections import defaultdict
from collections.abc import Mapping
from copy import deepcopy
from typing import Any

import yaml

CHOICE = '{{ if match "^(%s)$" $labels.cluster }}%s{{ end }}'

Rule = dict[str, Any]
Groups = list[dict[str, Any]]
"""As in a file of rules: each has a name and rules."""


def text(groups: Groups) -> str:
    # With Prometheus's default of one minute, alerts would fire late, and in another order.
    timed = [{"name": each["name"], "interval": "15s", "rules": each["rules"]} for each in groups]
    rules = yaml.safe_dump({"groups": timed}, sort_keys=False, width=100)
    return f"# Managed by pgha: the next deploy overwrites manual changes.\n{rules}"


def merged(clusters: Mapping[str, Groups]) -> Groups:
    """Return each alert once. It fires only for these clusters, each by its own rule.

    Rules differ where hosts and settings do, such as for the age of a backup.
    """
    headings = dict[str, str]()
    by_alert = defaultdict[str, dict[str, Rule]](dict)
    for name, groups in clusters.items():
        for group in groups:
            for rule in group["rules"]:
                headings.setdefault(rule["alert"], group["name"])
                by_alert[rule["alert"]][name] = rule
    rules = defaultdict[str, list[Rule]](list)
    for alert, heading in headings.items():
        rules[heading].append(_merged_rule(by_alert[alert]))
    return [{"name": heading, "rules": each} for heading, each in rules.items()]


def _merged_rule(rules: Mapping[str, Rule]) -> Rule:
    """Return one rule, given that of each cluster."""
    expressions = _clusters_by_text({name: rule["expr"] for name, rule in rules.items()})
    # Prometheus records `up` for each target, also for one that is down.
    parts = (
        f'({expression}) and on (cluster) up{{cluster=~"{names}"}}'
        for expression, names in expressions.items()
    )
    return next(iter(rules.values())) | {
        "expr": " or ".join(parts),
        "labels": _merged_templates({name: rule["labels"] for name, rule in rules.items()}),
        "annotations": _merged_templates({n: rule["annotations"] for n, rule in rules.items()}),
    }


def _merged_templates(clusters: Mapping[str, Mapping[str, str]]) -> dict[str, str]:
    """Return labels or annotations that expand to the text of the alert's own cluster."""
    templates = {}
    for key in dict.fromkeys(key for each in clusters.values() for key in each):
        texts = _clusters_by_text({name: each.get(key, "") for name, each in clusters.items()})
        choices = (CHOICE % (names, text) for text, names in texts.items())
        templates[key] = "".join(choices if len(texts) > 1 else texts)
    return templates


def _clusters_by_text(texts: Mapping[str, str]) -> dict[str, str]:
    """Return for each text a regular expression of the clusters that have it."""
    clusters = defaultdict[str, list[str]](list)
    for name, text in texts.items():
        clusters[text].append(name)
    return {text: "|".join(names) for text, names in clusters.items()}


def named(groups: Groups) -> Groups:
    """Return rules whose summaries begin with the cluster, since hosts may have the same names."""
    groups = deepcopy(groups)
    for notes in (rule["annotations"] for group in groups for rule in group["rules"]):
        notes["summary"] = "{{ $labels.cluster }}: " + notes["summary"]
    return groups
