#!/usr/bin/env python3
"""Deploy a cluster on containers, check it, and show what to try next: `make demo`."""

import subprocess
import sys
import time
from collections.abc import Sequence

from pgha.model.metrics import PROMETHEUS_PORT
from tests.testbed import control
from tests.testbed.control import INVENTORY, ROOT
from tests.testbed.hosts import hosts, secrets_file, selected

DEFAULT_TESTBED = "pgha"
SETTINGS = "inventories/group_data/docker.py"
# Every host has the CA's certificate in this place.
VERIFIED = "?sslmode=verify-full&sslrootcert=/etc/pgha/ca.crt"


def main(arguments: Sequence[str]) -> int:
    """Run all steps; return the exit status of the first one that fails, or 0."""
    try:
        testbed, nodes = selected()
    except ValueError as error:
        print(f"error: {error}\n    HINT: Unset it to use the default.", file=sys.stderr)
        return 1
    pgha = [sys.executable, "-m", "pgha", "--cluster", INVENTORY]
    steps = {
        "Start the containers": [sys.executable, "-m", "tests.testbed", "up", *arguments],
        "Deploy the cluster": [*pgha, "deploy", "--yes"],
        "Check the cluster": [*pgha, "check"],
    }
    started = time.monotonic()
    for number, (title, command) in enumerate(steps.items(), 1):
        print(f"\n[{number}/{len(steps)}] {title}\n", flush=True)
        if status := subprocess.run(command, cwd=ROOT).returncode:
            print("\nerror: the demo failed\n    HINT: Read the lines above.", file=sys.stderr)
            return status
    print(f"\nThe cluster is ready after {time.monotonic() - started:.0f} seconds.\n")
    print(next_steps(testbed, nodes, control.testbed_target(testbed).primary() or "node1"))
    return 0


def next_steps(testbed: str, nodes: int, primary: str) -> str:
    """Return commands that a newcomer can copy."""
    by_name = {host.name: host for host in hosts(testbed, nodes)}
    proxy, killed = by_name["haproxy"], by_name[primary].container
    variable = f"PGHA_TESTBED={testbed} " if testbed != DEFAULT_TESTBED else ""
    pgha = f"{variable}.venv/bin/pgha -c {INVENTORY}"
    secrets = secrets_file(testbed).relative_to(ROOT)
    page = f"http://{by_name['pgbackrest'].address}:{PROMETHEUS_PORT}/consoles/cluster.html"
    return f"""See the cluster live in a browser: {page}

Try next:

  Connect to the database through HAProxy:
    PGPASSWORD=$(sed -n 's/^  app: //p' {secrets}) \\
      docker exec -it -e PGPASSWORD {proxy.container} psql \\
      "postgresql://app@{proxy.address}:5000/app{VERIFIED}"

  Stop the host of the primary, now {primary}. Within 15 seconds, a replica takes over:
    docker kill {killed}; sleep 15
    {pgha} status

  Start the host again. Within 30 seconds, it returns as a replica:
    docker start {killed}; sleep 30

  Move the primary back to it:
    {pgha} switchover {primary}

  Open a session as the database's owner on the primary, wherever it is:
    {pgha} psql app

  Drop a table, and find that accident. The last line of the list puts the table back:
    {pgha} psql app \\
      -c "CREATE TABLE orders AS SELECT 7 AS id" -c "DROP TABLE orders"
    {pgha} accidents

  Look at the database as it was a minute ago:
    {pgha} psql --at 1min app

  Once the table is back, try a migration on a copy of the database:
    echo "ALTER TABLE orders ALTER id TYPE bigint" | {pgha} try /dev/stdin

  Deploy again. That changes nothing until you change a setting in {SETTINGS}:
    {pgha} deploy

  Remove the containers and everything else that the demo created:
    make clean
"""


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        print("\ninterrupted; run `make demo` again to continue", file=sys.stderr)
        sys.exit(130)
