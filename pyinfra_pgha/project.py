"""The user's project, in which pyinfra runs: whether this run concerns pgha, and its modules."""

import sys
from functools import cache
from pathlib import Path

import click
from pyinfra.api.exceptions import DeployError

from pgha_cli import PROJECT
from pyinfra_pgha import scripts

NO_CONFIGURATION = (
    "config.py does not configure pgha, so nothing was changed\n"
    "    HINT: Add this line to config.py, in the folder in which pyinfra runs:\n"
    f"    {scripts.CONFIG_LINE}"
)
# pgha's own modules. They are on the import path only in runs that need them.
MODULES = ("operations", "facts", "agents", "chaos", "pgha")

_options: dict[str, str] = {}
"""The inventory of this run, and the user's script that deploys the cluster, if there is one."""


def configure(context: click.Context) -> None:
    """Prepare a run that deploys the cluster, or that has a script of pgha. Leave others alone."""
    given = [Path(name) for name in context.params["operations"] if name.endswith(".py")]
    ours = [path for path in given if path.resolve().parent in (PROJECT, PROJECT / "day2")]
    if any(path.name == "drift.py" for path in ours):
        given.append(Path("deploy.py"))
    own = next((str(path) for path in given if calls_deploy(path, Path.cwd())), "")
    _options.update(inventory=context.params["inventory"], own_script=own)
    if own or ours:
        load()
        from operations import startup

        startup.begin(context)
    else:
        sys.path.append(str(PROJECT))  # an inventory may import pgha.inventory.terraform


def calls_deploy(script: Path, folder: Path) -> bool:
    """Return whether a script deploys the cluster; raises DeployError if Python cannot read it."""
    try:
        return scripts.calls_deploy(script, folder)
    except SyntaxError as error:
        problem = f"{error.filename}, line {error.lineno}: {error.msg}"
        raise DeployError(f"{problem}\n    HINT: Correct this line.") from None


def deploys_cluster() -> bool:
    return bool(_options["own_script"])


def require_configuration() -> None:
    if not _options:
        raise DeployError(NO_CONFIGURATION)


@cache
def load() -> None:
    """Let Python find pgha's modules; raises DeployError if the project has one of their names."""
    require_configuration()
    folder = Path.cwd()
    for name in MODULES:
        own = [*folder.glob(f"{name}.py"), *folder.glob(f"{name}/*.py")]
        is_cluster = (folder / name / "inventory.py").exists()
        if own and not is_cluster and folder != PROJECT:
            raise DeployError(
                f"this project has a module named {name}, and so has pgha\n"
                f"    HINT: Rename yours, for example to my_{name}, and change its imports."
                " Python can import only one of them."
            )
    sys.path.insert(0, str(PROJECT))
    from pgha import tasks

    tasks.own_script = _options["own_script"]  # before other modules write their hints
    from operations import run

    run.command_line.setdefault("inventory", _options["inventory"])
