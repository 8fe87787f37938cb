"""Measure the databases in the background.

PostgreSQL has to look at each of their files for that. `pgha status` and Prometheus read only the
last result, so neither waits for a large cluster or for a disk that hangs.
"""

import json
import time
from pathlib import Path

from ..common import files
from . import postgres
from .model import SIZES, Settings

SECONDS = 300
# The size is NULL for a database that is being dropped.
QUERY = """SET statement_timeout = 0;
SELECT json_strip_nulls(json_object_agg(datname, pg_database_size(oid) ORDER BY datname))
FROM pg_database WHERE datname NOT IN ('template0', 'template1')"""


def watch(settings: Settings) -> None:
    """Measure until PostgreSQL does not answer."""
    while measure(settings):
        time.sleep(SECONDS)


def measure(settings: Settings) -> bool:
    """Write the bytes of each database to SIZES, and return whether PostgreSQL has answered."""
    try:
        # After a timeout, each attempt would leave one more session on a disk that hangs.
        sizes = postgres.value(settings, QUERY, seconds=None)
    except postgres.NoAnswer:
        Path(SIZES).unlink(missing_ok=True)
        return False
    files.replace(Path(SIZES), json.dumps(sizes) + "\n")
    return True


def last() -> dict[str, int]:
    """Return the last result, which is empty while PostgreSQL does not answer."""
    try:
        return dict(json.loads(Path(SIZES).read_text()))
    except FileNotFoundError:
        return {}
