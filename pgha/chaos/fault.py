"""What a fault consists of."""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import Literal

from pgha.chaos.steps import Step, do_nothing
from pgha.chaos.target import Target
from pgha.model.diagnosis.why.causes import Cause

Chooser = Callable[[Target, Random], list[str]]
Expectation = Literal["writes resume", "no write fails", "a twin takes over", "writes stop"]


@dataclass(frozen=True)
class Fault:
    """A fault, and its expected effect.

    + name: as users type it
    + choose: returns the names of the hosts that it happens to
    + inject, recover: start and end the fault
    + duration: seconds between the two
    + prepare, clean_up: run before the load starts, and after the cluster is healthy again
    + expected: "no write fails" implies an unchanged timeline; "writes stop" lasts until the fault
      ends; if "a twin takes over", writes resume before that
    + changes_primary: the fault lasts until there is another primary
    + cause: what `pgha why` has to name if the primary changes
    + earlier_cause: that of the first of two faults, if it can change the primary before the second
    + is_slow: takes minutes, so random schedules leave it out
    + members: how many database hosts the cluster needs
    + count: how many faults it consists of
    + clients: those that run in addition to the usual ones; see `load.LoadPlan`
    + is_pooled: the usual clients write through PgBouncer
    + reconnects: clients connect for each write, since the fault spares open sessions
    + needs_disks: those of pgha/chaos/disks.py
    + drill: allowed on a real cluster: it needs a shell on the hosts only, and no manual repair
    """

    name: str
    description: str
    choose: Chooser
    inject: Step
    recover: Step = do_nothing
    duration: float = 0.0
    prepare: Step = do_nothing
    clean_up: Step = do_nothing
    expected: Expectation = "writes resume"
    changes_primary: bool = False
    cause: Cause | None = None
    earlier_cause: Cause | None = None
    is_slow: bool = False
    members: int = 1
    count: int = 1
    clients: tuple[str, ...] = ()
    is_pooled: bool = False
    reconnects: bool = False
    needs_disks: bool = False
    drill: bool = False
