facts:
  PoolerAccess:
    in_recovery: false
    role: true
    source: SELECT coalesce(max(rolname::text), '(unknown)'), coalesce(max(rolpassword) FILTER (WHERE rolcanlogin AND NOT rolsuper AND NOT rolreplication AND NOT rolname = 'rewind_user' AND coalesce(rolvaliduntil, 'infinity') > now()), 'SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=') FROM pg_catalog.pg_authid WHERE rolname = role
    parameters: ['search_path=pg_catalog, pg_temp']
    open_to:
    - public
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - CREATE ROLE pgbouncer
  - SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
  - REVOKE ALL ON FUNCTION pgbouncer.verifier(text) FROM PUBLIC;
