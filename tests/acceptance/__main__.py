"""Test pgha on empty hosts: python -m tests.acceptance INVENTORY [CLUSTER]

With the name of the cluster, it does not ask.
"""

import sys
import time
from pathlib import Path

import pyinfra_cli  # noqa: F401  # gevent has to patch Python's modules before others use them
from pyinfra.api.exceptions import PyinfraError

from pgha.cli import project_config
from pgha.cli.folder import find_inventory
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.operations import sessions
from tests.acceptance import hosts, run
from tests.acceptance.journey import Journey


def confirm(cluster: Cluster, answer: str) -> None:
    name = cluster.general.name
    print(f"This test deploys the cluster {name} on")
    for host in cluster.hosts:
        print(f"  {host.name} ({host.address})")
    print("It kills services, reboots a host, and then destroys the cluster with its backups.")
    if not answer and sys.stdin.isatty():
        answer = input(f"That takes about 15 minutes. To begin, type {name}: ")
    if answer.strip() != name:
        raise ClusterError("the test was not confirmed", f"Type {name}, or add CONFIRM={name}.")


def main(given: str = "", answer: str = "") -> int:
    if not given:
        raise ClusterError("INVENTORY is missing", "Run make acceptance INVENTORY=path/to/folder.")
    inventory = find_inventory(given)
    project_config.load(inventory)
    cluster = sessions.enter(inventory, "logs", confirms=False)
    hosts.confirm_keys()
    hosts.require_empty(cluster)
    confirm(cluster, answer)
    report, file = run.new_report(cluster), Path(time.strftime("acceptance-%Y%m%d-%H%M%S.md"))
    run.take_all(Journey(inventory, cluster), report, file)
    print(f"\n{report.summary}\nThe report is {file}. Read it before you publish it.")
    if report.results[-1].outcome != "passed":
        print(f"To clear the hosts, run: .venv/bin/pgha -c {given} destroy")
    return int(any(result.outcome == "FAILED" for result in report.results))


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:3]))
    except (ClusterError, PyinfraError) as error:
        sys.exit(f"error: {error}")
    except (KeyboardInterrupt, EOFError):
        sys.exit("\ninterrupted\n    HINT: `pgha destroy` removes what the test has deployed.")
