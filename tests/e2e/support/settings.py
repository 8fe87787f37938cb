"""Settings for a deploy, and what PostgreSQL has made of them."""

import json

from tests.e2e.support import testbed as bed

PATRONICTL = "runuser -u postgres -- patronictl"


def parameters(**changes: object) -> str:
    """Return the testbed's postgresql_parameters with changes, for `--data`."""
    base = {
        "max_connections": 100,
        "shared_buffers": "128MB",
        "max_wal_size": "512MB",
        "archive_timeout": "60s",
        "log_checkpoints": "on",
    }
    return f"postgresql_parameters={json.dumps(base | changes)}"


def values(name: str) -> set[str]:
    """Return the values of a parameter on all members."""
    query = f"runuser -u postgres -- psql -XAtc 'SHOW {name}'"
    return {bed.on(node, query) for node in bed.NODES}
