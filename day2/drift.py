"""Compare the running cluster with its settings. This changes nothing.

    pyinfra inventory.py day2/drift.py -y
    pyinfra inventory.py day2/drift.py -y --data verify_format=json

Prints what the next deploy would change, and what no deploy changes: the parameters that ALTER
SYSTEM has set, and the access that the settings do not give.
Exit status: 0 if nothing differs, 3 if something does, 1 after an error.
"""

from pyinfra import host

from pgha.operations import packaged, preflight, run
from pgha.operations.checks import drift

packaged.include_deploy()
drift.collect(None if host.name in run.other_hosts() else preflight.enter())
