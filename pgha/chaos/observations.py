"""What clients observe while a fault lasts: one line of JSON for each, written immediately.

Times are seconds since the epoch, by the clock of the machine that runs the clients.
"""

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any, Literal

Outcome = Literal["acknowledged", "failed", "unknown"]


@dataclass(frozen=True)
class Write:
    """An INSERT through the write port.

    + id: unique among all writes of one load
    + outcome: "failed" is certainly not in the database, "unknown" may be
    + timeline: as in names of WAL files; "" unless acknowledged
    + server: address of the server that acknowledged it, or ""
    + error: first line of the client's error message, or ""
    + was_read_only: HAProxy routed the client to a replica
    """

    id: int
    began: float
    ended: float
    outcome: Outcome
    timeline: str = ""
    server: str = ""
    error: str = ""
    was_read_only: bool = False


@dataclass(frozen=True)
class Probe:
    """A test write to one member, bypassing HAProxy; "none" means that it did not accept it."""

    node: str
    began: float
    ended: float
    outcome: Literal["acknowledged", "replica", "none"]


@dataclass(frozen=True)
class Read:
    """A query through the read port; `server` is the address that answered it, or ""."""

    began: float
    ended: float
    server: str
    from_primary: bool


@dataclass(frozen=True)
class ReplicaCheck:
    """The health check with which HAProxy decides whether a member may serve reads."""

    node: str
    at: float
    passed: bool


Observation = Write | Probe | Read | ReplicaCheck
KINDS: dict[str, type[Observation]] = {
    kind.__name__: kind for kind in (Write, Probe, Read, ReplicaCheck)
}


def to_line(observation: Observation) -> str:
    return json.dumps({"kind": type(observation).__name__, **asdict(observation)})


def from_lines(lines: Iterable[str]) -> list[Observation]:
    """Return the observations in these lines, without an incomplete last line."""
    observations: list[Observation] = []
    for line in lines:
        if line.endswith("\n"):
            fields: dict[str, Any] = json.loads(line)
            observations.append(KINDS[fields.pop("kind")](**fields))
    return observations
