"""The parameters of a PostgreSQL that runs beside the cluster, and must have no effect on it.

Restores and copies use them, and so does a major upgrade (templates/upgrade/pgha-pg-upgrade.j2).
"""

from pathlib import Path

# It accepts no clients, archives nothing, and waits for no replica. Live PostgreSQL may need the
# huge pages.
PRIVATE = {
    "listen_addresses": "", "archive_command": "", "synchronous_standby_names": "",
    "huge_pages": "off",
}  # fmt: skip
# Jobs of pg_cron would run here, too. A subscription's worker would take changes from the publisher
# that the cluster still needs.
NO_WORKERS = {
    "max_worker_processes": "0", "max_logical_replication_workers": "0", "autovacuum": "off",
}  # fmt: skip


def recovering(sockets: Path, hba: Path, restore_command: str) -> dict[str, str]:
    """Return the parameters of a server that recovers a backup. Only postgres can connect."""
    return {
        **PRIVATE,
        **NO_WORKERS,
        "unix_socket_directories": str(sockets),
        "unix_socket_permissions": "0700",
        "hba_file": str(hba),
        "archive_mode": "off",
        "restore_command": restore_command,
        # A hot standby would need max_worker_processes and the like as large as on the primary.
        "hot_standby": "off",
    }


def as_options(parameters: dict[str, str]) -> list[str]:
    return [word for name, value in parameters.items() for word in ("-c", f"{name}={value}")]
