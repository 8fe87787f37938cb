facts:
  StoredVerifiers: {in_recovery: false, roles: {postgres: [null, null], rewind_user: [null, null]}}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - |-
    SET synchronous_commit = local;
    CREATE ROLE replicator LOGIN REPLICATION;
  - ALTER ROLE "replicator" PASSWORD '
