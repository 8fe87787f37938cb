"""The dynamic configuration, which all members share.

Patroni keeps the dynamic configuration in etcd (the DCS), where administrators can change it, too.
`merge` applies the settings to it without changing anything that others have set.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from pgha.agents.site_guard.protocol import KEY, STANDBY
from pgha.model import sites
from pgha.model.cluster import ARCHIVE_GET, ARCHIVE_PUSH, MARK_RECEIVED, Cluster
from pgha.model.settings.parameters import needed_senders
from pgha.model.systems import extensions, sizing
from pgha.model.tls import ServiceIdentity

# With quorum commit, the quorum already decides which replica has every acknowledged commit. A
# limit in bytes would only prevent a failover after a bulk load. 2**62 bytes is no limit.
NO_LAG_LIMIT = 2**62
# The watchdog resets the primary's host this many seconds before its leader lock expires. Patroni's
# default of 5 leaves failsafe mode only 2 s when etcd hangs: see pgha/model/settings/profiles.py.
WATCHDOG_MARGIN = 2
# The archive backlog that `pgha check` accepts by default, and Patroni's own wal_keep_size.
KEPT_WAL_MIB, LEAST_KEPT_WAL_MIB = 512, 128

# Replicas confirm each commit. If PostgreSQL crashes, another member takes over at once.
_QUORUM_COMMIT = {
    "synchronous_mode": "quorum",
    "maximum_lag_on_failover": NO_LAG_LIMIT,
    "primary_start_timeout": 0,
}
# No commit waits. PostgreSQL gets a minute to restart in place, since only it has every commit.
_ASYNCHRONOUS = {"synchronous_mode": False, "primary_start_timeout": 60}
# With this key, commits wait while no replica streams. Without it, the primary continues alone.
STRICT = "synchronous_mode_strict"


# Replicas keep copies of the logical slots, so that subscribers can continue after a failover. The
# feedback keeps the rows of system catalogs that are needed to decode WAL from a copy's position.
LOGICAL_REPLICATION = {"sync_replication_slots": "on", "hot_standby_feedback": "on"}


def dynamic_configuration(cluster: Cluster) -> dict[str, Any]:
    return {
        "ttl": cluster.patroni.ttl,
        "loop_wait": cluster.patroni.loop_wait,
        "retry_timeout": cluster.patroni.retry_timeout,
        "maximum_lag_on_failover": cluster.patroni.maximum_lag_on_failover,
        **(_ASYNCHRONOUS if cluster.general.durability == "async" else _QUORUM_COMMIT),
        STRICT: cluster.is_strict,
        "synchronous_node_count": max(1, cluster.confirmations),
        "failsafe_mode": True,
        "check_timeline": True,
        "member_slots_ttl": "30min",
        # Otherwise, each start of Patroni drops the slots of subscribers that are not connected.
        **({"ignore_slots": [{"type": "logical"}]} if cluster.has_logical_replication else {}),
        **sites.dynamic_configuration(cluster),
        "postgresql": {
            "use_pg_rewind": True,
            "use_slots": True,
            "recovery_conf": {
                "restore_command": f'{ARCHIVE_GET} %f "%p"',
                # A status above 125 would end the promotion, as on a host that lacks the script.
                "recovery_end_command": f"{MARK_RECEIVED} || exit 1",
            },
            "parameters": parameters(cluster),
        },
    }


def bootstrap_configuration(
    cluster: Cluster, is_debian: bool = True, is_adopted: bool = False
) -> dict[str, Any]:
    """Return the dynamic configuration of a new cluster. A second site begins as the follower."""
    dynamic = dynamic_configuration(cluster)
    role = {STANDBY: dynamic[KEY]["source"]} if cluster.general.standby_of else {}
    if not is_adopted:
        # For SSDs. It is not among the applied settings: existing clusters would get other plans.
        dynamic["postgresql"]["parameters"].setdefault("random_page_cost", 1.1)
    if not is_debian:
        # PGDG's RPM packages would log to the data directory instead of the journal. This is not
        # among the applied settings, since existing clusters would have to restart for it.
        dynamic["postgresql"]["parameters"].setdefault("logging_collector", "off")
    # There is no replica yet. Patroni 4.1 would also write the invalid list `ANY None (*)`.
    return {**dynamic, STRICT: False, APPLIED: dynamic_configuration(cluster), **role}


def parameters(cluster: Cluster) -> dict[str, Any]:
    """Return the parameters of PostgreSQL that all members share."""
    # At least 20 from the start, since a change restarts every member.
    senders = max(20, needed_senders(len(cluster.postgres_members)))
    certificate, key = cluster.presented_files(ServiceIdentity("postgres", ""))
    settings = cluster.postgresql.parameters
    hardware = cluster.hardware
    return {
        "wal_level": "replica",
        "hot_standby": "on",
        "max_wal_senders": senders,
        "max_replication_slots": senders,
        "password_encryption": "scram-sha-256",
        "ssl": "on",
        "ssl_min_protocol_version": "TLSv1.2",
        "ssl_ca_file": cluster.server_ca_file,
        "ssl_cert_file": certificate,
        "ssl_key_file": key,
        "archive_mode": "always" if cluster.archives_on_replicas else "on",
        # Without archive-push-queue-max, WAL stays here while the repository is unreachable.
        "archive_command": f'{ARCHIVE_PUSH} "%p"',
        # A slot retains no more WAL than this. A replica that needs more reads it from the archive.
        "max_slot_wal_keep_size": f"{cluster.postgresql.max_slot_wal_keep_mib}MB",
        "wal_keep_size": f"{_kept_wal_mib(cluster)}MB",
        # When VACUUM returns the empty end of a table to the file system, it locks the table on the
        # replicas, too, and PostgreSQL cancels longer queries there. 18 added this parameter.
        **({"vacuum_truncate": "off"} if cluster.postgresql.version >= 18 else {}),
        # How often a replica retries to connect to the primary. A new primary acknowledges no
        # commit before a replica streams, so PostgreSQL's default of 5 s would be most of the
        # time that a switchover takes.
        "wal_retrieve_retry_interval": "500ms",
        # After a network partition, an isolated primary stops when it drops its replicas, and a
        # replica looks for the new primary when it drops the old one. PostgreSQL's default is 60 s.
        "wal_sender_timeout": f"{cluster.patroni.ttl}s",
        "wal_receiver_timeout": f"{cluster.patroni.ttl}s",
        # A replica notices a lost primary when its kernel has to repeat such a message.
        "wal_receiver_status_interval": "1s",
        # Otherwise, the query of a client that was killed continues, outside its pool's limit.
        # Before 19, each check makes log_lock_waits repeat its message, with the whole statement.
        "client_connection_check_interval": "30s",
        **(LOGICAL_REPLICATION if cluster.has_failover_slots else {}),
        **(sizing.parameters(hardware, settings) if hardware else {}),
        **settings,
        **_extension_parameters(cluster),
    }


def _kept_wal_mib(cluster: Cluster) -> int:
    """Return how much WAL a replica keeps, so that it can archive the backlog of a lost primary.

    Settings that allow less WAL may be meant for a small disk, so they limit this, too.
    """
    settings = cluster.postgresql
    max_wal_mib = sizing.kilobytes(settings.parameters.get("max_wal_size", "1GB"), 1024) >> 10
    return max(LEAST_KEPT_WAL_MIB, min(KEPT_WAL_MIB, max_wal_mib, settings.max_slot_wal_keep_mib))


def _extension_parameters(cluster: Cluster) -> dict[str, Any]:
    others = str(cluster.postgresql.parameters.get(extensions.PRELOAD, ""))
    parameters = {extensions.PRELOAD: extensions.libraries(cluster.extensions, others)}
    for name, database in cluster.databases.items():
        if "pg_cron" in database.extensions:  # it works in one database only
            parameters["cron.database_name"] = name
            # Otherwise its jobs would need a password to log in.
            parameters["cron.use_background_workers"] = "on"
    return parameters


def names_statements(cluster: Cluster) -> bool:
    """Return whether the settings name pg_stat_statements. Only then a deploy restarts for it."""
    libraries = extensions.split(cluster.postgresql.parameters.get(extensions.PRELOAD, ""))
    return extensions.STATEMENTS in {*cluster.extensions, *libraries}


# --- merging it -------------------------------------------------------------------------------

# A key of the dynamic configuration that Patroni ignores. It records what the last deploy applied,
# to distinguish a key that the settings have dropped from one that was added by hand.
APPLIED = "pgha_applied"
_LIBRARIES = ("postgresql", "parameters", extensions.PRELOAD)

_Flat = dict[tuple[str, ...], Any]
"""A nested document as one value per path."""


@dataclass(frozen=True)
class ConfigPatch:
    """What to change in the dynamic configuration.

    + patch: for `patronictl edit-config --apply`, with None for keys to remove; empty if nothing
      differs
    + lines: the changes as text, one line per key
    """

    patch: dict[str, Any]
    lines: tuple[str, ...]


def merge(live: Mapping[str, Any], desired: Mapping[str, Any]) -> ConfigPatch:
    """Merge the settings into the live configuration, and keep every key that others have set.

    This is a three-way merge: a key is removed only if the last deploy applied it.
    """
    applied, settings = _flatten(live.get(APPLIED) or {}), _flatten(desired)
    current = _flatten({key: value for key, value in live.items() if key != APPLIED})
    by_hand: _Flat = {}
    if _LIBRARIES in current.keys() - applied and settings.get(_LIBRARIES) == extensions.STATEMENTS:
        # The settings name no library, so this key remains the administrator's.
        by_hand[_LIBRARIES] = extensions.with_statements(current[_LIBRARIES])
        del settings[_LIBRARIES]
    changes = _changes(current, settings | by_hand, applied)
    record = _changes(applied, settings, applied)
    lines = tuple(
        f"{'.'.join(path)}: {_text(current.get(path))} -> {_text(value)}"
        for path, value in sorted(changes.items())
    )
    return ConfigPatch(
        _nest(changes | {(APPLIED, *path): value for path, value in record.items()}), lines
    )


def merge_settings(live: Mapping[str, Any], cluster: Cluster) -> ConfigPatch:
    """Merge all settings, but only record the default of strict durability.

    It would stop writes until a replica streams, so a later step enforces it.
    """
    enforced = {STRICT: True} if cluster.is_strict_by_default else {}
    return merge({**live, **enforced}, dynamic_configuration(cluster))


def new_parameters(live: Mapping[str, Any], desired: Mapping[str, Any]) -> dict[str, Any]:
    """Return PostgreSQL's parameters after a merge, or {} if it changes none of them."""
    changes = merge(live, desired).patch.get("postgresql", {}).get("parameters", {})
    if not changes:
        return {}
    merged = {**live.get("postgresql", {}).get("parameters", {}), **changes}
    return {name: value for name, value in merged.items() if value is not None}


