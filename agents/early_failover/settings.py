"""What the service takes from Patroni's file. Deploys, rotations and upgrades change it."""

from pathlib import Path
from typing import Any

import yaml

from .postgres import Postgres

PRE_PROMOTE = "/usr/local/bin/pgha-pre-promote"


class Settings:
    def __init__(self, file: Path) -> None:
        self._file, self._changed = file, file.stat().st_mtime_ns
        self.patroni: dict[str, Any] = yaml.safe_load(file.read_text())
        api, server = self.patroni["restapi"], self.patroni["postgresql"]
        self.name: str = self.patroni["name"]
        self.address, self.api_port = split(api["connect_address"])
        self.members = frozenset[str](api["allowlist"]) - {"127.0.0.1"}
        self.dedicated: list[str] = self.patroni.get("dedicated_replicas", [])
        self.voting_replicas = len(self.members) - len(self.dedicated) - 1
        self.etcd_endpoints: list[str] = self.patroni["etcd3"]["hosts"]
        self.has_gate = server.get("pre_promote") == PRE_PROMOTE
        _, port = split(server["connect_address"])
        self.postgres = Postgres(server["bin_dir"], Path(server["data_dir"]), port)
        self.ports, self.etcd_port = (self.api_port, port), split(self.etcd_endpoints[0])[1]
        self.socket = f"{server['parameters']['unix_socket_directories']}/.s.PGSQL.{port}"

    @property
    def remote_login(self) -> dict[str, str]:
        """Return the environment with which psql logs in to another member."""
        login = self.patroni["postgresql"]["authentication"]["rewind"]
        return {f"PG{name.replace('username', 'user').upper()}": login[name] for name in login}

    def current(self) -> "Settings":
        """Return these settings, or new ones if the file has changed."""
        return self if self._file.stat().st_mtime_ns == self._changed else Settings(self._file)


def split(endpoint: str) -> tuple[str, int]:
    address, _, port = endpoint.rpartition(":")
    return address, int(port)
