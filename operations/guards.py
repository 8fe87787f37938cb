"""The rule for the refusals of tasks on a running cluster. docs/maintenance.md lists them.

If going on could lose data, raise ClusterError, also if the state is unknown. A guard that only
predicts trouble calls `refuse`, and only with evidence: without an answer, it warns.
"""

from collections.abc import Sequence

from pgha.model.errors import ClusterError
from pgha.model.tasks import option
from pgha.operations import run
from pgha.operations.util.screen import tell


def is_overridden() -> bool:
    return "anyway" in run.task().options.split() and bool(run.options().anyway)


def refuse(problem: str, hint: str, details: Sequence[str] = ()) -> None:
    """Raise ClusterError, unless the user has chosen to go on anyway."""
    override = option("anyway", "yes")
    if "anyway" not in run.task().options.split():
        raise ClusterError(problem, hint, details)
    if not is_overridden():
        raise ClusterError(problem, f"{hint} To accept this, add {override}.", details)
    tell("\n    ".join([f"Warning: {override} overrides this refusal: {problem}", *details]))
