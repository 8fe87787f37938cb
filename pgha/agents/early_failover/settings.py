"""The service's own file, which only deploys write. No edit of Patroni's file can stop the gate."""

import json
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any, NamedTuple, get_origin

from ..common.files import GATE_SETTINGS
from .postgres import Postgres

FILE, PRE_PROMOTE = GATE_SETTINGS, "/usr/local/bin/pgha-pre-promote"
ARCHIVE_OUTAGE, TIMELINES = "/usr/local/bin/pgha-archive-outage", "/usr/local/bin/pgha-timelines"


class Settings(NamedTuple):
    """The contents of FILE.

    + members, proxies: the addresses of all members, and of the HAProxy hosts
    + dedicated: the names of the replicas that are never promoted
    + has_gate: Patroni calls PRE_PROMOTE
    + dynamic: the dynamic configuration that applies until etcd has a valid one
    + patroni: the part of Patroni's configuration that `Etcd.connect` needs
    + remote_login: the environment with which psql logs in to another member
    """

    name: str
    address: str
    api_port: int
    port: int
    members: list[str]
    proxies: list[str]
    dedicated: list[str]
    has_gate: bool
    bin_dir: str
    data_dir: str
    socket_dir: str
    dynamic: dict[str, Any]
    patroni: dict[str, Any]
    remote_login: dict[str, str]

    @property
    def postgres(self) -> Postgres:
        return Postgres(self.bin_dir, Path(self.data_dir), self.port)

    @property
    def etcd_endpoints(self) -> list[str]:
        return [*self.patroni["etcd3"]["hosts"]]


def load() -> Settings:
    """Return the settings. Raises OSError or ValueError, whose text has no value of the file."""
    try:
        settings = Settings(**json.loads(Path(FILE).read_text()))
        for value, kind in zip(settings, Settings.__annotations__.values(), strict=True):
            if not isinstance(value, get_origin(kind) or kind):
                raise TypeError
        for address in (settings.address, *settings.members, *settings.proxies):
            IPv4Address(address)
        if settings.address in settings.members and split(settings.etcd_endpoints[0]):
            return settings
    except (TypeError, ValueError, LookupError):
        pass
    raise ValueError(f"{FILE} is not valid")


def split(endpoint: str) -> tuple[str, int]:
    address, _, port = endpoint.rpartition(":")
    return address, int(port)
