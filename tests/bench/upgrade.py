"""Measure how long writes stop in upgrades: `make bench-upgrade`. It needs 60 GB of disk space.

It prints the table "Figures" of docs/upgrades.md.
"""

import time

from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import (
    BEHIND_THE_POOLS,
    CONFIRM,
    MAJOR,
    change_settings,
    make_upgradable,
    pgha,
    publish_updates,
    writing,
)

# pgbench's scale for each size.
SIZES = {"1 GB": 68, "10 GB": 680}
LOAD_SECONDS = 3600
ARCHIVED = "SELECT count(*) < 2 FROM pg_ls_archive_statusdir() WHERE name ~ 'ready'"


def measure(name: str, *command: str) -> str:
    with writing() as clients:
        make_upgradable()
        began = time.monotonic()
        pgha(*command)
        seconds = time.monotonic() - began
    stopped, waited = clients.seconds
    errors = sum(bool(write.error) for write in clients.pooled.writes)
    return f"| {name} | {seconds:.0f} s | {stopped:.1f} s | {waited:.1f} s | {errors} |"


def main() -> None:
    bed.testbed("down")
    bed.up()
    change_settings(packages_source="distribution", postgresql_version=17)
    bed.deploy()
    change_settings(packages_source="pgdg")
    bed.deploy()
    pgha("upgrade", "-y")
    bed.deploy()
    publish_updates(*BEHIND_THE_POOLS)
    rows = [measure("Minor releases", "upgrade", "-y")]
    make_upgradable()
    pgha("backup")
    pgha(*MAJOR, "--test")
    for size, scale in SIZES.items():
        load = f"/usr/lib/postgresql/17/bin/pgbench -q -i -I dtGvp -s {scale} postgres"
        bed.on(bed.primary(), load, user="postgres", timeout=LOAD_SECONDS)
        bed.wait_until("the archive", lambda: bed.sql(bed.primary(), ARCHIVED) == "t", LOAD_SECONDS)
        rows.append(measure(f"17 to 18 with {size}", *MAJOR, *CONFIRM))
        if size != [*SIZES][-1]:
            pgha("upgrade", "--undo", *CONFIRM)
    bed.testbed("down")
    print("\n".join(rows))


if __name__ == "__main__":
    main()
