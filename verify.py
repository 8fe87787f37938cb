"""Run every health check on the cluster. This changes nothing.

    pyinfra inventory.py verify.py -y
    pyinfra inventory.py verify.py -y --data verify_format=json

Prints one line per check on stdout, and exits with a non-zero status if a check fails.
docs/checks.md explains each check. A host that is down, or that has no sudo, fails its own
checks and hides no other result.
"""

from pgha.operations import checks, preflight
from pgha.operations.secrets import require_secrets

secrets = require_secrets("the checks log in with the application's password")
if node := preflight.enter_if_fit():
    checks.check_cluster(node, secrets)
