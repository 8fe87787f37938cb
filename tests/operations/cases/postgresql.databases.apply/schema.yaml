cluster:
  postgresql_databases: {app: {schemas: {sales: {}}}}
facts:
  ServerObjects: ready
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - |
    \connect -reuse-previous=on app
    SET log_statement = 'none';
  - CREATE SCHEMA "sales" AUTHORIZATION "app";
logs:
- 'app: CREATE SCHEMA "sales" AUTHORIZATION "app";'
