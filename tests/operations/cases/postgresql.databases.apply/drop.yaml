cluster:
  postgresql_databases: {main: {owner: app}, app: {state: absent}}
options: {drop: app}
facts:
  ServerObjects: ready
commands:
- command: cd / && PGOPTIONS='-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0' runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -v ON_ERROR_STOP=1 -p 5432
  stdin_has:
  - |-
    DROP DATABASE "app" WITH (FORCE);
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'template1';
    CREATE DATABASE "main" OWNER "app";
