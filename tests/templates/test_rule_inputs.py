"""The tests of notifications share a rule's result between cases, so no input may be overlooked."""

import pytest

from tests.support.rule_inputs import metrics_read, with_dependencies

METRICS = {"up", "pg_up", "pg_slots"}


def rule(alert, expr, origin="none"):
    return {"alert": alert, "expr": expr, "labels": {"origin": origin}, "annotations": {}}


@pytest.mark.parametrize(
    ("expr", "origin", "read"),
    [
        ('up{job="node"} == 0', "{{ $labels.host }}", {"up"}),
        ("up == 0", "{{ if query `pg_up == 0` }}a{{ end }}", {"up", "pg_up"}),
        ('{__name__=~"pg_.*", host="a"}', "none", {"pg_up", "pg_slots"}),
        ('{__name__!="up"}', "none", METRICS),
        ('up or {job="node"}', "none", METRICS),
        ("up", '{{ if query `{job="node"}` }}a{{ end }}', METRICS),
    ],
)
def test_the_metrics_that_a_rule_reads(expr, origin, read):
    assert metrics_read([rule("A", expr, origin)], METRICS) == read


@pytest.mark.parametrize(("name", "needed"), [("A", "A"), ("C", "ABC"), ("D", "ABCD")])
def test_a_rule_needs_the_alerts_that_it_queries(name, needed):
    rules = [
        rule("A", "up"),
        rule("B", 'ALERTS{alertname="A"}'),
        rule("C", "up", '{{ if query `ALERTS{alertname="B"}` }}a{{ end }}'),
        rule("D", 'ALERTS{severity="critical"}'),
    ]
    assert [each["alert"] for each in with_dependencies([name], rules)] == [*needed]
