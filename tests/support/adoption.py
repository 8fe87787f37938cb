"""Hosts with a server that can be adopted."""

import re
from typing import Any, cast

from pgha.model.procedures.adopt import DIRECTORY, SCRIPT, OldHost, OldServer
from pgha.model.systems.platforms import Platform
from tests.support.clusters import cluster_with

CLUSTER, PLATFORM = cluster_with(), Platform("debian", "trixie", 18)
RUNNING = {
    "port": "5432", "data_directory": "/data/pgdata", "wal_segment_size": "16MB", "ssl": "off",
    "config_file": "/etc/postgresql/18/main/postgresql.conf", "archive_library": "",
    "synchronous_standby_names": "", "data_checksums": "on", "checkpoint_timeout": "900s",
    "max_connections": "100",
}  # fmt: skip
SERVER = OldServer(
    version=18, identifier="1", in_recovery=False, configured={}, running=RUNNING,
    secret_parameters=[], rules=[], locales=["en_US.UTF-8"], md5_roles=[], reserved_roles=[],
    plain_clients=[], standbys=[], physical_slots=[], has_health_database=False, rights=[],
)  # fmt: skip
BARE = OldHost(
    flags=[], release="debian trixie", locales=["en_US.utf8"], listeners={22: "sshd"}, active=[],
    virtual_ips=[], packages=[], servers=0, unit="", bin="", socket="", server=None, patronictl=[],
    members=None, is_paused=False, connections=[], routers=[], has_tar=True, has_pgdg=True,
    from_pip=[], stanzas={}, archives=[], wal="",
)  # fmt: skip
# The flags that each step of templates/adopt/run.j2 sets.
FLAGS = {
    "begin": "begun paused", "set-aside": "saved set-aside", "take-over": "stopped taken",
    "replicated": "replicated", "done": "adopted", "undo": "not-adopted undoing", "stop": "",
    "restore": "restored", "start": "started", "clean": "undone",
}  # fmt: skip


def run(command: str, host: str, flags_by_host: dict[str, list[str]]) -> None:
    """Change the flags of a host's adoption as a command would."""
    before = {*flags_by_host.get(host, ())}
    flags = {*before, *re.findall(rf"{DIRECTORY}/([\w.-]+)\.pgha-new", command)}
    if f"find {DIRECTORY} " in command:
        flags &= {"not-adopted"}
    elif step := re.fullmatch(rf"{SCRIPT} (\S+)", command):
        flags.update(FLAGS[step[1]].split())
        if step[1] == "done":
            flags.discard("not-adopted")
    if flags != before:
        flags_by_host[host] = sorted(flags)


def bare(**changes: Any) -> OldHost:
    return cast(OldHost, {**BARE, **changes})


def running(of: OldServer = SERVER, **changes: Any) -> OldHost:
    values = {"servers": 1, "unit": "postgresql@18-main.service", "bin": PLATFORM.postgresql_bin}
    return bare(**{**values, "server": of, "socket": "/run/postgresql", **changes})
