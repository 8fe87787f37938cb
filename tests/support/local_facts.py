"""Facts of this machine."""

import subprocess
from typing import Any

from pyinfra.api import FactBase, StringCommand


def read(fact: FactBase[Any], **arguments: Any) -> Any:
    """Return the fact of this machine."""
    command = StringCommand(fact.command(**arguments)).get_raw_value()
    done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=True)
    return fact.process(done.stdout.splitlines())
