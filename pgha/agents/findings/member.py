"""This member as its Patroni would find it in a failover."""

import json
import re
import signal
import ssl
import subprocess
import sys
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any

from ..common import patroni
from ..common.files import GATE_SETTINGS
from . import postgres
from .model import Settings

SECONDS = 10
# This program starts without the packages of Patroni's Python.
TO_JSON = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout, default=str)"
LOGIN = {
    "username": "PGUSER", "password": "PGPASSWORD", "sslmode": "PGSSLMODE",
    "sslrootcert": "PGSSLROOTCERT",
}  # fmt: skip


class Member:
    """Reads each source once."""

    def __init__(self, settings: Settings) -> None:
        self.settings, self.expected = settings, settings.failover
        self.gate: dict[str, Any] = json.loads(Path(GATE_SETTINGS).read_text())
        self.name, self.data = self.gate["name"], Path(settings.data_dir)
        self.etcd = self.gate["patroni"]["etcd3"]
        self.tls = ssl.create_default_context(cafile=self.etcd["cacert"])
        self.tls.load_cert_chain(self.etcd["cert"], self.etcd["key"])
        self.status = self.api("/patroni")
        self.members = self.api("/cluster").get("members", []) if self.status else []

    def api(self, path: str, address: str = "") -> dict[str, Any]:
        endpoint = f"{address or self.gate['address']}:{self.gate['api_port']}"
        return patroni.get(endpoint, path, self.tls, SECONDS)

    @cached_property
    def config(self) -> dict[str, Any]:
        """The section postgresql of Patroni's file, or {} if Patroni could not read it."""
        try:
            return _parse(Path(self.expected["patroni_config"]).read_text())
        except (OSError, ValueError, LookupError, TypeError):
            return {}

    @property
    def is_healthy(self) -> bool:
        """Whether it streams, or runs as the primary."""
        is_primary = self.status.get("role") == "primary" and self.status.get("state") == "running"
        return is_primary or self.status.get("replication_state") == "streaming"

    @property
    def successors(self) -> dict[str, str]:
        """The addresses of the other replicas that stream, by name. One may be the next primary."""
        others = (m for m in self.members if m["name"] not in (self.name, *self.gate["dedicated"]))
        return {m["name"]: m["host"] for m in others if m.get("state") == "streaming"}

    def program(self, name: str) -> str:
        folder = Path(self.config.get("bin_dir", self.gate["bin_dir"]))
        return str(folder / self.config.get("bin_name", {}).get(name, name))

    def log_in(self, purpose: str, address: str, database: str, statement: str) -> str:
        """Run a statement with a login of Patroni's file; return the error, or ""."""
        login = self.config["authentication"][purpose]
        variables = {LOGIN[key]: str(value) for key, value in login.items() if key in LOGIN}
        variables |= {"PGHOST": address, "PGOPTIONS": "-c search_path=pg_catalog"}
        psql = ["psql", "-Xqd", database, "-c", statement]
        try:
            done = postgres.run(self.settings, psql, "", SECONDS, **variables)
        except postgres.NoAnswer as error:
            return str(error)
        return postgres.reason(done.stderr) if done.returncode else ""


def error_of(*command: str, success: int = 0) -> str:
    """Run a program, and return why it has failed, or ""."""
    done = _run(command)
    if done.returncode == -signal.SIGKILL:
        return "it does not end"
    if done.stdout.startswith("timeout: "):  # it could not start the program
        return done.stdout.strip().rpartition(": ")[2]
    # The time in a line would make each test a new series for Prometheus.
    message = re.sub(r"^.*?\b[A-Z]{3,}: +", "", done.stdout.strip().partition("\n")[0])[:250]
    return "" if done.returncode == success else message or f"exit status {done.returncode}"


def output_of(*command: str) -> str:
    """Run a program, and return what it has printed. Raises RuntimeError if it fails."""
    done = _run(command)
    if done.returncode:
        raise RuntimeError(f"{command[0]} has ended with status {done.returncode}")
    return done.stdout.strip()


def _run(command: tuple[str, ...]) -> "subprocess.CompletedProcess[str]":
    # This also ends the children of the program, such as ssh, and even if this process ends first.
    limit = ("timeout", "--signal=KILL", str(2 * SECONDS))
    return subprocess.run(
        [*limit, *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True, errors="replace", cwd="/",
    )  # fmt: skip


@lru_cache(maxsize=1)
def _parse(text: str) -> dict[str, Any]:
    """Raises ValueError without the parser's message, which may quote a password."""
    python = [sys.executable, "-Ic", TO_JSON]
    done = subprocess.run(python, input=text, capture_output=True, text=True)
    return dict(json.loads(done.stdout)["postgresql"])
