platform: el8
facts:
  PoolerAccess:
    in_recovery: false
    role: false
    source: null
    parameters: null
    open_to: []
commands:
- command: cd / && PGOPTIONS='-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0' runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -v ON_ERROR_STOP=1 -p 5432
  stdin_has:
  - CREATE ROLE pgbouncer
  - SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
  - REVOKE ALL ON FUNCTION pgbouncer.verifier(text) FROM PUBLIC;
