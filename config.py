"""Settings of pyinfra itself, which loads this file first from the repository root."""

import sys
from importlib import util
from pathlib import Path

import click

# pyinfra searches the working folder last, so an installed pgha would hide that of this checkout.
package = Path(__file__).with_name("pgha") / "__init__.py"
if "pgha" not in sys.modules and package.exists():
    spec = util.spec_from_file_location("pgha", package)
    sys.modules["pgha"] = util.module_from_spec(spec)  # type: ignore[arg-type]
    spec.loader.exec_module(sys.modules["pgha"])  # type: ignore[union-attr]

context = click.get_current_context(silent=True)
if context and "operations" in context.params:  # pyinfra's own command
    from pgha.operations import startup

    startup.begin(context)
