arg:
  psql: /usr/lib/postgresql/18/bin/psql
  port: 5432
command: cd / && if test -x /usr/lib/postgresql/18/bin/psql ; then echo 'SELECT coalesce(json_agg(path ORDER BY path), '"'"'[]'"'"') FROM pg_tablespace, pg_tablespace_location(oid) path WHERE path LIKE '"'"'/%'"'"'' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi
output: '["/srv/far"]

  '
fact:
- /srv/far
