"""Restore tables or a database to a point in time, beside the live data. The cluster keeps running.

    pyinfra inventory.py day2/restore_table.py -y \\
        --data target="2026-03-01 14:29:00+01:00" --data tables=public.orders,public.items
    ... --data load=yes                     # also load them into a new schema of the live database
    ... --data database=shop                # a whole database, or with tables=, tables of it

The repository host, or a replica, restores a temporary copy in the directory of the restore tests,
recovers it to the target, dumps the tables and deletes the copy. The targets are those of
day2/restore.py. Loaded tables have columns and rows, but no indexes, keys or triggers: copy what is
missing (INSERT … SELECT), then drop the schema.
"""

from pgha.operations import preflight
from pgha.operations.pgbackrest import place
from pgha.operations.preflight import secrets_id
from pgha.operations.procedures.restore import recover, source, tables
from pgha.operations.secrets import require_secrets

node = preflight.enter()

if place.is_here(node):
    request = tables.request_of_run(node.cluster)
    secrets = require_secrets("loading needs the application's password") if request.load else None
    if secrets:
        secrets_id.refuse(node)
    repository = source.selected_repository(node.cluster)
    recover.flush_wal(node, repository.number, is_same_database=not repository.as_of)
    tables.dump(node=node, request=request)
    if secrets:
        tables.load(node=node, secrets=secrets, request=request)
    tables.print_result(request=request)
