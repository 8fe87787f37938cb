-- Makes a database of the copy log what a migration does. pgha/model/diagnosis/migration/log.py reads that log.
-- The variable `role` is the role of the migration.
ALTER ROLE :"role" LOGIN CONNECTION LIMIT -1;
ALTER DATABASE :"DBNAME" CONNECTION LIMIT -1;
SELECT format('ALTER %sDATABASE %I SET %s', scope, current_database(), setting)
FROM unnest(ARRAY['', format('ROLE %I IN ', :'role')]) scope, unnest(ARRAY[
    'log_statement = "all"', 'log_duration = on', 'log_min_duration_statement = -1', 'log_temp_files = 0',
    'log_min_messages = warning', 'log_min_error_statement = error', 'lc_messages = "C"']) setting \gexec

CREATE FUNCTION pg_catalog.pgha_name(relation oid) RETURNS text STABLE
RETURN regexp_replace(relation::regclass::text, '^public[.]', '');

-- The relations whose queries need this one. Each part has an index, and one plan serves all calls.
CREATE FUNCTION pg_catalog.pgha_users(used oid) RETURNS SETOF oid LANGUAGE plpgsql STABLE ROWS 2
SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN RETURN QUERY
    SELECT indrelid FROM pg_index WHERE indexrelid = used
    UNION SELECT refobjid FROM pg_depend -- a parent, or the owner of a sequence
    WHERE objid = used AND classid = 'pg_class'::regclass AND refclassid = classid
    UNION SELECT coalesce(adrelid, ev_class, polrelid) FROM pg_depend -- a default, a view or a policy
    LEFT JOIN pg_attrdef d ON (d.tableoid, d.oid) = (classid, objid)
    LEFT JOIN pg_rewrite r ON (r.tableoid, r.oid) = (classid, objid)
    LEFT JOIN pg_policy p ON (p.tableoid, p.oid) = (classid, objid)
    WHERE refobjid = used AND refclassid = 'pg_class'::regclass
    UNION SELECT objid FROM pg_depend -- a column of its type
    WHERE refclassid = 'pg_type'::regclass AND classid = 'pg_class'::regclass AND refobjid = ANY (ARRAY(
        SELECT unnest(ARRAY[t.oid, typarray]) FROM pg_class c JOIN pg_type t ON t.oid = reltype WHERE c.oid = used))
    UNION SELECT tgconstrrelid FROM pg_trigger WHERE tgrelid = used AND tgconstrrelid <> 0 -- a foreign key
    UNION SELECT tgrelid FROM pg_trigger WHERE oid = ANY (ARRAY( -- a trigger that has its name
        SELECT objid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND classid = 'pg_trigger'::regclass AND refobjid = ANY (ARRAY(
            SELECT oid FROM pg_proc WHERE oid >= 16384 AND prorettype = 'trigger'::regtype
            AND strpos(lower(prosrc), (SELECT lower(relname) FROM pg_class WHERE oid = used)) > 0))));
END $$;

-- A lock of an index, a sequence or a type counts for the tables that need it.
CREATE TEMPORARY VIEW pgha_catalog AS
SELECT c.oid, relname AS own_name, pgha_name(c.oid) AS name, relkind AS kind, relfilenode AS file,
    relpersistence = 'u' AND relkind = 'r' AS is_unlogged,
    coalesce(CASE WHEN indrelid IS NOT NULL THEN ARRAY[pgha_name(indrelid)] WHEN relkind IN ('S', 'c') THEN
        (SELECT array_agg(pgha_name(u)) FROM pgha_users(c.oid) u WHERE u IS NOT NULL) END, ARRAY[pgha_name(c.oid)]) AS tables
FROM pg_class c LEFT JOIN pg_index ON indexrelid = c.oid
WHERE relpersistence <> 't' AND relnamespace <> 'pg_toast'::regnamespace;
-- The relations that applications may use.
CREATE TEMPORARY TABLE pgha_known AS SELECT *, false AS is_new, NULL::text AS rows FROM pgha_catalog;
ALTER TABLE pgha_known ADD PRIMARY KEY (oid);
CREATE INDEX ON pgha_known (name);
ANALYZE pgha_known;

CREATE FUNCTION pg_catalog.pgha_locks() RETURNS SETOF pg_locks LANGUAGE sql AS $$
    SELECT * FROM pg_locks WHERE locktype = 'relation' AND granted AND mode <> 'AccessShareLock'
    AND database IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
    AND (relation >= 16384 OR mode = 'AccessExclusiveLock')
$$;

-- The size takes long with many tables, so it is read only after some WAL.
CREATE FUNCTION pg_catalog.pgha_sample(rewritten oid DEFAULT NULL, new bigint[] DEFAULT '{}') RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    wal numeric := pg_current_wal_insert_lsn() - '0/0';
    size bigint;
