"""The host of a member: its notes, programs and etcd, and the steps that all members share."""

import json
import os
import pwd
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from ..common.etcd import Etcd, EtcdError, context_of
from ..common.keys import Keys

T = TypeVar("T")
SOCKETS = "/run/pgha-upgrade"
SYSTEM = "initialize"  # the key with the identifier of the only data that Patroni runs
POLL_SECONDS, ETCD_ROUNDS = 0.1, 3


class Failure(Exception):
    """A step has failed."""


@dataclass(frozen=True)
class Settings:
    """What the run that starts an upgrade gives a member.

    + patroni: the part of Patroni's configuration that `Etcd.connect` needs
    + environment: of the user postgres
    + as_owner: the shell functions of pgha/facts/as_owner.py
    + files: those that name PostgreSQL's programs
    + old_keys: those in etcd that describe the old data
    + wal_script: pgha-wal-directory, if the WAL has a disk of its own
    """

    name: str
    primary: str
    keeper: str
    old_system: str
    data: str
    old_data: str
    new_data: str
    old_bin: str
    new_bin: str
    pg_upgrade: str
    port: int
    primary_login: str
    rest_urls: dict[str, str]
    patroni: dict[str, Any]
    patronictl: list[str]
    curl: list[str]
    environment: list[str]
    as_owner: str
    files: list[str]
    old_keys: list[str]
    wal_script: str = ""


class Member:
    def __init__(self, settings: Settings, work: Path) -> None:
        self.settings, self._work, self._etcd = settings, work, Etcd()

    # --- all that reaches the host ------------------------------------------------------------

    def note(self, name: str) -> str:
        path = self._work / name
        return path.read_text().strip() if path.exists() else ""

    def write_note(self, name: str, text: str) -> None:
        """Write a note that survives a power failure, completely or not at all."""
        (self._work / "next").write_text(f"{text}\n")
        self.root("sync", str(self._work / "next"))
        (self._work / "next").replace(self._work / name)
        self.root("sync", str(self._work))

    def execute(self, *words: str) -> tuple[int, str]:
        """Return the exit status and the output of a program. Its errors go to the journal."""
        done = subprocess.run(words, cwd="/", stdout=subprocess.PIPE, text=True)
        return done.returncode, done.stdout

    def etcd(self, request: Callable[[Etcd], T]) -> T:
        """Return the answer of the first etcd member that gives one; raises Failure."""
        patroni, problem = self.settings.patroni, ""
        for endpoint in patroni["etcd3"]["hosts"] * ETCD_ROUNDS:
            try:
                if not self._etcd.is_connected:
                    # Read the key as postgres, which owns the key's directory.
                    os.seteuid(pwd.getpwnam("postgres").pw_uid)
                    self._etcd.connect(patroni, endpoint, context_of(patroni))
                return request(self._etcd)
            except (EtcdError, OSError) as error:
                problem = str(error)
            finally:
                os.seteuid(0)
        raise Failure(f"etcd does not answer: {problem}")

    def wait(self, probe: Callable[[], T], seconds: float = float("inf")) -> T | None:
        """Return the first true result of a function that may fail; None after the time."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            try:
                if result := probe():
                    return result
            except Failure:
                time.sleep(1)
            time.sleep(POLL_SECONDS)
        return None

    # --- programs -----------------------------------------------------------------------------

    def root(self, *words: str, title: str = "") -> str:
        status, output = self.execute(*words)
        if status != 0:
            raise Failure(f"{title or ' '.join(words)} has failed")
        return output

    def as_postgres(self, *words: str) -> list[str]:
        return self._shell("become", "postgres", "env", *self.settings.environment, *words)

    def postgres(self, *words: str) -> str:
        return self.root(*self.as_postgres(*words), title=" ".join(words[:2]))

    def succeeds(self, *words: str) -> bool:
        return self.execute(*self.as_postgres(*words))[0] == 0

    def as_owner(self, *words: str) -> None:
        """Run a command as the user who controls the path that is its last word."""
        self.root(*self._shell("as_owner", *words), title=" ".join(words))

    def exists(self, path: str) -> bool:
        return self.execute(*self._shell("as_owner", "test", "-e", path))[0] == 0

    def _shell(self, *words: str) -> list[str]:
        return ["sh", "-c", f'{self.settings.as_owner} "$@"', "sh", *words]

    def step(self, action: str, argument: str = "") -> list[str]:
        """Return a command of templates/upgrade/pgha-pg-upgrade.j2."""
        given = self.settings
        return [given.pg_upgrade, action, given.data, given.new_data, SOCKETS, argument]

    def rest(self, name: str, path: str) -> dict[str, Any]:
        """Return an answer of a member's Patroni; it is empty unless its status is 200."""
        url = f"{self.settings.rest_urls[name]}/{path}"
        status, output = self.execute(*self.as_postgres(*self.settings.curl, url))
        return {} if status else dict(json.loads(output))

    # --- steps --------------------------------------------------------------------------------

    @property
    def state(self) -> str:
        return self.note("state")

    def enter(self, state: str) -> None:
        self.write_note("state", state)

    def keys(self) -> Keys:
        return self.etcd(lambda etcd: etcd.read(SYSTEM))

    def create_sockets(self) -> None:
        self.as_owner("install", "-d", "-o", "postgres", "-g", "postgres", "-m", "700", SOCKETS)

    def create_new_data(self) -> None:
        path = self.settings.new_data
        self.as_owner("rm", "-rf", path)
        self.as_owner("install", "-d", "-o", "postgres", "-g", "postgres", "-m", "700", path)

    def is_running(self) -> bool:
        return self.succeeds(f"{self.settings.old_bin}/pg_ctl", "status", "-D", self.settings.data)

    def stop_postgresql(self) -> None:
        if self.is_running():
            options = ("-swt", "600", "-m", "fast", "-D", self.settings.data)
            self.postgres(f"{self.settings.old_bin}/pg_ctl", "stop", *options)

    def start_new_data(self) -> None:
        """Put the new data in place, and start Patroni. After an interruption, it can run again."""
        given = self.settings
        if self.exists(given.new_data):
            if not self.exists(given.old_data):
                self.as_owner("mv", "-T", given.data, given.old_data)
            self.as_owner("mv", "-T", given.new_data, given.data)
        for file in given.files:
            self.as_owner("sed", "-i", f"s|{given.old_bin}|{given.new_bin}|g", file)
            self.as_owner("sync", file)
        self.root("systemctl", "enable", "--quiet", "--no-reload", "patroni")
        self.root("systemctl", "start", "--quiet", "--no-block", "patroni")
        self.enter("started")
