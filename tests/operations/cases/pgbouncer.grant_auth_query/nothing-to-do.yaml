facts:
  PoolerAccess:
    in_recovery: false
    role: true
    source: SELECT coalesce(max(rolname::text), '(unknown)'), coalesce(max(rolpassword) FILTER (WHERE rolcanlogin AND NOT rolsuper AND NOT rolreplication AND NOT rolname = 'rewind_user' AND coalesce(rolvaliduntil, 'infinity') > now()), 'SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=') FROM pg_catalog.pg_authid WHERE rolname = role
    parameters: ['search_path=pg_catalog, pg_temp']
    open_to:
    - pgbouncer
noop: already granted
