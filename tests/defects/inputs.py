"""What the services in a failover read, write, run or wait for, and each defect of that.

tests/agents/test_defects.py fails if the code uses an input that is not listed here.
"""

from typing import NamedTuple

MISSING, EMPTY, MALFORMED, UNWRITABLE, SLOW = MANNERS = (
    "missing", "empty", "malformed", "unwritable", "slow",
)  # fmt: skip
STATE, RUNTIME = "/var/lib/pgha-early-failover", "/run/pgha-early-failover"
HOOK, LAUNCHER = "/usr/local/bin/pgha-pre-promote", "/usr/local/bin/pgha-early-failover"
LIBRARY, OUTAGE = "/usr/local/lib/pgha", "/usr/local/bin/pgha-archive-outage"
TIMELINES = "/usr/local/bin/pgha-timelines"

# Of the service pgha-early-failover.
INPUTS = {
    "file": [
        "/etc/pgha/early-failover.json", f"{STATE}/fence", f"{RUNTIME}/metrics.prom",
        f"{RUNTIME}/voted", "/run/postgresql/pgha-accept-data-loss", "/etc/pgha/ca.crt",
        "/etc/pgha/postgres/tls.crt", "/etc/pgha/postgres/tls.key",
    ],
    "directory": [STATE, RUNTIME, LIBRARY],
    # In the data directory, and in /proc. PostgreSQL itself cannot work with their defects.
    "data": [
        "PG_VERSION", "postmaster.pid", "standby.signal", "backup_label", "backup_label.old",
        "global/pg_control", "pg_wal", "pg_wal/archive_status", "pg_tblspc", "pgha-catch-up",
        "pgha-rewinding",
    ],
    "kernel": [
        "/proc", "/proc/net/tcp", "/proc/{}", "/proc/{}/comm", "cmdline", "io", "status",
        "/proc/{}/cwd", "/proc/1/mountinfo",
    ],
    "key": [
        "leader", "sync", "config", "failover", "members/", "pulse", "early-failover/",
        "gate/primary", "gate/passed", "gate/reports/", "gate/refusal", "gate/replacements",
    ],
    # Of Patroni's dynamic configuration.
    "dynamic": [
        "ttl", "pause", "synchronous_mode", "synchronous_mode_strict", "standby_cluster",
        "pgha_applied",
    ],
    # Of Patroni's file, which the service read in version 0.3.
    "field": [
        "restapi.allowlist", "restapi.connect_address", "etcd3.hosts", "postgresql.bin_dir",
        "postgresql.connect_address", "postgresql.pre_promote",
    ],
    "program": [
        HOOK, LAUNCHER, "psql", "pg_waldump", "pg_controldata", "ss", "libnftables.so.1", OUTAGE,
        TIMELINES,
    ],
    "socket": [f"{RUNTIME}/gate", "systemd", "PostgreSQL", "Patroni", "etcd", "replicas"],
    "disk": ["of the self-test", "of the WAL receiver"],
    "service": ["pgha-early-failover", "pgha-unfreeze"],
}  # fmt: skip
OF_SITE_GUARD = {
    "file": [
        "/etc/pgha/site.json", "/run/pgha-site/primary", "/var/lib/pgha-site/lag.json",
        "/var/lib/pgha-site/metrics.prom", *INPUTS["file"][-3:],
    ],
    "directory": ["/run/pgha-site", "/var/lib/pgha-site"],
    "dynamic": ["ttl", "pause", "standby_cluster", "pgha_site"],
    "program": ["pg_ctl", "setsid"],
    "socket": ["the other site"],
}  # fmt: skip
OF_UNFREEZE = {"program": ["systemctl", "pgrep", "ss", "grep", "nft"]}
# The manners that a kind of input can have, if not all.
POSSIBLE = {
    "directory": (MISSING, UNWRITABLE),
    "kernel": (MISSING, SLOW),
    "dynamic": (MISSING, EMPTY, MALFORMED),
    "field": (MISSING, EMPTY, MALFORMED),
    "program": (MISSING, EMPTY, MALFORMED, SLOW),
    "socket": (MISSING, SLOW),
    "disk": (SLOW,),
    "service": (MISSING, SLOW),
}


class Defect(NamedTuple):
    kind: str
    name: str
    manner: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name} is {self.manner}"

    @property
    def ends_quorum_commit(self) -> bool:
        """Return whether Patroni takes this for the order to replicate asynchronously."""
        if self == ("key", "config", MALFORMED):  # valid JSON, which lacks synchronous_mode
            return True
        is_on = self.manner.strip('"').lower() in ("true", "on", "quorum")
        return self.name == "synchronous_mode" and not is_on

    @property
    def stops_the_gate(self) -> bool:
        """Return whether no promotion of its member can be safe. docs/failover.md lists these."""
        return self.name in (HOOK, LAUNCHER) or (self.name, self.manner) == (LIBRARY, MISSING)


def defects_of(inputs: dict[str, list[str]]) -> list[Defect]:
    return [
        Defect(kind, name, manner)
        for kind, names in inputs.items()
        for name in names
        for manner in POSSIBLE.get(kind, MANNERS)
    ]


DEFECTS = defects_of(INPUTS)
