"""The command `pgha`: short commands for the scripts of this project, in any folder.

An installed package has the project's files below project/, so that nothing else lands among the
modules of other programs. In a checkout, they are beside this package.
"""

from pathlib import Path

# As a top-level package, an installed `operations` would hide that of a checkout from pyinfra.
_installed = Path(__file__).parent / "project"
PROJECT = _installed if _installed.is_dir() else Path(__file__).resolve().parents[1]
