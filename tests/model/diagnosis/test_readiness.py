"""The verdict on the next failover, and what keeps a switchover from starting."""

from dataclasses import replace

import pytest

from pgha.agents.findings.model import ARCHIVE, FOLLOW, RETURN, TAKE_OVER, Unmet
from pgha.model.diagnosis.readiness import NOT_RUN, UNTESTED, obstacles, verdict
from pgha.model.safety import PatroniMember

MEMBERS = [
    PatroniMember("a", "leader", "running"),
    *(PatroniMember(name, "quorum_standby", "streaming") for name in "bc"),
]


def needs(**stages):
    return {n: [Unmet("need", stages[n], "a reason")] if n in stages else [] for n in "abc"}


@pytest.mark.parametrize(
    ("lacking", "level", "summary"),
    [
        (needs(), "ok", "ready, b or c would take over"),
        (needs(b=TAKE_OVER), "warning", "at risk, c would take over"),
        ({"b": [Unmet("data", TAKE_OVER, "a reason")]}, "failed", "no member could take over"),
        (needs(a=RETURN, b=RETURN, c=RETURN), "warning", "at risk, b or c would take over"),
        (needs(b=TAKE_OVER, c=TAKE_OVER), "failed", "no member could take over"),
        (needs(a=RETURN, b=FOLLOW, c=FOLLOW), "failed", "without a replica"),
        (needs(b=TAKE_OVER, c=ARCHIVE), "failed", "c would take over without backups"),
        (needs(b=UNTESTED, c=UNTESTED), "warning", "at risk, b or c would take over"),
    ],
)
def test_the_verdict(lacking, level, summary):
    result = verdict(MEMBERS, lacking)
    assert result
    assert (result.level, result.summary.endswith(summary)) == (level, True)
    assert bool(result.problems) == bool(result.hint) == (level != "ok")


def test_a_member_that_is_down_neither_takes_over_nor_follows():
    result = verdict([*MEMBERS[:2], replace(MEMBERS[2], state="unreachable")], needs(a=RETURN))
    assert result
    assert result.summary == "not ready, b would take over without a replica"
    assert result.problems[0] == "c could not take over (streaming): it is unreachable"


@pytest.mark.parametrize(
    ("lacking", "names"),
    [
        (needs(b=TAKE_OVER), "b"),
        (needs(a=RETURN, c=FOLLOW), "ac"),
        (needs(b=ARCHIVE), "b"),
        (needs(a=ARCHIVE, b=ARCHIVE), ""),
        (needs(a=TAKE_OVER, c=RETURN), ""),
        (needs(a=UNTESTED, b=UNTESTED, c=UNTESTED), ""),
        ({"a": [Unmet("test", RETURN, "")], "b": [Unmet("test", TAKE_OVER, "")]}, ""),
        ({"a": [NOT_RUN], "b": [Unmet("archive", ARCHIVE, "")]}, ""),
        ({"a": [NOT_RUN], "b": [Unmet("gate", TAKE_OVER, "")]}, "b"),
        ({"b": [Unmet("quorum", TAKE_OVER, "")], "a": [Unmet("", FOLLOW, "", peer="c")]}, ""),
    ],
)
def test_a_switchover_is_refused_only_for_what_it_would_make_worse(lacking, names):
    assert "".join(obstacles(lacking, "a", "b")) == names
