arg:
  psql: /usr/bin/psql
  port: 5432
command: cd / && if test -x /usr/bin/psql ; then echo 'SELECT json_build_object( '"'"'in_recovery'"'"', pg_is_in_recovery(), '"'"'exists'"'"', EXISTS (SELECT FROM pg_roles WHERE rolname = '"'"'monitoring'"'"' AND rolcanlogin AND pg_has_role(oid, '"'"'pg_monitor'"'"', '"'"'member'"'"') AND has_database_privilege(oid, '"'"'postgres'"'"', '"'"'CONNECT'"'"')))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi
output: 'null

  '
fact: null
