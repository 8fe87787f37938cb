"""Save the roles of a local server, and carry them over as a restore does."""

import shutil
import subprocess
from pathlib import Path
from typing import Any
from unittest.mock import patch

from pgha.facts.restore import ReviewList, Saved, SavedRoles
from pgha.model.secrets.scram import verifier
from pgha.model.systems.platforms import Platform
from pgha.operations.procedures.restore import roles
from pgha.operations.procedures.restore.plan import RestorePlan
from tests.support import harness, local_facts
from tests.support.clusters import SECRETS
from tests.support.fact_values import PLAN
from tests.support.local_postgres import Server

SETTINGS: dict[str, Any] = {"app": {}, "kept": {"keep_password": True}}


def stop(server: Server) -> None:
    server.run("pg_ctl", "stop", "-D", server.data, "-m", "fast")


def save(server: Server) -> Saved | None:
    command = SavedRoles().command(str(server.bin / "psql"), server.port).get_raw_value()
    done = shell(command, f"{SECRETS.etcd_patroni}\n", PGHOST=str(server.home))
    return SavedRoles().process(done.stdout.splitlines())


def shell(command: str, stdin: str, **variables: str) -> subprocess.CompletedProcess[str]:
    environment = {"PATH": "/usr/bin:/bin:/usr/sbin:/sbin", **variables}
    done = subprocess.run(
        ["sh", "-c", command], input=stdin, env=environment, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    assert "SCRAM-SHA" not in command + done.stdout + done.stderr
    return done


class Restored(Server):
    """A copy of data that was shut down, with the work directory of a restore."""

    old_data = "another directory"

    def carry_over(
        self, saved: Saved | None, settings: Any = SETTINGS, end: str = "0/1", **plan: Any
    ) -> list[str]:
        """Run the operation, start the server, and return the lines of the report."""
        if saved:
            (self.home / "roles").write_text(saved.text)
        facts = {"RestoreProgress": {}, "ReviewList": None, "RecoveryLog": {"lsn": end}}
        case = {
            "host": PLAN.host,
            "cluster": {"postgresql_roles": settings, "postgresql_version": self.version},
            "arguments": {"plan": {"source": str(self.data), **plan}},
            "facts": facts,
        }
        with (
            patch.object(roles, "work_dir", lambda _: str(self.home)),
            patch.object(RestorePlan, "old_data", lambda *_: self.old_data),
            patch.object(Platform, "postgresql_bin", str(self.bin)),
        ):
            (command,) = harness.run(roles.carry_over, case).commands
            shell(command.get_raw_value(), harness.stdin(command))
            found = local_facts.read(ReviewList(), work_dir=str(self.home), file_name="returned")
            case["facts"] = facts | {"ReviewList": found}
            lines = harness.run(roles.carry_over, case).logs
        self.start()
        return lines

    @property
    def version(self) -> int:
        return int((self.data / "PG_VERSION").read_text())

    def copy(self, data: Path) -> None:
        shutil.rmtree(self.data, ignore_errors=True)
        subprocess.run(["cp", "-a", data, self.data], check=True)

    def replace(self, data: Path) -> Saved | None:
        """Save the roles, then replace the data."""
        saved = save(self)
        stop(self)
        self.copy(data)
        return saved

    def has_password(self, role: str, password: str) -> bool:
        stored = self.sql(f"SELECT rolpassword FROM pg_authid WHERE rolname = '{role}'")
        return stored == verifier(password, stored.split("$")[1])
