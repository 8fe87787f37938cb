-- Makes the copy log what a migration does. pgha/procedures/migration/log.py reads that log.
SELECT datname AS database, pg_get_userbyid(datdba) AS owner FROM pg_database WHERE datname = current_database() \gset
ALTER ROLE :"owner" LOGIN CONNECTION LIMIT -1;
ALTER DATABASE :"database" CONNECTION LIMIT -1;
SELECT format('ALTER ROLE %I IN DATABASE %I SET %s', :'owner', :'database', unnest(ARRAY[
    'log_statement = "all"', 'log_duration = on', 'log_min_duration_statement = -1', 'log_temp_files = 0',
    'log_min_messages = warning', 'log_min_error_statement = error', 'lc_messages = "C"'])) \gexec
SELECT pg_stat_reset();

-- The size takes long with many tables, so it is read only after some WAL.
CREATE FUNCTION pg_catalog.pgha_sample(rewritten oid DEFAULT NULL) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    wal numeric := pg_current_wal_insert_lsn() - '0/0';
    size bigint;
BEGIN
    IF wal > coalesce(nullif(current_setting('pgha.wal', true), ''), '0')::numeric + 4e6 THEN
        size := pg_database_size(current_database());
        PERFORM set_config('pgha.wal', wal::text, false);
    END IF;
    RAISE LOG 'pgha: %', json_build_object('wal', wal, 'size', size,
        'locks', ARRAY(SELECT json_build_array(pid, virtualtransaction, relation::bigint, mode) FROM pg_locks
            WHERE locktype = 'relation' AND granted AND relation >= 16384 AND mode <> 'AccessShareLock'),
        'rewrites', ARRAY(SELECT json_build_array(pid, relid::bigint) FROM pg_stat_progress_cluster
            UNION ALL SELECT json_build_array(pg_backend_pid(), rewritten::bigint)));
END $$;

-- These see each lock of DDL, however short it is.
CREATE FUNCTION pg_catalog.pgha_event() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM pgha_sample(CASE tg_event WHEN 'table_rewrite' THEN pg_event_trigger_table_rewrite_oid() END);
END $$;
CREATE EVENT TRIGGER pgha_end ON ddl_command_end EXECUTE FUNCTION pgha_event();
CREATE EVENT TRIGGER pgha_rewrite ON table_rewrite EXECUTE FUNCTION pgha_event();
-- pg_dump leaves out the members of an extension. Rails writes structure.sql with it after a migration.
ALTER EXTENSION plpgsql ADD EVENT TRIGGER pgha_end;
ALTER EXTENSION plpgsql ADD EVENT TRIGGER pgha_rewrite;

-- This sees how long each lock lasts, and the statements that fire no trigger, such as VACUUM FULL.
-- It commits in each round, since CREATE INDEX CONCURRENTLY waits for older transactions.
CREATE PROCEDURE pg_catalog.pgha_observe() LANGUAGE plpgsql AS $$
BEGIN
    WHILE (pg_stat_file('pgha-end', true)).size IS NULL LOOP
        PERFORM pgha_sample(), pg_sleep(0.05);
        COMMIT;
    END LOOP;
END $$;
SELECT pgha_sample()
