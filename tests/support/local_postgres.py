"""The PostgreSQL of this machine, for tests that need a real server but no hosts.

--postgres-bin names the programs of another version.
"""

import os
import pwd
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

BINARIES = sorted([*Path("/usr/lib/postgresql").glob("*/bin"), *Path("/usr").glob("pgsql-*/bin")])
BINARIES += [Path(folder)] if (folder := os.environ.get("PGHA_POSTGRES_BIN")) else []
needs_postgres = pytest.mark.skipif(
    not BINARIES or os.getuid() != 0 or "postgres" not in {user.pw_name for user in pwd.getpwall()},
    reason="there is no PostgreSQL to run as postgres",
)


class Server:
    """A running server with its files in `home`. All roles log in through its socket."""

    port = 5999

    def __init__(self, home: Path) -> None:
        self.home, self.data, self.bin = home, home / "data", BINARIES[-1]
        self.environment = {"PGHOST": str(home), "PGPORT": str(self.port)}

    def run(self, program: str, *arguments: str | Path, stdin: str = "") -> str:
        """Run one of PostgreSQL's programs, and return what it prints."""
        done = subprocess.run(
            [self.bin / program, *arguments], input=stdin, env=self.environment, cwd="/",
            user="postgres", group="postgres", capture_output=True, text=True,
        )  # fmt: skip
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def sql(self, statements: str, user: str = "postgres", database: str = "postgres") -> str:
        options = ["-XAtq", "-v", "ON_ERROR_STOP=1", "-U", user, "-d", database]
        return self.run("psql", *options, stdin=statements)

    def start(self, options: str = "") -> None:
        options += f" -c fsync=off -c listen_addresses= -k {self.home}"
        self.run("pg_ctl", "start", "-D", self.data, "-l", self.home / "log", "-o", options)

    def crash(self) -> None:
        self.run("pg_ctl", "restart", "-D", self.data, "-l", self.home / "log", "-m", "immediate")


@contextmanager
def temporary_home() -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as home:
        shutil.chown(home, "postgres")
        yield Path(home)


@contextmanager
def running_server(options: str = "") -> Iterator[Server]:
    with temporary_home() as home:
        server = Server(home)
        server.run("initdb", "-D", server.data, "-A", "trust", "--no-sync", "--no-locale", "-EUTF8")
        server.start(options)
        try:
            yield server
        finally:
            server.run("pg_ctl", "stop", "-D", server.data, "-m", "immediate")
