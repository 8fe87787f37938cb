arguments: {candidate: null}
facts:
  PatroniConfig: {}
  PatroniStatus: {node1: leader, node2: streaming synchronous lag=9, node3: streaming}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1 || test $? = 2
  stdin: |-
    SET log_statement = 'none';
    SET log_min_duration_statement = -1;
    SET log_min_duration_sample = -1;
    SET log_transaction_sample_rate = 0;
    SET log_duration = off;
    SET log_min_error_statement = 'panic';
    SET pg_stat_statements.track = 'none';
    DO $$BEGIN IF current_setting('cluster_name') <> 'pgha' THEN RAISE 'the PostgreSQL on this host does not belong to cluster pgha'; END IF; END$$;
    SET statement_timeout = '120s';
    DO $$BEGIN CHECKPOINT; EXCEPTION WHEN query_canceled THEN RAISE 'could not complete a checkpoint within 120 s' USING HINT = 'Try again. If it hangs, run `day2/switchover.py --data force=yes`.'; END$$;
