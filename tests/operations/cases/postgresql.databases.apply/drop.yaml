cluster:
  postgresql_databases: {main: {owner: app}, app: {state: absent}}
options: {drop: app}
facts:
  ServerObjects: ready
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - |-
    DROP DATABASE "app" WITH (FORCE);
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'template1';
    CREATE DATABASE "main" OWNER "app";
