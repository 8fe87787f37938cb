facts:
  PoolerAccess:
    in_recovery: false
    role: true
    source: SELECT rolname, rolpassword FROM pg_authid
    parameters: ['search_path=pg_catalog, pg_temp']
    open_to:
    - pgbouncer
commands:
- command: cd / && PGOPTIONS='-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0' runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -v ON_ERROR_STOP=1 -p 5432
  stdin_has:
  - CREATE ROLE pgbouncer
  - SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
  - REVOKE ALL ON FUNCTION pgbouncer.verifier(text) FROM PUBLIC;
