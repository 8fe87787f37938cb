arg:
  psql: /usr/bin/psql
  port: 5432
command: "cd / && if test -x /usr/bin/psql ; then echo 'SELECT json_build_object('\"'\"'in_recovery'\"'\"', pg_is_in_recovery(), '\"'\"'slots'\"'\"', ( SELECT coalesce(json_object_agg(slot_name, json_build_object( '\"'\"'survives'\"'\"', since_17 @> '\"'\"'{\"failover\": true}'\"'\"', '\"'\"'is_copy'\"'\"', since_17 @> '\"'\"'{\"synced\": true}'\"'\"' AND NOT temporary, '\"'\"'is_lost'\"'\"', wal_status = '\"'\"'lost'\"'\"' OR since_17 ->> '\"'\"'invalidation_reason'\"'\"' IS NOT NULL, '\"'\"'is_active'\"'\"', active, '\"'\"'retained_mib'\"'\"', coalesce(pg_wal_lsn_diff(written, restart_lsn)::bigint >> 20, 0))), '\"'\"'{}'\"'\"') FROM pg_replication_slots slot, to_jsonb(slot) since_17 WHERE slot_type = '\"'\"'logical'\"'\"')) FROM (SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END) AS position (written)' | env PGOPTIONS=SAFE runuser -u postgres -- /usr/bin/psql -XAtq -p 5432 2>/dev/null || echo null; else echo null; fi"
output: 'null

  '
fact: null
