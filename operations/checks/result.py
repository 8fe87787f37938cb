"""Health checks and their results."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets

Status = Literal["ok", "warning", "failed", "skipped"]


@dataclass(frozen=True)
class CheckResult:
    """The result of a health check.

    + evidence: what was found
    + hint: what to do when something is wrong
    + faulty: the hosts whose logs may explain a failure
    """

    status: Status
    evidence: str
    hint: str = ""
    faulty: Sequence[str] = field(default=(), compare=False)


def result(
    evidence: str, problems: Sequence[str], hint: str, faulty: Sequence[str] = ()
) -> CheckResult:
    """Return a failed result that lists the problems; without problems, return the evidence."""
    if problems:
        return CheckResult("failed", "; ".join(dict.fromkeys(problems)), hint, faulty)
    return CheckResult("ok", evidence)


@dataclass(frozen=True)
class Check:
    """A health check: some hosts collect facts, then a pure function evaluates them.

    + name: as the report shows it
    + group: the hosts that collect; "" is all hosts
    + scope: "first": one host collects, for one result; "each": every host collects, for a result
      each; "all": every host collects, for one result
    + collect: called on a host with its Node and the secrets. It returns the arguments of
      `evaluate` as a tuple; for the scope "all", what this host found, or NOTHING
    + evaluate: called with the Cluster and these arguments; for the scope "all", with what was
      found by host name. It returns None when no host could answer. The first two paragraphs of
      its docstring are the check's entry in docs/checks.md
    + is_optional: leave the check out of the report when no host found anything
    + is_advisory: the cluster works without it, so it only warns after an upgrade or restore
    + unit: the systemd unit whose last error on the faulty hosts explains a failure
    + patience: for the scope "first", how many seconds a failure may last before it counts; called
      with the Cluster and what `collect` has returned
    """

    name: str
    group: str
    scope: Literal["first", "each", "all"]
    collect: Callable[[Node, Secrets], Any]
    evaluate: Callable[..., CheckResult | None]
    is_optional: bool = False
    is_advisory: bool = False
    unit: str = ""
    patience: Callable[[Cluster, Any], float] = lambda *_: 0


NOTHING = object()
"""What `collect` returns on a host that has nothing to report."""

Readings = defaultdict[str, dict[str, Any]]
"""What the hosts of this run found, by check and host name."""
