"""The PostgreSQL of this machine, for tests that need a real server but no hosts."""

import os
import pwd
from pathlib import Path

import pytest

BINARIES = sorted([*Path("/usr/lib/postgresql").glob("*/bin"), *Path("/usr").glob("pgsql-*/bin")])
needs_postgres = pytest.mark.skipif(
    not BINARIES or os.getuid() != 0 or "postgres" not in {user.pw_name for user in pwd.getpwall()},
    reason="there is no PostgreSQL to run as postgres",
)
