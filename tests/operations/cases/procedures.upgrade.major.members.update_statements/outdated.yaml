facts:
  OutdatedExtensions: [pg_stat_statements 1.11 in postgres (to 1.12)]
commands:
- command: cd / && PGOPTIONS='-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0' runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -v ON_ERROR_STOP=1 -p 5432
  stdin_has: [SET lock_timeout = '5s', ALTER EXTENSION pg_stat_statements UPDATE]
