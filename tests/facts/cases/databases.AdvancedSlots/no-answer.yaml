arg:
  psql: /usr/bin/psql
  port: 5432
  positions:
    cdc: ''
command: 'cd / && if test -x /usr/bin/psql ; then echo ''SELECT json_object_agg(advanced.slot_name, advanced.end_lsn) FROM pg_log_standby_snapshot(), json_each_text(:''"''"''positions''"''"'') known, pg_replication_slots slot, pg_replication_slot_advance(slot.slot_name, pg_current_wal_lsn()) advanced WHERE slot.slot_name = known.key AND NOT slot.active AND known.value IN (''"''"''''"''"'', slot.confirmed_flush_lsn::text)'' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/bin/psql -XAtq -p 5432 -v ''positions={"cdc": ""}'' 2>/dev/null || echo null; else echo null; fi'
output: 'null

  '
fact: null