BEGIN
    IF wal > coalesce(nullif(current_setting('pgha.wal', true), ''), '0')::numeric + 4e6 THEN
        size := pg_database_size(current_database());
        PERFORM set_config('pgha.wal', wal::text, false);
    END IF;
    RAISE LOG 'pgha: %', json_build_object('wal', wal, 'size', size, 'new', new,
        'locks', ARRAY(SELECT json_build_array(pid, virtualtransaction, relation::bigint, mode) FROM pgha_locks()),
        'rewrites', ARRAY(SELECT json_build_array(pid, relid::bigint) FROM pg_stat_progress_cluster
            UNION ALL SELECT json_build_array(pg_backend_pid(), rewritten::bigint)));
END $$;

-- A new relation counts once it is committed, if it has the name of an old one, or an old one needs it.
CREATE FUNCTION pg_temp.pgha_adopt(locked oid[]) RETURNS SETOF bigint LANGUAGE plpgsql AS $$
BEGIN RETURN QUERY
    WITH RECURSIVE needs (used, needing, is_known) AS (
        SELECT NULL::oid, oid, false FROM pg_class c
        WHERE oid = ANY (locked) AND relpersistence <> 't' AND NOT EXISTS (SELECT FROM pgha_known k WHERE k.oid = c.oid)
        UNION SELECT needing, u, EXISTS (SELECT FROM pgha_known WHERE oid = u) FROM needs, pgha_users(needing) u WHERE NOT is_known
    ), adopted (relation) AS (
        SELECT needing FROM needs WHERE is_known OR EXISTS (SELECT FROM pgha_known WHERE name = pgha_name(needing))
        UNION SELECT used FROM needs JOIN adopted ON needing = relation
    )
    INSERT INTO pgha_known SELECT *, true FROM pgha_catalog WHERE oid = ANY (ARRAY(TABLE adopted))
    ON CONFLICT DO NOTHING RETURNING oid::bigint;
END $$;

-- pg_locks has no rows, so this looks for the traces of the migration in a table that it may have locked rows of.
CREATE FUNCTION pg_temp.pgha_rows(old pgha_known, first xid, first_multi xid, versions text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    answer boolean;
BEGIN
    IF old.own_name ~* versions AND EXISTS (SELECT FROM pg_class WHERE oid = old.oid) THEN
        EXECUTE format('SELECT NOT EXISTS (SELECT FROM ONLY %s OFFSET 1)', old.oid::regclass) INTO answer;
        IF answer THEN RETURN NULL; END IF; -- the only row, in which the tool keeps its version
    END IF;
    IF pg_stat_get_tuples_updated(old.oid) + pg_stat_get_tuples_deleted(old.oid) > 0 THEN RETURN 'changed rows'; END IF;
    IF pg_relation_filenode(old.oid) IS DISTINCT FROM old.file OR pg_stat_get_vacuum_count(old.oid) > 0 THEN
        RETURN 'locked rows'; -- the traces are gone
    END IF;
    EXECUTE format('SELECT EXISTS (SELECT FROM ONLY %s WHERE age(xmax) BETWEEN 0 AND age($1)
        OR mxid_age(xmax) BETWEEN 1 AND mxid_age($2))', old.oid::regclass) INTO answer USING first, first_multi;
    RETURN CASE WHEN answer THEN 'locked rows' END;
END $$;

-- This sees how long each lock lasts, and the statements that fire no trigger, such as VACUUM FULL.
-- It commits in each round, since CREATE INDEX CONCURRENTLY waits for older transactions.
CREATE PROCEDURE pg_temp.pgha_observe(first xid, first_multi xid, versions text) LANGUAGE plpgsql AS $$
DECLARE
    locked oid[];
    with_rows oid[];
BEGIN
    WHILE (pg_stat_file('pgha-end', true)).size IS NULL LOOP
        SELECT array_agg(relation), array_agg(relation) FILTER (WHERE mode ^@ 'Row') || with_rows
        INTO locked, with_rows FROM pgha_locks();
        with_rows := ARRAY(SELECT DISTINCT unnest(with_rows));
        PERFORM pgha_sample(NULL, ARRAY(SELECT pg_temp.pgha_adopt(locked)));
        COMMIT;
        PERFORM pg_sleep(0.05);
    END LOOP;
    -- A session reports its statistics when it ends.
    PERFORM pg_terminate_backend(pid, 60000) FROM pg_stat_activity
    WHERE datname = current_database() AND backend_type = 'client backend' AND application_name <> 'pgha';
    IF EXISTS (SELECT FROM pg_prepared_xacts WHERE database = current_database()) THEN
        RAISE 'the migration has left a prepared transaction, which would keep its locks' USING HINT = 'Commit it.';
    END IF;
    COMMIT;
    UPDATE pgha_known k SET rows = pg_temp.pgha_rows(k, first, first_multi, versions) WHERE oid = ANY (with_rows) AND kind = 'r';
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

-- A lock of a system catalog could stop the samples, so that no lock is seen.
SET lock_timeout = '1s';
SELECT pg_stat_reset();
SELECT pg_current_xact_id()::xid AS first, next_multixact_id AS first_multi FROM pg_control_checkpoint() \gset
SELECT pgha_sample()
