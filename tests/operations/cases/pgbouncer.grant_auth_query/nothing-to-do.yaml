facts:
  PoolerAccess:
    in_recovery: false
    role: true
    source: SELECT rolname::text, rolpassword FROM pg_authid WHERE rolname = role AND rolcanlogin AND NOT rolsuper AND NOT rolreplication AND NOT rolname = 'rewind_user' AND coalesce(rolvaliduntil, 'infinity') > now()
    open_to:
    - pgbouncer
noop: already granted
