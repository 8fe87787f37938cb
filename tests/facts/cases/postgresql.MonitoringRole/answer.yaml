arg:
  psql: /usr/bin/psql
  port: 5432
command: cd / && if test -x /usr/bin/psql ; then echo 'SELECT json_build_object( '"'"'in_recovery'"'"', pg_is_in_recovery(), '"'"'exists'"'"', EXISTS (SELECT FROM pg_authid WHERE rolname = '"'"'monitoring'"'"' AND rolinherit AND NOT (rolsuper OR rolcreatedb OR rolcreaterole OR rolbypassrls) AND NOT rolreplication AND rolcanlogin AND rolpassword IS NULL AND rolconnlimit = -1 AND coalesce(rolvaliduntil, '"'"'infinity'"'"') = '"'"'infinity'"'"' AND pg_has_role(oid, '"'"'pg_monitor'"'"', '"'"'USAGE'"'"') AND (oid, '"'"'pg_monitor'"'"'::regrole) IN ( SELECT member, roleid FROM pg_auth_members) AND oid IN (SELECT grantee FROM pg_database, aclexplode(datacl) WHERE datname = '"'"'postgres'"'"' AND privilege_type = '"'"'CONNECT'"'"')))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi
output: '{"in_recovery": false, "exists": true}

  '
fact:
  in_recovery: false
  exists: true
