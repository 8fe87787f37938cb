arg:
  psql: /usr/lib/postgresql/18/bin/psql
  port: 5432
  names:
  - fsync
  - synchronous_commit
command: cd / && if test -x /usr/lib/postgresql/18/bin/psql ; then echo 'SELECT json_build_object( '"'"'server'"'"', (SELECT json_object_agg(name, reset_val) FROM pg_settings WHERE name = ANY (string_to_array(:'"'"'names'"'"', '"'"','"'"'))), '"'"'overrides'"'"', (SELECT coalesce(json_agg(json_build_array( coalesce(rolname, '"'"''"'"'), coalesce(datname, '"'"''"'"'), setting)), '"'"'[]'"'"') FROM pg_db_role_setting s CROSS JOIN unnest(s.setconfig) setting LEFT JOIN pg_roles r ON r.oid = s.setrole LEFT JOIN pg_database d ON d.oid = s.setdatabase WHERE split_part(setting, '"'"'='"'"', 1) = ANY (string_to_array(:'"'"'names'"'"', '"'"','"'"'))))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v names=fsync,synchronous_commit 2>/dev/null || echo null; else echo null; fi
output: '{"server": {"fsync": "on"}, "overrides": [["app", "", "synchronous_commit=off"]]}

  '
fact:
  server:
    fsync: 'on'
  overrides:
  - - app
    - ''
    - synchronous_commit=off
