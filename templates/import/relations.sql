-- The users' tables, materialized views and sequences, and those in which extensions keep users' data.
-- For PostgreSQL 12 and newer.
SELECT nspname AS schema, relname AS name, relkind AS kind, pg_get_userbyid(relowner) AS owner,
    ARRAY(SELECT attname FROM pg_attribute
          WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated <> 'v'
          AND (relkind, attname) <> ('S', 'log_cnt') ORDER BY 1) AS columns,
    ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped AND attgenerated = 's') AS generated,
    coalesce(extname, '') AS extension,
    coalesce(extcondition[array_position(extconfig, c.oid)], '') AS condition,
    relpersistence = 'u' AS is_unlogged,
    relispopulated AS is_populated,
    pg_has_role(relowner, 'USAGE') AS is_owned,
    pg_has_role(relowner, CASE WHEN current_setting('server_version_num')::int < 160000 THEN 'MEMBER' ELSE 'SET' END)
        AS can_become_owner,
    has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') AS is_readable,
    -- Without these two, PostgreSQL refuses UPDATE and DELETE as soon as the table is published.
    relreplident = 'f' OR key.indkey IS NOT NULL AS has_key,
    EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> ''
            AND (relreplident = 'f' OR attnum = ANY (key.indkey))) AS has_generated_column,
    -- An index that could be the key.
    (SELECT min(i.relname::text) FROM pg_index x JOIN pg_class i ON i.oid = x.indexrelid
     WHERE x.indrelid = c.oid AND x.indisunique AND x.indimmediate AND x.indisvalid
     AND x.indpred IS NULL AND x.indexprs IS NULL
     AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (x.indkey)
                     AND (NOT attnotnull OR attgenerated <> ''))) AS unique_index,
    -- Without a key, a subscription finds a row by all its values, and these types have no equality.
    relreplident = 'f' AND NOT EXISTS (SELECT FROM pg_index x WHERE x.indrelid = c.oid AND x.indisprimary)
        AND EXISTS (SELECT FROM pg_attribute JOIN pg_type t ON atttypid IN (t.oid, typarray) WHERE attrelid = c.oid
                    AND (typname IN ('json', 'jsonpath', 'xml') OR typcategory = 'G')) AS is_insert_only,
    -- Row-level security hides rows from this session.
    row_security_active(c.oid) AS is_filtered,
    relrowsecurity AS has_row_security,
    relrowsecurity AND relforcerowsecurity AS forces_policies,
    EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND tgenabled IN ('A', 'R'))
        AS has_replica_trigger
FROM pg_class c
JOIN pg_namespace n ON n.oid = relnamespace
LEFT JOIN pg_extension ON c.oid = ANY (extconfig) AND relkind IN ('r', 'S') AND extname <> ALL (:'excluded_extensions')
LEFT JOIN pg_index key ON indrelid = c.oid AND indimmediate AND indisvalid
    AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END
WHERE relkind IN ('r', 'p', 'm', 'S') AND nspname <> ALL (:'excluded_schemas')
AND (extname IS NOT NULL OR nspname !~ '^(pg_|information_schema$)'
     AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e'))
ORDER BY c.oid
