"""What the result of an alerting rule can depend on, according to its text."""

import re
from collections.abc import Collection, Sequence

from pgha.model.alert_rules import Rule

BY_PATTERN = re.compile(r'\{__name__=~"([\w?|.*+()]+)"')
# Such a selector can match any metric: {job="node"}, {__name__!="up"}
WITHOUT_NAME = re.compile(r"__name__|(?<![\w{])\{\s*[\w\"][^{}]*\}(?!\})")


def with_dependencies(names: Collection[str], rules: Sequence[Rule]) -> list[Rule]:
    """Return the rules of these alerts and of all alerts that they query, in their order."""
    chosen = [rule for rule in rules if rule["alert"] in names]
    text = "\n".join(map(_text, chosen))
    queried = {*re.findall(r'ALERTS(?:\{alertname="(\w+)")?', text)}
    if "" in queried:  # any alert
        return [*rules]
    return chosen if queried <= {*names} else with_dependencies({*names, *queried}, rules)


def metrics_read(rules: Sequence[Rule], metrics: Collection[str]) -> set[str]:
    """Return those of the metrics that the rules may read, also in the queries of templates."""
    text = "\n".join(map(_text, rules))
    if WITHOUT_NAME.search(BY_PATTERN.sub("name{", text)):
        return {*metrics}
    named = re.compile("|".join({*BY_PATTERN.findall(text), *re.findall(r"\w+", text)}))
    return {*filter(named.fullmatch, metrics)}


def _text(rule: Rule) -> str:
    return "\n".join([rule["expr"], *rule["labels"].values(), *rule["annotations"].values()])
