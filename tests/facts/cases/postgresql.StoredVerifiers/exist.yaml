arg:
  psql: /usr/pgsql-18/bin/psql
  port: 5432
  roles:
  - postgres
  - replicator
command: cd / && if test -x /usr/pgsql-18/bin/psql ; then echo 'SELECT json_build_object( '"'"'in_recovery'"'"', pg_is_in_recovery(), '"'"'roles'"'"', (SELECT coalesce(json_object_agg(rolname, json_build_array( split_part(rolpassword, '"'"'$'"'"', 2), encode(sha256(rolpassword::bytea), '"'"'hex'"'"'))), '"'"'{}'"'"') FROM pg_authid WHERE rolname = ANY (string_to_array(:'"'"'roles'"'"', '"'"','"'"'))))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -v roles=postgres,replicator 2>/dev/null || echo null; else echo null; fi
output: '{"in_recovery" : false, "roles" : { "postgres" : ["4096:c2FsdA==", "0a"], "replicator" : [null, null] }}

  '
fact:
  in_recovery: false
  roles:
    postgres:
    - 4096:c2FsdA==
    - 0a
    replicator:
    - null
    - null
