executing: false
cluster:
  postgresql_databases: {app: {extensions: [hypopg]}}
facts:
  CodeInExtension: []
  ServerObjects: ready
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - CREATE EXTENSION "hypopg" CASCADE;
