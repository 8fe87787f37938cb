"""Stop PostgreSQL only if it would start again. pgha/agents/findings/trial.py finds that out."""

from pgha.agents.findings.trial import REPAIR, UNDECIDED
from pgha.facts.findings import StartError
from pgha.model.tasks import command
from pgha.model.text import printable
from pgha.operations import guards
from pgha.operations.util.reading import read_if_up
from pgha.operations.util.screen import tell


def require(*members: str) -> None:
    """Refuse to go on if PostgreSQL would not start on one of these running members."""
    for name in members:
        error = read_if_up(StartError, name, fresh=True)
        if error is None:
            tell(f"Warning: {name} cannot try whether it would start. Run `{command('deploy')}`.")
        elif error.startswith(UNDECIDED):
            tell(f"Warning: it is unknown whether {name} would start again: {printable(error)}.")
        elif error:
            problem = f"cannot stop PostgreSQL on {name}, which would not start again"
            guards.refuse(f"{problem}: {printable(error)}", REPAIR)
