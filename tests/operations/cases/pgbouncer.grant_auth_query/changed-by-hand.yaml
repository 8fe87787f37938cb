facts:
  PoolerAccess:
    in_recovery: false
    role: true
    source: SELECT rolname, rolpassword FROM pg_authid
    parameters: ['search_path=pg_catalog, pg_temp']
    open_to:
    - pgbouncer
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - CREATE ROLE pgbouncer
  - SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
  - REVOKE ALL ON FUNCTION pgbouncer.verifier(text) FROM PUBLIC;
