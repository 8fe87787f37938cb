facts:
  PoolerAccess:
    in_recovery: false
    role: false
    source: null
    parameters: null
    open_to: []
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - CREATE ROLE pgbouncer
  - SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
  - REVOKE ALL ON FUNCTION pgbouncer.verifier(text) FROM PUBLIC;
