"""Ask for confirmation before an action that cannot be undone."""

from collections.abc import Sequence

from pgha.model.errors import ClusterError
from pgha.model.tasks import option
from pgha.operations import run
from pgha.operations.util.errors import report_errors
from pgha.operations.util.screen import ask, tell

NAME = "Type the cluster's name to continue ({}):"


@report_errors()
def require_confirmation(cluster_name: str, lines: Sequence[str], more: str = "") -> None:
    """Print what will happen, and refuse to go on unless the user confirms the cluster's name.

    The user types it at the prompt, or gives it as `--data confirm=<name>`. `-y` is not enough, and
    `--dry` needs no confirmation.

    + more: what has to follow the name, such as " and its backups"
    """
    for line in lines:
        tell(line)
    if run.is_preview():
        return
    answer, expected = run.options().confirm, cluster_name + more
    what = f'"{expected}"' if more else "its name"
    if answer is None:
        answer = ask(f"Type {what} to continue:" if more else NAME.format(cluster_name))
    if str(answer) != expected:
        raise ClusterError(
            f"cluster {cluster_name} was not confirmed, so nothing was changed",
            f"Type {what} when asked, or add {option('confirm', expected)}. -y is not enough.",
        )
