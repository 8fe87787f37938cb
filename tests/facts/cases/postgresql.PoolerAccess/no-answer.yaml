arg:
  psql: /usr/lib/postgresql/18/bin/psql
  port: 5432
command: cd / && if test -x /usr/lib/postgresql/18/bin/psql ; then echo 'WITH p AS (SELECT * FROM pg_proc WHERE oid = to_regprocedure('"'"'pgbouncer.verifier(text)'"'"')) SELECT json_build_object( '"'"'in_recovery'"'"', pg_is_in_recovery(), '"'"'role'"'"', EXISTS ( SELECT FROM pg_authid r, p JOIN pg_namespace n ON n.oid = pronamespace WHERE rolname = '"'"'pgbouncer'"'"' AND rolinherit AND NOT (rolsuper OR rolcreatedb OR rolcreaterole OR rolbypassrls) AND NOT rolreplication AND rolcanlogin AND rolpassword IS NULL AND rolconnlimit = -1 AND coalesce(rolvaliduntil, '"'"'infinity'"'"') = '"'"'infinity'"'"' AND (r.oid, '"'"'USAGE'"'"') IN (SELECT grantee, privilege_type FROM aclexplode(nspacl)) AND prosecdef AND proowner = '"'"'postgres'"'"'::regrole AND nspowner = proowner), '"'"'source'"'"', (SELECT prosrc FROM p), '"'"'parameters'"'"', (SELECT proconfig FROM p), '"'"'open_to'"'"', (SELECT coalesce(json_agg(coalesce(r.rolname, '"'"'public'"'"') ORDER BY 1), '"'"'[]'"'"') FROM p, aclexplode(coalesce(p.proacl, acldefault('"'"'f'"'"', p.proowner))) a LEFT JOIN pg_roles r ON r.oid = a.grantee WHERE a.grantee <> p.proowner))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi
output: 'null

  '
fact: null
