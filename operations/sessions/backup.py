"""`pgha backup`: run the service that takes the scheduled backups, and follow its journal."""

import re

import click

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.operations import sessions
from pgha.operations.pgbackrest import place, repositories
from pgha.operations.util.failures import AGAIN, ProgramError
from pgha.operations.util.screen import step, tell

# Begins each message of pgBackRest. Further lines of a message are indented.
PREFIX = re.compile(r"^[\d-]+ [\d:.]+ P\d+ +|^ +")
# What systemd says about any service. That a signal has killed it, is a cause.
SYSTEMD = re.compile(
    r'Starting |Failed to start |Job for |See "systemctl '
    r"|\S+\.service: (Main process exited, code=exited|Failed with result 'exit-code'|Consumed)"
)
HINT = f'{AGAIN} See "A backup failed" in docs/backups.md.'


def take(cluster: Cluster, kind: str, repository: str) -> None:
    known = {each.name: each for each in repositories.by_number(cluster).values()}
    if repository not in known:
        raise ClusterError(
            f"there is no repository {repository}", f"Repositories are {', '.join(known)}."
        )
    name, unit = (
        place.name(cluster),
        f"{repositories.service_name(known[repository])}@{kind}.service",
    )
    follow = f"journalctl -q -o cat -n 0 -f -u {unit} & systemctl start {unit}; status=$?"
    words = ["sh", "-c", f"{follow}; sleep 1; kill $!; exit $status"]
    with step(f"{kind} backup") as line:

        def show(text: str) -> None:
            line.detail = text.partition(" INFO: ")[2].partition(":")[0] or line.detail

        status, output = sessions.output_of(name, words, "root", show)
        line.detail = f"on {name}"
    lines = [PREFIX.sub("", text) for text in output]
    if status:
        raise ProgramError(f"the backup on {name} failed", _errors(lines), HINT, status)
    for warning in re.findall(r"^WARN: (.*)", "\n".join(lines), re.MULTILINE):
        tell(f"Warning: {warning}.")
    for label, size in re.findall(r"new backup label = (\S+)\n.*size = ([^,]+)", "\n".join(lines)):
        click.echo(f"Backup {label} of {size} is in repository {repository}.")


def _errors(lines: list[str]) -> list[str]:
    """Return the lines that are no progress; those of systemd only if there are no others."""
    unusual = [line for line in lines if not line.startswith("INFO: ")]
    return [line for line in unusual if not SYSTEMD.match(line)] or unusual
