-- The code of roles other than superusers that runs when a table or materialized view is created or
-- filled, and the owner of that relation. For PostgreSQL 12 and newer.
WITH RECURSIVE parts (whole, class, id) AS (
    SELECT indrelid, 'pg_class'::regclass::oid, indexrelid FROM pg_index
    UNION ALL SELECT conrelid, tableoid, oid FROM pg_constraint WHERE contype IN ('c', 'x')
    UNION ALL SELECT contypid, tableoid, oid FROM pg_constraint WHERE contypid <> 0
    UNION ALL SELECT tgrelid, tableoid, oid FROM pg_trigger WHERE tgenabled IN ('A', 'R')
    UNION ALL SELECT ev_class, tableoid, oid FROM pg_rewrite WHERE ev_type = '1'
    UNION ALL SELECT oid, 'pg_class'::regclass, typrelid FROM pg_type WHERE typrelid <> 0
    UNION ALL SELECT adrelid, d.tableoid, d.oid FROM pg_attrdef d
    JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''
), edges (source, class, id) AS MATERIALIZED (
    SELECT * FROM parts WHERE whole >= 16384
    UNION ALL SELECT objid, refclassid, refobjid FROM pg_depend
    WHERE objid >= 16384 AND refobjid >= 16384 AND (deptype = 'n' OR (classid, deptype) = ('pg_type'::regclass, 'i'))
    -- A view only reads the rows of a table, and a partition also has the key of its parent.
    AND (classid <> 'pg_rewrite'::regclass OR refobjid NOT IN (SELECT oid FROM pg_class WHERE relkind <> 'v'))
    UNION ALL SELECT inhrelid, 'pg_class'::regclass, inhparent FROM pg_inherits
), used (holder, kind, class, id) AS (
    -- A subscription runs no statistics, and fills no unlogged table: they count as materialized views.
    SELECT relowner, part.* FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (
        SELECT CASE relpersistence WHEN 'u' THEN 'm' ELSE relkind::text END, c.tableoid, c.oid
        UNION ALL SELECT 'm', tableoid, oid FROM pg_statistic_ext WHERE stxrelid = c.oid) part (kind)
    WHERE relkind IN ('r', 'p', 'm') AND nspname !~ '^(pg_|information_schema$)' AND nspname <> ALL (:'excluded_schemas')
    -- A new foreign key is checked by a query on the other table, which plans its indexes and statistics.
    UNION SELECT own.relowner, 'key', planned.* FROM pg_constraint JOIN pg_class own ON own.oid = conrelid
    JOIN pg_namespace n ON n.oid = own.relnamespace JOIN pg_class other ON other.oid = confrelid, LATERAL (
        SELECT other.tableoid, indexrelid FROM pg_index WHERE indrelid = other.oid
        UNION ALL SELECT tableoid, oid FROM pg_statistic_ext WHERE stxrelid = other.oid
        UNION ALL SELECT other.tableoid, other.oid WHERE other.relkind = 'p'
        UNION ALL SELECT 'pg_proc'::regclass, castfunc FROM pg_cast JOIN pg_attribute ON atttypid = castsource
        WHERE attrelid = own.oid AND attnum = ANY (conkey) AND castcontext = 'i') planned
    WHERE (own.relowner <> other.relowner OR planned.tableoid = 'pg_proc'::regclass)
    AND nspname <> ALL (:'excluded_schemas') AND other.relnamespace NOT IN (
        SELECT oid FROM pg_namespace WHERE nspname = ANY (:'excluded_schemas'))
    -- So does the query that compares stored generated columns. Here, the holder is the table itself.
    UNION SELECT c.oid, 'query', planned.* FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (
        SELECT c.tableoid, indexrelid FROM pg_index WHERE indrelid = c.oid
        UNION ALL SELECT tableoid, oid FROM pg_statistic_ext WHERE stxrelid = c.oid) planned
    WHERE relkind = 'r' AND nspname !~ '^pg_' AND nspname <> ALL (:'excluded_schemas')
    AND c.oid IN (SELECT attrelid FROM pg_attribute WHERE attgenerated = 's' AND NOT attisdropped)
    -- The same for the tables that a switch reads and fills itself.
    UNION SELECT c.oid, 'copy', part.* FROM pg_class c, LATERAL (
        SELECT c.tableoid, c.oid UNION ALL SELECT tableoid, oid FROM pg_statistic_ext WHERE stxrelid = c.oid) part
    WHERE relkind = 'r' AND (relpersistence = 'u' OR c.oid IN (SELECT unnest(extconfig) FROM pg_extension))
    UNION SELECT holder, kind, edges.class, edges.id FROM used JOIN edges ON source = used.id
), code (holder, kind, class, id, author) AS (
    SELECT used.*, proowner FROM used JOIN pg_proc p ON (p.tableoid, p.oid) = (class, id)
    JOIN pg_language l ON l.oid = prolang WHERE lanpltrusted  -- the others need a superuser
    -- An expression needs no function of its own to run a query, or to read a file.
    UNION SELECT used.*, author FROM used JOIN (
        SELECT k.tableoid, k.oid, conbin, coalesce(relowner, typowner) FROM pg_constraint k
        LEFT JOIN pg_class c ON c.oid = conrelid LEFT JOIN pg_type t ON t.oid = contypid
        UNION ALL SELECT w.tableoid, w.oid, ev_action, relowner FROM pg_rewrite w JOIN pg_class c ON c.oid = ev_class
    ) AS expressions (class, id, tree, author) USING (class, id), regexp_matches(tree, ':funcid (\d+)', 'g') call
    JOIN pg_proc p ON p.oid = call[1]::oid
    WHERE p.oid < 16384 AND (proacl IS NOT NULL OR proname ~ '_to_xml|^(ts_stat|ts_rewrite|set_config)$')
    -- The owner of a type can add a constraint without a lock on the table that is being filled.
    UNION SELECT holder, CASE kind WHEN 'r' THEN 'type' ELSE kind END, class, id, typowner
    FROM used JOIN pg_type t ON (t.tableoid, t.oid) = (class, id) WHERE kind IN ('copy', 'r') AND typtype IN ('d', 'c')
    UNION SELECT 0, 'event', p.tableoid, p.oid, proowner FROM pg_event_trigger JOIN pg_proc p ON p.oid = evtfoid
    WHERE evtenabled <> 'D'
)
-- The kind is that of the relation, "key" for a foreign key, "type" for a type that can get code while a
-- subscription runs, "query" for a comparison, "copy", or "event" for an event trigger.
-- The last three have no holder.
SELECT pg_describe_object(class, id, 0) AS name, rolname AS author, kind, holder AS relation,
    (SELECT rolname FROM pg_roles WHERE oid = holder AND kind NOT IN ('query', 'copy')) AS holder,
    ARRAY(SELECT format('%s.%I', attrelid::regclass, attname) FROM pg_attribute
          WHERE kind = 'query' AND attrelid = holder AND attgenerated = 's' AND NOT attisdropped) AS columns,
    ARRAY(SELECT rolname FROM pg_roles WHERE pg_has_role(author, oid, 'MEMBER')) AS groups
FROM code JOIN pg_roles r ON r.oid = author
WHERE NOT rolsuper AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (class, id, 'e'))
