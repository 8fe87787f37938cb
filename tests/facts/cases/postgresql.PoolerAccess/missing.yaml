arg:
  psql: /usr/lib/postgresql/18/bin/psql
  port: 5432
command: cd / && if test -x /usr/lib/postgresql/18/bin/psql ; then echo 'SELECT json_build_object( '"'"'in_recovery'"'"', pg_is_in_recovery(), '"'"'role'"'"', EXISTS (SELECT FROM pg_roles WHERE rolname = '"'"'pgbouncer'"'"' AND rolcanlogin), '"'"'source'"'"', (SELECT prosrc FROM pg_proc WHERE oid = to_regprocedure('"'"'pgbouncer.verifier(text)'"'"')), '"'"'parameters'"'"', (SELECT proconfig FROM pg_proc WHERE oid = to_regprocedure('"'"'pgbouncer.verifier(text)'"'"')), '"'"'open_to'"'"', (SELECT coalesce(json_agg(coalesce(r.rolname, '"'"'public'"'"') ORDER BY 1), '"'"'[]'"'"') FROM pg_proc p, aclexplode(coalesce(p.proacl, acldefault('"'"'f'"'"', p.proowner))) a LEFT JOIN pg_roles r ON r.oid = a.grantee WHERE p.oid = to_regprocedure('"'"'pgbouncer.verifier(text)'"'"') AND a.grantee <> p.proowner))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi
output: '{"in_recovery": false, "role": false, "source": null, "parameters": null, "open_to": []}

  '
fact:
  in_recovery: false
  role: false
  source: null
  parameters: null
  open_to: []
