arg:
  psql: /usr/pgsql-18/bin/psql
  port: 5432
  roles:
  - postgres
  - replicator
command: cd / && if test -x /usr/pgsql-18/bin/psql ; then echo 'WITH own AS (SELECT * FROM pg_roles WHERE rolname = ANY (string_to_array(:'"'"'roles'"'"', '"'"','"'"'))), shared AS (SELECT * FROM pg_database WHERE datname = '"'"'postgres'"'"'), setting (role, entry) AS ( SELECT 0, name || '"'"'='"'"' || setting FROM pg_file_settings UNION SELECT setrole, unnest(setconfig) FROM pg_db_role_setting, shared WHERE setdatabase IN (0, shared.oid)) SELECT coalesce(json_agg(statement ORDER BY statement), '"'"'[]'"'"') FROM ( SELECT format('"'"'ALTER ROLE %I SET %I = 0;'"'"', rolname, name) FROM own, setting, split_part(entry, '"'"'='"'"', 1) name WHERE role = 0 AND entry !~ '"'"'=0'"'"' AND name IN ('"'"'idle_in_transaction_session_timeout'"'"', '"'"'idle_session_timeout'"'"', '"'"'lock_timeout'"'"', '"'"'statement_timeout'"'"', '"'"'transaction_timeout'"'"') AND NOT EXISTS (SELECT FROM setting WHERE role = own.oid AND starts_with(entry, name || '"'"'='"'"')) UNION SELECT format('"'"'GRANT CONNECT ON DATABASE postgres TO %I;'"'"', rolname) FROM own WHERE NOT rolsuper AND NOT EXISTS ( SELECT FROM shared, aclexplode(datacl) WHERE grantee = own.oid AND privilege_type = '"'"'CONNECT'"'"') UNION SELECT format('"'"'ALTER ROLE %I LOGIN CONNECTION LIMIT -1 VALID UNTIL %L;'"'"', rolname, '"'"'infinity'"'"') FROM own WHERE NOT rolcanlogin OR rolconnlimit <> -1 OR rolvaliduntil < '"'"'infinity'"'"' UNION SELECT '"'"'ALTER ROLE replicator REPLICATION;'"'"' FROM own WHERE rolname = '"'"'replicator'"'"' AND NOT rolreplication UNION SELECT format('"'"'GRANT EXECUTE ON FUNCTION %s TO rewind_user;'"'"', name) FROM own, unnest(ARRAY['"'"'pg_ls_dir(text, boolean, boolean)'"'"', '"'"'pg_stat_file(text, boolean)'"'"', '"'"'pg_read_binary_file(text)'"'"', '"'"'pg_read_binary_file(text, bigint, bigint, boolean)'"'"']) name WHERE rolname = '"'"'rewind_user'"'"' AND NOT has_function_privilege(own.oid, name, '"'"'EXECUTE'"'"') ) AS statements (statement) WHERE NOT pg_is_in_recovery()' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -v roles=postgres,replicator 2>/dev/null || echo null; else echo null; fi
output: '["ALTER ROLE postgres SET lock_timeout = 0;"]

  '
fact:
- ALTER ROLE postgres SET lock_timeout = 0;
