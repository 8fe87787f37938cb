"""The steps of the acceptance test. Each runs commands of pgha as a user would."""

import json
import re
import shlex
import socket
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from pgha.chaos.catalogue import FAULTS
from pgha.model.cluster import Cluster

COMMAND_SECONDS, ROWS = 3600, 1000
DEPLOY, DESTROY = "Deploy", "Destroy"


class Failed(Exception):
    """What has gone wrong in a step."""


class Skipped(Exception):
    """Why a step cannot run on these hosts."""


class Journey:
    """The life of a cluster. `output` has what the commands of the current step have printed."""

    def __init__(self, inventory: Path, cluster: Cluster) -> None:
        self.inventory, self.cluster, self.output = inventory, cluster, ""
        self.confirmed = f"--confirm={cluster.general.name}"

    def steps(self) -> dict[str, Callable[[], str | None]]:
        """Return the steps in their order. Each may return a note for the report."""
        drills = (name for name, fault in FAULTS.items() if fault.drill and name != "switchover")
        return {
            DEPLOY: self.deploy,
            "Deploy without changes": self.deploy_again,
            "Check": self.check,
            "Switch over": self.switch_over,
            **{f"Drill {name}": partial(self.drill, name) for name in drills},
            "Reboot a database host": self.reboot,
            "Back up": self.back_up,
            "Undo an accident": self.undo_accident,
            "Restore to an earlier time": self.restore,
            "Check again": self.check,
            DESTROY: self.destroy,
        }

    def attempt(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        command = [sys.executable, "-m", "pgha", "-c", str(self.inventory), *arguments]
        try:
            return subprocess.run(
                command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                errors="replace", timeout=COMMAND_SECONDS,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            return subprocess.CompletedProcess(command, 1, "", "Error: it did not end in an hour")

    def pgha(self, *arguments: str) -> str:
        """Return what a command prints on stdout; raises Failed with its error."""
        done = self.attempt(*arguments)
        self.output += f"$ pgha {shlex.join(arguments)}\n{done.stdout}{done.stderr}"
        if done.returncode:
            errors = re.findall(r"(?m)^ +ERROR: +(.+)", done.stderr)  # of pgBackRest, in a backup
            errors += re.findall(r"(?im)^error: +(.+)", done.stderr)
            errors += re.findall(r" ERROR: +(.+)", done.stdout + done.stderr)
            raise Failed(errors[0] if errors else f"exit status {done.returncode}")
        return done.stdout

    def sql(self, statement: str) -> str:
        output = self.pgha("psql", self.cluster.app.database, "-XAtc", statement)
        return output.strip().rpartition("\n")[2]

    def deploy(self) -> None:
        self.pgha("deploy", "-y")

    def deploy_again(self) -> None:
        self.deploy()
        if "This deploy changed nothing." not in self.output:
            raise Failed("the second deploy has changed the hosts")

    def check(self) -> str:
        done = self.attempt("check", "--json")
        self.output += done.stderr
        try:
            checks = json.loads(done.stdout)["checks"]
        except ValueError:
            raise Failed("pgha check has printed no results") from None
        problems = [c for c in checks if c["status"] in ("failed", "warning")]
        notes = "; ".join(f"{c['name']} ({c['status']}): {c['evidence']}" for c in problems)
        if done.returncode:
            raise Failed(notes)
        return notes or f"{len(checks)} checks"

    def switch_over(self) -> None:
        self._require_replicas()
        self.pgha("switchover", "-y")

    def drill(self, fault: str) -> str:
        self._require_replicas()
        endpoint = self.cluster.client_addresses[-1], self.cluster.haproxy.rw_port
        try:
            socket.create_connection(endpoint, timeout=5).close()
        except OSError:
            raise Skipped(f"this machine does not reach HAProxy's port {endpoint[1]}") from None
        self.pgha("drill", fault, self.confirmed)
        return "".join(re.findall(r"no writes for [\d.]+ s", self.output)[:1])

    def reboot(self) -> None:
        self.pgha("reboot", self.cluster.postgres_members[0].name, "-y")

    def back_up(self) -> None:
        self.pgha("backup")

    def undo_accident(self) -> None:
        self._create_and_drop("acceptance_orders")
        command = self.pgha("accidents", "acceptance_orders").strip().rpartition("\n")[2]
        if " restore-table " not in command:
            raise Failed("pgha accidents has not found the dropped table")
        self.pgha("restore-table", *shlex.split(command.rpartition(" restore-table ")[2]), "-y")
        self._require_rows("acceptance_orders")

    def restore(self) -> None:
        self.pgha("restore", self._create_and_drop("acceptance_items"), self.confirmed)
        self._require_rows("acceptance_items")

    def destroy(self) -> None:
        self.pgha("destroy", "--delete-backups", f"{self.confirmed} and its backups")

    def _create_and_drop(self, table: str) -> str:
        """Return a time at which the table has existed."""
        self.sql(f"CREATE TABLE {table} AS SELECT generate_series(1, {ROWS}) AS id")
        time = self.sql("SELECT clock_timestamp()")
        self.sql(f"DROP TABLE {table}")
        return time

    def _require_rows(self, table: str) -> None:
        if (rows := self.sql(f"SELECT count(*) FROM {table}")) != str(ROWS):
            raise Failed(f"the table has {rows} of {ROWS} rows")

    def _require_replicas(self) -> None:
        if len([host for host in self.cluster.postgres_members if not host.is_dedicated]) < 2:
            raise Skipped("no replica could take over")
