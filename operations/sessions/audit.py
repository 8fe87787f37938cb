"""`pgha history`, and the record of the commands that only start another program."""

import json
from collections.abc import Iterable
from contextlib import closing
from subprocess import DEVNULL
from typing import Any

import click

from pgha.model.cluster import Cluster
from pgha.model.diagnosis.history import text
from pgha.model.text import listed
from pgha.operations import sessions
from pgha.operations.preflight import history
from pgha.operations.sessions.journals import Journals
from pgha.operations.util import ssh, ssh_prompts
from pgha.operations.util.failures import ProgramError
from pgha.operations.util.screen import tell


def show(cluster: Cluster, is_json: bool) -> None:
    """Print the runs that any host has recorded."""
    with closing(Journals(cluster)) as journals:
        runs = journals.runs()
    if not journals.shells:
        errors = [f"{name}: {reason}" for name, reason in journals.errors.items()]
        hint = ssh.hint(" ".join(errors), "Try ssh to one as the deploying user, and sudo there.")
        raise ProgramError("could not read the history of any host", errors, hint)
    if is_json:
        document = {"runs": [run.document() for run in runs], "unread": journals.unread}
        click.echo(json.dumps({"cluster": cluster.general.name, **document}, indent=2))
    else:
        click.echo("\n".join(text(runs)) if runs else "The hosts have recorded no run.")
    if journals.unread:
        tell(f"Warning: could not read the history of {listed(journals.unread)}.")


def begin(cluster: Cluster, name: str) -> None:
    """Begin the record of a program that will run on a host: there, and on all members."""
    sessions.unlock_sudo(name)  # now, since two logins must not ask at the same time
    history.begin_on({name, *(each.name for each in cluster.postgres_members)}, _send)


def _send(name: str, lines: Iterable[str]) -> bool:
    """Use one login for both lines. Their file is another one, so they displace no deploys."""
    words = ["sh", "-c", history.APPEND, "sh", "sessions"]
    # In a session of its own, ssh survives Ctrl-C.
    streams: dict[str, Any] = {"stdout": DEVNULL, "stderr": DEVNULL, "start_new_session": True}
    process: Any = sessions.start(name, words, "root", bufsize=0, **streams)
    ssh_prompts.unattended.add(process.pid)  # the program has the terminal
    try:
        with process.stdin:
            for line in lines:
                process.stdin.write(f"{line}\n".encode())
        return not process.wait()
    finally:
        process.kill()
