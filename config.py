"""Settings of pyinfra itself, which loads this file first from the repository root."""

import signal
import sys
from pathlib import Path
from types import ModuleType

import click
from gevent.hub import Hub
from pyinfra import config
from pyinfra.api.exceptions import PyinfraError

import facts
from operations import run
from pgha import PROJECT

# Some of what we use is not pyinfra's public API, so test a newer release before allowing it.
config.REQUIRE_PYINFRA_VERSION = ">=3.10,<3.11"
config.SUDO = True
config.SHELL = facts.SHELL
# Stop at the first failure: continuing with the other members could lose the quorum.
config.FAIL_PERCENT = 0

# pyinfra prints a refused operation in one line at the end. Without this, gevent would print a
# traceback for every host first.
Hub.NOT_ERROR = (*Hub.NOT_ERROR, PyinfraError)

# For each operation, pyinfra asks Python which modules its callers are in. A script is in none, so
# Python would search all modules each time: a quarter of the processor time of a run.
for path in (PROJECT / "verify.py", Path(run.DEPLOY), *PROJECT.glob("day2/*.py")):
    sys.modules[path.name] = ModuleType(path.name)
    sys.modules[path.name].__file__ = str(path)


def _create_known_hosts() -> None:
    """Create the file to which pyinfra adds the keys of new hosts; it cannot connect without."""
    file = Path.home() / ".ssh" / "known_hosts"
    if not file.exists():
        file.parent.mkdir(mode=0o700, exist_ok=True)
        file.touch(mode=0o600)


# Without any host, pyinfra does not even run deploy.py, prints a warning and exits with status 0.
# So a --limit without a match, or a misspelt inventory, has to fail here.
if context := click.get_current_context(silent=True):
    _create_known_hosts()
    run.start(context.params, context.obj)
    if "day2/remove.py" in run.scripts():
        from operations.procedures.leaving import connections

        connections.watch()
    context.call_on_close(run.finish)
    signal.signal(signal.SIGINT, run.interrupt)  # pyinfra's own handler exits with status 0
    # A host that is down must not keep the others from renewing their certificates in time.
    # Nor must it keep another member or site from taking over.
    tolerant = {*run.READ_ONLY, "day2/failover.py", "day2/site_promote.py"}
    if tolerant.issuperset(run.scripts()) or "phases=certificates" in context.params["data"]:
        config.FAIL_PERCENT = 100
