"""Restores backups where no client can reach them. It has two programs, which run as postgres.

pgha-restore        `cluster`: the data that replaces that of the cluster
pgha-restore-test   `actions`: a temporary copy, to test, dump or query it

PostgreSQL runs `fetch` for both. templates/restore/launch.j2 starts these three modules.
"""
