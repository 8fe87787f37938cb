"""The settings with which a cluster keeps what a running PostgreSQL has."""

import re
from collections.abc import Iterable
from ipaddress import IPv4Network
from typing import Any

from pgha.model.databases import excess
from pgha.model.procedures.adopt import OldHost, OldServer, Rule
from pgha.model.settings.databases import Objects, Role
from pgha.model.settings.parameters import MANAGED, SETTINGS, is_safe
from pgha.model.settings.types import AbsolutePath, accepts
from pgha.model.systems.platforms import RELEASES

# The health checks log in to this database. The users' own ones need not be in the settings.
HEALTH = "pgha"
# The cluster logs to the journal, has its own certificates, and manages the replicas.
REPLACED = re.compile(
    r"ssl_.*|unix_socket_.*|logging_collector|synchronized_standby_slots|sync_replication_slots"
    r"|log_(destination|directory|file.*|line_prefix|rotation_.*|truncate_on_rotation)"
)
SENDERS, DEFAULT_SENDERS = ("max_wal_senders", "max_replication_slots"), 20
PASSWORD_METHODS = ("scram-sha-256", "md5", "password")


def settings(old: OldHost, server: OldServer) -> dict[str, Any]:
    """Return the settings by name."""
    running, version = server["running"], server["version"]
    own = re.compile(rf"postgresql-{version}-(?!jit$|.*dbgsym$).*|.*_{version}")
    direct = [{"role": "all", "database": "all", "networks": networks(server["rules"])}]
    release = RELEASES.get(old["release"].rpartition(" ")[2])
    is_distribution = release and release.postgresql == str(version) and not old["has_pgdg"]
    beside_wal = f"{old['wal'].rpartition('/')[0]}/pgha-wal"  # on the same disk, so no WAL moves
    rights = excess.find(Objects({HEALTH: Role()}, {}), {}, server["rights"])
    return {
        "packages_source": "distribution" if is_distribution else "pgdg",
        "postgresql_version": version,
        "postgresql_port": int(running["port"]),
        "postgresql_data_dir": running["data_directory"].rstrip("/"),
        "postgresql_wal_dir": beside_wal if accepts(AbsolutePath, beside_wal) else None,
        "postgresql_packages": sorted(filter(own.fullmatch, old["packages"])),
        "postgresql_parameters": parameters(server),
        "postgresql_access_rules": [
            {"role": "all", "database": "all"}, *(direct if direct[0]["networks"] else ())
        ],
        # The undo of an earlier adoption disables this role's login.
        "postgresql_roles": {HEALTH: {"login": True}},
        "postgresql_databases": {HEALTH: {}},
        excess.SETTING: excess.as_setting(rights, {}),
    }  # fmt: skip


def beside_backups(path: str) -> str:
    """Return a directory on the disk of an old repository, which its pgBackRest ignores."""
    return f"{path}/pgha"


def parameters(server: OldServer) -> dict[str, str | int]:
    """Return the parameters that were set, and that a cluster accepts."""
    return {
        name.lower(): int(value) if re.fullmatch(r"0|-?[1-9]\d*", value) else value
        for name, value in sorted(server["configured"].items(), key=lambda item: item[0].lower())
        if not is_replaced(name)
        and is_safe(name, value, "quorum")
        and not (name in SENDERS and int(value) <= DEFAULT_SENDERS)
    }


def is_replaced(name: str) -> bool:
    """Return whether the cluster has its own way to do what a parameter does."""
    return name in MANAGED or name in SETTINGS or bool(REPLACED.fullmatch(name))


def networks(rules: Iterable[Rule]) -> list[str]:
    """Return the networks from which clients log in with a password."""
    allowed = (network(rule) for rule in rules if rule["method"] in PASSWORD_METHODS)
    return [*dict.fromkeys(str(each) for each in allowed if each)]


def network(rule: Rule) -> IPv4Network | None:
    """Return the network of a rule for clients, or None if it has none that settings can name."""
    if rule["databases"] == ["replication"]:
        return None
    try:
        return IPv4Network("0.0.0.0/0" if rule["address"] == "all" else rule["address"], False)
    except ValueError:
        return None
