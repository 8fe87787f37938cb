arg:
  psql: /usr/pgsql-18/bin/psql
  port: 5432
  roles:
  - postgres
  - replicator
command: cd / && if test -x /usr/pgsql-18/bin/psql ; then echo 'WITH own AS (SELECT * FROM pg_roles WHERE rolname = ANY (string_to_array(:'"'"'roles'"'"', '"'"','"'"'))), shared AS (SELECT * FROM pg_database WHERE datname = '"'"'postgres'"'"'), setting (role, entry) AS ( SELECT 0, name || '"'"'='"'"' || setting FROM pg_file_settings UNION SELECT setrole, unnest(setconfig) FROM pg_db_role_setting, shared WHERE setdatabase IN (0, shared.oid)) SELECT coalesce(json_agg(statement ORDER BY statement), '"'"'[]'"'"') FROM ( SELECT format('"'"'ALTER ROLE %I SET %I = 0;'"'"', rolname, name) FROM own, setting, split_part(entry, '"'"'='"'"', 1) name WHERE role = 0 AND entry !~ '"'"'=0'"'"' AND name IN ('"'"'idle_in_transaction_session_timeout'"'"', '"'"'idle_session_timeout'"'"', '"'"'lock_timeout'"'"', '"'"'statement_timeout'"'"', '"'"'transaction_timeout'"'"') AND NOT EXISTS (SELECT FROM setting WHERE role = own.oid AND starts_with(entry, name || '"'"'='"'"')) UNION SELECT format('"'"'GRANT CONNECT ON DATABASE postgres TO %I;'"'"', rolname) FROM own WHERE NOT rolsuper AND NOT EXISTS ( SELECT FROM shared, aclexplode(datacl) WHERE grantee = own.oid AND privilege_type = '"'"'CONNECT'"'"') ) AS statements (statement) WHERE NOT pg_is_in_recovery()' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -v roles=postgres,replicator 2>/dev/null || echo null; else echo null; fi
output: '["ALTER ROLE postgres SET lock_timeout = 0;"]

  '
fact:
- ALTER ROLE postgres SET lock_timeout = 0;
