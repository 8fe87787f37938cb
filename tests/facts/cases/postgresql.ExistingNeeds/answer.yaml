arg:
  psql: /usr/lib/postgresql/18/bin/psql
  port: 5432
command: cd / && if test -x /usr/lib/postgresql/18/bin/psql ; then echo 'SELECT json_build_object( '"'"'slots'"'"', (SELECT count(*) FROM pg_replication_slots), '"'"'logical'"'"', (SELECT coalesce(json_agg(slot_name ORDER BY slot_name), '"'"'[]'"'"') FROM pg_replication_slots WHERE slot_type = '"'"'logical'"'"'), '"'"'libraries'"'"', (SELECT setting FROM pg_settings WHERE name = '"'"'shared_preload_libraries'"'"' AND sourcefile !~ '"'"'/postgresql([.]auto)?[.]conf$'"'"'), '"'"'prepared'"'"', (SELECT count(*) FROM pg_prepared_xacts))' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi
output: '{"slots": 3, "logical": ["cdc"], "prepared": 0}

  '
fact:
  slots: 3
  logical:
  - cdc
  prepared: 0
