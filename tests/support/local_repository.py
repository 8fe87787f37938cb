"""A small repository of this machine's pgBackRest, with pgha's checks and a real restore.

The first pgBackRest on the PATH is used, so another version can be tried.
"""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from pyinfra.api import FactBase, StringCommand

from pgha.model.cluster import Node
from pgha.operations import checks
from pgha.operations.checks.result import CheckResult
from pgha.operations.pgbackrest import last_backup, repositories
from pgha.operations.util.wait import within
from tests.support import harness, rendered
from tests.support.clusters import SECRETS, cluster_with
from tests.support.local_postgres import Server
from tests.support.stubs import Host

needs_pgbackrest = pytest.mark.skipif(
    not shutil.which("pgbackrest"), reason="there is no pgBackRest"
)
CLUSTER = cluster_with()
NODE = Node(CLUSTER, CLUSTER.host("pgbackrest"), harness.PLATFORMS["debian"], cores=2)
CHECK = "/usr/local/bin/pgha-check"
INSPECT = "/usr/local/bin/pgha-inspect-backups"
# Where the files of a host are that the checks run or read.
OF_THE_HOST = r"(?=/usr/local/|/var/lib/pgha/|/run/pgha-|/var/spool/|/data/pgbackrest)"
REAL_FACTS = ("pgha.facts.pgbackrest", "pgha.facts.restorable")


