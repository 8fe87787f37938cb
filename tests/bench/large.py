"""Make the cluster of a testbed a large one."""

import shutil
from pathlib import Path

from tests.testbed.control import ROOT

DATABASES, TABLES, ROLES, BACKUPS = 300, 30_000, 1_000, 500
DESCRIPTION = (
    f"{DATABASES} empty databases, {TABLES:,} tables in another one, {ROLES:,} roles in the"
    f" settings, and {BACKUPS} backups"
)
# With the default strategy, each database would also go through the WAL and the archive.
OBJECTS = rf"""
SELECT format('CREATE DATABASE large_%s STRATEGY file_copy', n)
FROM generate_series(0, {DATABASES}) n \gexec
\connect large_0
SET synchronous_commit = off;
SELECT format('CREATE TABLE t%s (id bigint PRIMARY KEY)', n)
FROM generate_series(1, {TABLES}) n \gexec
VACUUM ANALYZE;
CHECKPOINT;
"""
BACKUP = "pgbackrest --stanza=pgha --start-fast --no-expire-auto --no-archive-check backup"
# As after three weeks of hourly backups. Run this first, while each backup has few files.
TAKE_BACKUPS = f"""for hour in $(seq {BACKUPS - 2}); do
    type=incr; ((hour % 24)) || type=diff; ((hour % 168)) || type=full
    {BACKUP} --type=$type || exit
done"""


def inventory(folder: Path) -> Path:
    """Return a copy of the testbed's inventory, with the roles in its settings."""
    shutil.copytree(ROOT / "inventories", folder, dirs_exist_ok=True)
    names = ["app", *(f"role_{number}" for number in range(ROLES))]
    with (folder / "group_data" / "docker.py").open("a") as settings:
        settings.write(f"postgresql_roles = {{name: {{}} for name in {names}}}\n")
    return folder / "docker.py"
