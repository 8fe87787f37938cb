"""Find the backups that cannot be restored. It runs as postgres on a host that takes backups.

pgBackRest's catalog lists a backup whatever has happened to its files. This program compares the
catalog with listings and manifests. It reads no backup and no WAL: `pgbackrest verify` does that.

    repository.py   calls pgBackRest
    damage.py       what a restore needs
    memory.py       what was intact, and has not changed since
"""
