"""The one way to put a package of pgha/agents/ on a host.

    /usr/local/lib/pgha/NAME-DIGEST/agents/    one version, with agents/common
    /usr/local/bin/pgha-NAME                   the launcher, which names that folder

A new version goes into a new folder. The host's Python imports it there, and then one rename of the
launcher switches versions. So a deploy that is interrupted leaves a program that works.
"""

import hashlib
from functools import cache
from pathlib import Path
from types import ModuleType

from pgha.agents import common
from pgha.model.systems.platforms import PATRONI_PYTHON
from pgha.operations.util import files
from pgha.operations.util.files import File

LIBRARY = "/usr/local/lib/pgha"
# Before 4.0.5-4, PGDG's package of Patroni uses the Python of Enterprise Linux, 3.6 or 3.9.
HAS_PYTHON = (
    f'"$({PATRONI_PYTHON})" -c \'import sys; sys.version_info >= (3, 10) or sys.exit('
    '"Patroni runs with a Python older than 3.10: upgrade the package patroni")\''
)
# On a repository host. Enterprise Linux 8 and 9 have 3.12 beside their own, older Python.
OTHER_PYTHON = "ls /usr/bin/python3.12 2>/dev/null || echo /usr/bin/python3"


def modules(package: ModuleType, folder: str) -> list[File]:
    """Return a package and agents/common, as files below a folder."""
    return [File(f"{folder}/{name}", text) for name, text in _sources(package).items()]


def of(
    package: ModuleType,
    launcher: str,
    has_patroni: bool = True,
    template: str = "system/launcher.j2",
    folder_name: str = "",
    **values: object,
) -> list[File]:
    """Return the files of a program, and last its launcher.

    + template, values: for a launcher that does more than start the package
    + folder_name: for a copy of the package that `remove_others` leaves alone
    """
    folder = _folder(package, folder_name)
    interpreter = f'"$({PATRONI_PYTHON if has_patroni else OTHER_PYTHON})"'
    python, name = f"{interpreter} -ES", package.__name__.removeprefix("pgha.")
    script = files.render(template, folder=folder, interpreter=interpreter, name=name, **values)
    desired = modules(package, folder)
    names = (name.removesuffix(".py").replace("/", ".") for name in _sources(package))
    # Without the sync, a power failure could leave the new launcher with empty modules.
    check = (
        f"{HAS_PYTHON if has_patroni else 'true'} && (cd {folder} && umask 022"
        f" && {python} -c 'import {', '.join(names)}' && sync agents/*/*.py {{}})"
    )
    return [*desired, File(launcher, script, mode="755", check=check)]


def remove_others(package: ModuleType, old: str = "") -> str:
    """Return a command that removes all other versions. Run it when the launcher is in place.

    + old: one more folder, from operations/migrations/old_programs.py
    """
    folder = _folder(package)
    others = f"{folder.rpartition('-')[0]}-*"
    return f'for each in {others} {old}; do [ "$each" = {folder} ] || rm -rf "$each"; done'


def _folder(package: ModuleType, name: str = "") -> str:
    digest = hashlib.sha256(repr(_sources(package)).encode()).hexdigest()
    return f"{LIBRARY}/{name or package.__name__.removeprefix('pgha.agents.')}-{digest[:12]}"


@cache
def _sources(package: ModuleType) -> dict[str, str]:
    root = Path(*common.__path__).parent
    paths = (path for each in (common, package) for path in Path(*each.__path__).glob("*.py"))
    return {
        str(path.relative_to(root.parent)): path.read_text(encoding="utf-8")
        for path in (root / "__init__.py", *sorted(paths))
    }
