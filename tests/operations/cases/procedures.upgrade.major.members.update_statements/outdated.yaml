facts:
  CodeInExtension: []
  OutdatedExtensions: [pg_stat_statements 1.11 in postgres (to 1.12)]
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has: [SET lock_timeout = '5s', ALTER EXTENSION pg_stat_statements UPDATE]