def _changes(current: _Flat, settings: _Flat, applied: _Flat) -> _Flat:
    """Return the values to set, and None for the applied values to remove."""
    # Patroni compares values as text. Comparing them otherwise would report a change forever.
    changes = {
        path: value
        for path, value in settings.items()
        if path not in current or str(current[path]) != str(value)
    }
    return changes | {
        path: None
        for path in applied
        if path in current and not any(_contains(path, other) for other in settings)
    }


def _contains(path: tuple[str, ...], other: tuple[str, ...]) -> bool:
    """Return whether one path contains the other, so that setting one replaces the other, too."""
    length = min(len(path), len(other))
    return path[:length] == other[:length]


def _flatten(document: Mapping[str, Any], path: tuple[str, ...] = ()) -> _Flat:
    flat: _Flat = {}
    for key, value in document.items():
        if isinstance(value, Mapping):
            flat |= _flatten(value, (*path, key))
        else:
            flat[(*path, key)] = value
    return flat


def _nest(flat: _Flat) -> dict[str, Any]:
    document: dict[str, Any] = {}
    for path, value in flat.items():
        parent = document
        for key in path[:-1]:
            parent = parent.setdefault(key, {})
        parent[path[-1]] = value
    return document


def _text(value: Any) -> str:
    return "(not set)" if value is None else repr(value)
