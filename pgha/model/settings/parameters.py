"""What `postgresql_parameters` cannot contain, because it would break a promise of this project."""

from collections.abc import Mapping
from typing import Any

from pgha.model.errors import ClusterError

# Parameters that a setting of this project changes.
SETTINGS = {
    "cluster_name": "cluster_name",
    "data_directory": "postgresql_data_dir",
    "listen_addresses": "postgresql_access_rules",
    "max_slot_wal_keep_size": "postgresql_max_slot_wal_keep_mib",
    "port": "postgresql_port",
    "ssl_cert_file": "tls_certificate_file",
    "ssl_key_file": "tls_key_file",
    "synchronous_standby_names": "cluster_durability",
}
# Parameters that this project or Patroni sets. Another value would be ignored, or break the
# cluster. For example, a replica with recovery_min_apply_delay could not take over in time.
MANAGED = {
    "archive_cleanup_command", "archive_command", "archive_library", "archive_mode", "config_file",
    "external_pid_file", "hba_file", "hot_standby", "ident_file", "password_encryption",
    "primary_conninfo", "primary_slot_name", "recovery_end_command", "recovery_min_apply_delay",
    "recovery_target", "recovery_target_action", "recovery_target_inclusive", "recovery_target_lsn",
    "recovery_target_name", "recovery_target_time", "recovery_target_timeline",
    "recovery_target_xid", "restore_command", "ssl", "ssl_ca_file", "ssl_min_protocol_version",
    "unix_socket_directories",
}  # fmt: skip

# Parameters that are often changed. Without postgresql_parameters, they would have no effect.
COMMON = {
    "autovacuum_max_workers", "checkpoint_timeout", "effective_cache_size",
    "effective_io_concurrency", "idle_in_transaction_session_timeout", "log_connections",
    "log_min_duration_statement", "log_statement", "maintenance_work_mem", "max_connections",
    "max_parallel_workers", "max_parallel_workers_per_gather", "max_wal_senders", "max_wal_size",
    "max_worker_processes", "min_wal_size", "random_page_cost", "shared_buffers",
    "shared_preload_libraries", "statement_timeout", "synchronous_commit", "wal_level", "work_mem",
}  # fmt: skip

# Only the logging collector writes files.
LOG_FILES = {
    "log_directory", "log_file_mode", "log_filename", "log_rotation_age", "log_rotation_size",
    "log_truncate_on_rotation",
}  # fmt: skip

ON, OFF = ("on", "true", "yes", "1"), ("off", "false", "no", "0")
# With any other value, commits can be lost, or damage goes unnoticed and reaches all replicas.
SAFE_VALUES: Mapping[str, tuple[str, ...]] = {
    "data_sync_retry": OFF,
    "fsync": ON,
    "full_page_writes": ON,
    "ignore_checksum_failure": OFF,
    "ignore_invalid_pages": OFF,
    # With remote_write, a replica confirms commits that are not on its disk yet.
    "synchronous_commit": (*ON, "remote_apply"),
    "wal_level": ("replica", "logical"),
    "zero_damaged_pages": OFF,
}

CASELESS = {*SAFE_VALUES, "huge_pages"}


def normalized(parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return parameters in lower case, as this project compares them; the last of two equal names.

    PostgreSQL ignores the case of names, and of these values.
    """
    names = {str(name).lower(): value for name, value in parameters.items()}
    return {
        name: value.lower() if name in CASELESS and isinstance(value, str) else value
        for name, value in names.items()
    }


def is_safe(name: str, value: object, durability: str) -> bool:
    """Return whether a parameter's value keeps what `cluster_durability` promises."""
    if name == "synchronous_commit" and durability == "async":
        return True
    return name not in SAFE_VALUES or str(value).lower() in SAFE_VALUES[name]


def for_log_files(parameters: Mapping[str, Any]) -> list[str]:
    """Return the parameters that have an effect only with logging_collector."""
    destination = str(parameters.get("log_destination", "")).lower()
    formats = [f"log_destination = {each}" for each in ("csvlog", "jsonlog") if each in destination]
    return [*sorted(LOG_FILES & parameters.keys()), *formats]


def needed_senders(members: int) -> int:
    """Return how many WAL senders and replication slots a cluster needs.

    One for each member, and as many again for base backups and new replicas.
    """
    return 2 * members + 2


def refuse_unsafe(parameters: Mapping[str, Any], durability: str, members: int) -> None:
    """Raise ClusterError for a parameter that `postgresql_parameters` cannot contain."""
    _require_alter_system(parameters)
    for key, value in parameters.items():
        name = key.lower()
        problem = f"postgresql_parameters cannot contain {name}"
        if name in SETTINGS:
            raise ClusterError(problem, f"Remove it, and set {SETTINGS[name]} instead.")
        if name in MANAGED:
            raise ClusterError(problem, "Remove it: this project or Patroni sets it.")
        if not is_safe(name, value, durability):
            hint = "Remove it: the cluster could lose data, or copy damaged data to all replicas."
            if name == "synchronous_commit":
                hint = (
                    "Remove it. If a failover may lose the latest commits, set"
                    ' cluster_durability = "async" instead.'
                )
            raise ClusterError(f"{problem} = {value}", hint)
        if name in ("max_wal_senders", "max_replication_slots"):
            needed = needed_senders(members)
            if str(value).isdecimal() and int(value) < needed:
                raise ClusterError(
                    f"{problem} = {value}: {members} members need at least {needed}",
                    "Remove it. The default is enough.",
                )


def _require_alter_system(parameters: Mapping[str, Any]) -> None:
    """Logical replication needs it: a service names the slots that subscribers wait for."""
    values = {name.lower(): str(value).lower() for name, value in parameters.items()}
    allowed = values.get("allow_alter_system", "on")
    if allowed not in ON and values.get("wal_level") == "logical":
        raise ClusterError(
            f"allow_alter_system is {allowed}, but logical replication needs it on",
            "Remove it from postgresql_parameters. After a failover, subscribers would wait for the"
            " wrong replicas.",
        )
