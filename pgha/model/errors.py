"""The error that every refusal is: what is wrong, and what to do."""

from collections.abc import Sequence


class ClusterError(ValueError):
    """Something is wrong, or going on could do harm.

    + problem: what is wrong, in one line
    + hint: what to do, in one or two sentences
    + details: further lines, such as the output of a program
    + hosts: the names of those on which something has failed. Their last errors may say why.
    """

    def __init__(
        self, problem: str, hint: str, details: Sequence[str] = (), hosts: Sequence[str] = ()
    ) -> None:
        self.problem = problem
        self.hint = hint
        self.details = details
        self.hosts = hosts
        hints = [f"HINT: {hint}"] if hint else []
        super().__init__("\n    ".join([problem, *details, *hints]))


class NotReady(ClusterError):
    """Not possible yet; it usually is within seconds."""