class Scene:
    """A server and its repository. `reset` returns both to their state after `build`."""

    def __init__(self, home: Path) -> None:
        shutil.chown(home, "postgres")
        self.home, self.host, self.server = home, Host(home / "host"), Server(home)
        self.repository = self.host.path(CLUSTER.pgbackrest.repository_path)
        self.metrics = self.host.path(CLUSTER.pgbackrest.metrics_path)
        self.environment = self.server.environment = self.server.environment | {
            "PATH": os.environ["PATH"], "PGBACKREST_CONFIG": str(home / "pgbackrest.conf"),
        }  # fmt: skip
        self.backups: list[dict[str, Any]] = []

    @property
    def labels(self) -> list[str]:
        return [each["label"] for each in self.backups]

    # --- building -----------------------------------------------------------------------------

    def build(self) -> None:
        """Take two full backups, a differential and an incremental one, and promote."""
        self._install()
        server = self.server
        # Small segments save time. Their names are the usual ones, up to the 256th.
        server.run("initdb", "-D", server.data, "-Atrust", "-Nk", "--no-locale", "--wal-segsize=1")
        with (server.data / "postgresql.conf").open("a") as file:
            file.write("archive_mode = on\nautovacuum = off\nshared_buffers = 8MB\n")
            file.write("archive_command = 'pgbackrest --stanza=pgha archive-push %p'\n")
        server.start()
        server.sql("""UPDATE pg_database SET datistemplate = false;
            DROP DATABASE template0; DROP DATABASE template1;
            CREATE TABLE large AS SELECT n, 'first' AS text FROM generate_series(1, 60000) AS n;
            CREATE TABLE unchanged AS TABLE large; VACUUM (FREEZE) unchanged;
            CREATE TABLE notes (id serial, note text)""")
        self.require("stanza-create")
        for number, kind in enumerate(("full", "full", "diff", "incr")):
            server.sql(f"UPDATE large SET text = '{kind}' WHERE n = {number * 9000 + 1}")
            self.require(f"--type={kind}", "backup")
        self.backups = json.loads(self.require("--output=json", "info"))[0]["backup"]
        self.note("before the promotion")
        self.stop("fast")
        (server.data / "standby.signal").touch()
        server.start()
        server.run("pg_ctl", "promote", "-D", server.data)
        self.note("after the promotion")
        self.note("last")
        self.stop("fast")
        self.verify()
        self._copy(self._parts(), self.home / "pristine")

    def _install(self) -> None:
        """Write the programs that a deploy puts on the repository host, and a configuration."""
        for path, text in rendered.repository_host().items():
            if path.startswith("/usr/local/"):
                self.host.write(path, self._local(text)).chmod(0o755)
        options = repositories.options_by_number(CLUSTER, SECRETS)[1] | {"path": self.repository}
        if not self.has_blocks:
            del options["block"]
        lines = [
            "[global]", *(f"repo1-{name}={value}" for name, value in options.items()),
            "compress-type=zst", "start-fast=y", "archive-timeout=3", "log-level-file=off",
            "job-retry=0",
            f"lock-path={self.home}/locks", f"spool-path={self.home}/spool", "[pgha]",
            f"pg1-path={self.server.data}", f"pg1-port={self.server.port}",
            f"pg1-socket-path={self.home}",
        ]  # fmt: skip
        (self.home / "pgbackrest.conf").write_text("\n".join(lines) + "\n")
        spool = self.host.path("/var/spool/pgbackrest")
        for folder in (self.repository, self.metrics, spool, self.host.path("/run")):
            folder.mkdir(parents=True, exist_ok=True)
            shutil.chown(folder, "postgres", "postgres")

    @property
    def has_blocks(self) -> bool:
        version = subprocess.check_output(["pgbackrest", "version"], text=True)
        return [*map(int, re.findall(r"\d+", version))] >= [2, 46]

    def settles(self, seconds: int) -> None:
        """Set the pause of the inspection, which only a repository that is in use needs."""
        for path in self.host.path("/usr/local/lib").rglob("__main__.py"):
            path.write_text(
                re.sub(r"(?<=^SETTLE_SECONDS = )\d+", str(seconds), path.read_text(), flags=re.M)
            )

    def _local(self, text: str) -> str:
        return re.sub(OF_THE_HOST, str(self.host.root), text)

    def _parts(self) -> list[Path]:
        return [self.server.data, self.repository, self.metrics]

    def _copy(self, sources: list[Path], folder: Path) -> None:
        folder.mkdir(exist_ok=True)
        subprocess.run(["cp", "-a", *sources, folder], check=True)

    def reset(self) -> None:
        self.stop()
        self.settles(0)
        for part in self._parts():
            shutil.rmtree(part, ignore_errors=True)
            self._copy([self.home / "pristine" / part.name], part.parent)

    # --- PostgreSQL and pgBackRest --------------------------------------------------------------

    def run(self, *words: str | Path, **variables: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            words, env=self.environment | variables, cwd="/", user="postgres", group="postgres",
            extra_groups=[], capture_output=True, text=True, errors="replace", timeout=120,
        )  # fmt: skip

    def pgbackrest(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        return self.run("pgbackrest", "--stanza=pgha", *arguments)

    def require(self, *arguments: str) -> str:
        done = self.pgbackrest(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def note(self, text: str) -> None:
        self.server.sql(f"INSERT INTO notes (note) VALUES ('{text}'); SELECT pg_switch_wal()")

    def stop(self, mode: str = "immediate") -> None:
        if (self.server.data / "postmaster.pid").exists():
            self.server.run("pg_ctl", "stop", "-D", self.server.data, "-m", mode)

    def restores(self, *options: str) -> bool:
        """Return whether a restore, by default of the newest backup, has the last commit."""
        copy = Server(self.home)
        copy.data, copy.environment = self.home / "restored", self.environment | {"PGPORT": "5998"}
        shutil.rmtree(copy.data, ignore_errors=True)
        options += (f"--pg1-path={copy.data}", "--archive-mode=off")
        if self.pgbackrest(*options, "restore").returncode:
            return False
        with suppress(AssertionError, FileNotFoundError):  # the recovery has failed
            copy.start("-c hot_standby=off")
            status = copy.data / "postmaster.pid"
            assert within(lambda: "ready" in status.read_text(), 120)
            try:
                rows = "SELECT count(*) FROM large; SELECT count(*) FROM notes WHERE note = 'last'"
                return copy.sql(rows).split() == ["60000", "1"]
            finally:
                copy.run("pg_ctl", "stop", "-D", copy.data, "-m", "immediate")
        return False

    def backs_up(self, kind: str) -> bool:
        if not (self.server.data / "postmaster.pid").exists():
            self.server.start()
        return not self.pgbackrest(f"--type={kind}", "backup").returncode

    # --- pgha ---------------------------------------------------------------------------------

    def scheduled(self, action: str, job: str, result: str = "success") -> bool:
        folder = self.host.path(f"/run/pgha-check-{job}")
        self.run("mkdir", "-p", folder)
        done = self.run(self.host.path(CHECK), action, job, SERVICE_RESULT=result)
        print(done.stderr, end="")
        if action == "report":
            assert done.returncode == 0, done.stderr
            shutil.rmtree(folder)
        return done.returncode == 0

    def verify(self) -> None:
        """Do what the unit pgha-check@verify does."""
        self.scheduled(
            "report", "verify", "success" if self.scheduled("run", "verify") else "failed"
        )

    def inspect(self) -> None:
        """Inspect an intact repository, so that the inspection remembers its files."""
        program, verified = self.host.path(INSPECT), self.metrics / "pgha_check_verify.prom"
        done = self.run(program, "pgha", "1", self.repository, verified)
        assert done.returncode == 0, done.stdout + done.stderr

    def reported_backup(self) -> int | None:
        """Return the end of the last backup, as the hourly check reports it to the live page."""
        self.scheduled("report", "archive")
        text = (self.metrics / "pgha_check_archive.prom").read_text()
        times = re.findall(
            r"^pgha_check_last_backup_timestamp_seconds.* (\d+)$", text, re.MULTILINE
        )
        return int(times[0]) if times else None

    def look(self, is_patient: bool = False) -> tuple[dict[str, CheckResult], str]:
        """Return the checks of the repository that do not pass, and the status's last backup.

        + is_patient: as in `pgha check`, a failure may be read again for some seconds
        """
        results = {}
        with harness._fake_pyinfra({}, CLUSTER, _RepositoryHost(self)):
            for check in checks.CHECKS:
                if check.name in ("wal_gaps", "backup", "backup_verify"):
                    collect = partial(checks._collect, check) if is_patient else check.collect
                    results[check.name] = check.evaluate(CLUSTER, *collect(NODE, SECRETS))
            offered = last_backup.find(CLUSTER)[0]
        return {name: r for name, r in results.items() if r and r.status != "ok"}, offered

    def read(self, fact: FactBase[Any], arguments: Mapping[str, Any]) -> Any:
        command = self._local(StringCommand(fact.command(**arguments)).get_raw_value())
        done = subprocess.run(["sh", "-c", command], env=self.environment, capture_output=True)
        return fact.process(done.stdout.decode().splitlines())


class _RepositoryHost(harness.FakeHost):
    """A host whose timers run, and whose repository is that of a scene."""

    def __init__(self, scene: Scene) -> None:
        super().__init__(NODE.name, {}, CLUSTER, harness.Outcome())
        self.scene = scene

    def get_fact(self, fact: type[FactBase[Any]], **arguments: Any) -> Any:
        if fact.__module__ in REAL_FACTS:
            own = {name: value for name, value in arguments.items() if not name.startswith("_")}
            return self.scene.read(fact(), own)
        running = {"active": "active", "enabled": "enabled"}
        return {"units": dict.fromkeys(arguments["units"], running)}
