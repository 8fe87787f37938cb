-- Functions that read what belongs to tables, and what depends on them.

-- Tables with their partitions and children. `manager` is what would not accept a new table. pg_dump may load a
-- partition by a hash through its top table, where it is not attached yet. `direct_query` returns its rows instead.
CREATE FUNCTION pg_temp.family(tables oid[])
RETURNS TABLE (id int8, name text, is_top bool, owner name, manager text, remark text, direct_query text) LANGUAGE sql AS $$
    WITH RECURSIVE member AS (
        SELECT oid FROM pg_class WHERE oid = ANY (tables) AND relkind IN ('r', 'p')
        UNION SELECT inhrelid FROM pg_inherits JOIN member ON inhparent = oid
    )
    SELECT oid::int8, oid::regclass::text,
        NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = c.oid AND inhparent IN (TABLE member)),
        pg_get_userbyid(relowner),
        CASE WHEN oid IN (SELECT srrelid FROM pg_subscription_rel) THEN 'a subscription'
            WHEN relnamespace::regnamespace::text = '_timescaledb_internal' THEN 'TimescaleDB'
            WHEN (tableoid, oid) IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')
            THEN 'an extension' END,
        CASE WHEN relpersistence = 'u' THEN ', because backups have no rows of unlogged tables' ELSE '' END,
        CASE WHEN relkind = 'r' AND pg_partition_root(oid) NOT IN (TABLE member) AND EXISTS (
            SELECT FROM pg_partition_ancestors(c.oid) JOIN pg_partitioned_table ON partrelid = relid AND partstrat = 'h')
        THEN (SELECT format('SELECT %s FROM %s', string_agg(quote_ident(attname), ', ' ORDER BY attnum), c.oid::regclass)
            FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') END
    FROM pg_class c WHERE oid IN (TABLE member) ORDER BY 2
$$;

-- Tables with their indexes, constraints, sequences, triggers and other parts.
CREATE FUNCTION pg_temp.parts(tables oid[]) RETURNS TABLE (class int8, id int8) LANGUAGE sql AS $$
    WITH RECURSIVE part (class, id) AS (
        SELECT 'pg_class'::regclass::oid, unnest(tables)
        UNION SELECT classid, objid FROM pg_depend JOIN part ON (refclassid, refobjid) = (class, id)
        WHERE deptype IN ('a', 'i') AND classid <> 'pg_publication_rel'::regclass
    )
    SELECT class::int8, id::int8 FROM part
$$;

-- The names that these parts need in their schemas.
CREATE FUNCTION pg_temp.relation_names(tables oid[]) RETURNS text[] LANGUAGE sql AS $$
    SELECT ARRAY(
        SELECT oid::regclass::text FROM pg_class JOIN pg_temp.parts(tables) ON (class::oid, id::oid) = (tableoid, oid)
        WHERE relkind IN ('i', 'I', 'S') AND relnamespace <> 'pg_toast'::regnamespace)
$$;

-- All that DROP with CASCADE would drop, except what PostgreSQL creates and names by itself.
CREATE FUNCTION pg_temp.dependents(tables oid[], schemas oid[])
RETURNS TABLE (class int8, id int8, sub int) LANGUAGE sql AS $$
    WITH RECURSIVE dependent (class, id, sub) AS (
        SELECT 'pg_class'::regclass::oid, unnest(tables), 0
        UNION SELECT 'pg_namespace'::regclass, unnest(schemas), 0
        UNION SELECT next.* FROM dependent, LATERAL (
            SELECT classid, objid, objsubid FROM pg_depend WHERE (refclassid, refobjid) = (class, id)
            UNION ALL -- an object goes with its internal parts, such as a view with its rule
            SELECT refclassid, refobjid, refobjsubid FROM pg_depend
            WHERE (classid, objid, objsubid, deptype) = (class, id, 0, 'i')
        ) next WHERE sub = 0
    )
    SELECT class::int8, id::int8, sub FROM dependent
    WHERE (pg_identify_object(class, id, 0)).schema IS DISTINCT FROM 'pg_toast' AND NOT EXISTS (
        SELECT FROM pg_depend WHERE (classid, objid, objsubid) = (class, id, 0) AND deptype IN ('i', 'e', 'P'))
$$;

-- An object of the copy. `content` fills it, and `fallback` creates a foreign key without a check.
CREATE FUNCTION pg_temp.described(
    IN OUT class int8, IN OUT id int8, IN OUT sub int,
    OUT address jsonb, OUT description text, OUT content text, OUT fallback text
) LANGUAGE sql AS $$
    SELECT class, id, sub, to_jsonb(pg_identify_object_as_address(class, id, sub)),
        pg_describe_object(class, id, sub),
        coalesce((
            SELECT CASE
                WHEN relkind = 'S' THEN format('SELECT setval(%L, %L);', oid::regclass, pg_sequence_last_value(oid))
                WHEN relkind = 'm' AND relispopulated THEN format('REFRESH MATERIALIZED VIEW %s;', oid::regclass) END
            FROM pg_class WHERE (tableoid, oid) = (class::oid, id::oid)), ''),
        (SELECT format('ALTER TABLE %s ADD CONSTRAINT %I %s NOT VALID', conrelid::regclass, conname, pg_get_constraintdef(oid))
            FROM pg_constraint WHERE (tableoid, oid) = (class::oid, id::oid) AND contype = 'f')
$$;

-- Whether this database has an object of the copy. A view with another name is still the same one.
CREATE FUNCTION pg_temp.has(object jsonb) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_get_object_address(type, object_names, object_args)
    FROM jsonb_to_record(object -> 'address') AS (type text, object_names text[], object_args text[]);
    RETURN true;
EXCEPTION WHEN syntax_error_or_access_rule_violation OR invalid_schema_name THEN
    RETURN EXISTS (
        SELECT FROM pg_class
        WHERE (tableoid, oid) = ((object ->> 'class')::oid, (object ->> 'id')::oid) AND relkind IN ('v', 'm'));
END $$;
