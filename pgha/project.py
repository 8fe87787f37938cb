"""A run of pyinfra in the user's project. It becomes a run of pgha when a script calls that."""

import re
from pathlib import Path

import click
from pyinfra.api.exceptions import DeployError

from pgha import PROJECT

NO_CONFIGURATION = (
    "config.py does not configure pgha, so nothing was changed\n"
    "    HINT: Add this line to config.py, in the folder in which pyinfra runs:\n"
    "    import pyinfra_pgha.configure"
)
# With this line in a script, pgha need not wait for the call. So it can also explain a run that
# never gets there, such as one in which no host answers.
PLAIN_CALL = re.compile(rb"^(\w+\.)?deploy_cluster\(", re.MULTILINE)
FOR_PGHA = f"{__name__}.deploy"
"""What `pgha deploy` gives to pyinfra in place of the project's deploy.py."""

_contexts: list[click.Context] = []


def configure(context: click.Context, has_own_steps: bool = True) -> None:
    """Prepare a run of pyinfra for a call of pgha.

    + has_own_steps: the drift check includes the project's deploy.py
    """
    _contexts.append(context)
    words = context.params["operations"]
    if "." not in words[0]:  # such as exec
        return
    scripts = [Path(word) for word in words if word.endswith(".py")]
    ours = [path for path in scripts if path.resolve().parent in (PROJECT, PROJECT / "day2")]
    calling = [str(path) for path in scripts if path not in ours and _has_plain_call(path)]
    is_drift = any(path.name == "drift.py" for path in ours)
    if words[0] == FOR_PGHA or (is_drift and has_own_steps and Path("deploy.py").is_file()):
        calling.append("deploy.py")
    from pgha.model import tasks

    # Before other modules write their hints.
    tasks.own_script = next(iter(calling), "" if ours else str(words[-1 if scripts else 0]))
    from pgha.operations.internals import patches

    patches.remember_argument_types()  # the class of each fact needs them, too
    from pgha.operations import startup

    if calling or ours:
        startup.begin(context)
    else:
        startup.wait_for_call(context)


def _has_plain_call(script: Path) -> bool:
    text = script.read_bytes() if script.is_file() else b""
    return b"pyinfra_pgha" in text and bool(PLAIN_CALL.search(text))


def context() -> click.Context:
    """Return what config.py has kept, since click gives it to the main greenlet only."""
    if not _contexts:
        raise DeployError(NO_CONFIGURATION)
    return _contexts[0]


def deploy() -> None:
    context()
    from pgha.operations import packaged

    packaged.include_deploy()
