-- A line for each object of the users, which is the same in every version of PostgreSQL from 12 on.
WITH objects (class, id, part, relation, schema, detail) AS (
    SELECT tableoid, oid, 0, oid, relnamespace, NULL FROM pg_class WHERE relkind NOT IN ('i', 'I', 'c')
    UNION ALL SELECT c.tableoid, c.oid, attnum, c.oid, relnamespace, format_type(atttypid, atttypmod)
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
    WHERE relkind IN ('r', 'p') AND attnum > 0 AND NOT attisdropped
    UNION ALL SELECT c.tableoid, c.oid, 0, indrelid, relnamespace, NULL
    FROM pg_class c JOIN pg_index ON indexrelid = c.oid WHERE indisvalid
    UNION ALL SELECT tableoid, oid, 0, conrelid, connamespace, NULL
    FROM pg_constraint WHERE conrelid <> 0 AND conparentid = 0 AND contype <> 'n'
    UNION ALL SELECT t.tableoid, t.oid, 0, tgrelid, relnamespace, NULL
    FROM pg_trigger t JOIN pg_class c ON c.oid = tgrelid WHERE NOT tgisinternal AND tgname !~ '^pgha_import_'
    UNION ALL SELECT p.tableoid, p.oid, 0, polrelid, relnamespace, NULL
    FROM pg_policy p JOIN pg_class c ON c.oid = polrelid
    UNION ALL SELECT tableoid, oid, 0, 0, pronamespace,
        'code ' || left(encode(sha256(convert_to(prosrc, 'UTF8')), 'hex'), 8) FROM pg_proc
    UNION ALL SELECT t.tableoid, t.oid, 0, 0, typnamespace, enumlabel
    FROM pg_type t LEFT JOIN pg_enum ON enumtypid = t.oid WHERE typtype IN ('c', 'd', 'e', 'r')
)
-- Each version has other keywords, which it puts in quotes.
SELECT replace(concat(type, ' ', identity, ' (' || detail || ')'), '"', '') AS line
FROM objects JOIN pg_namespace n ON n.oid = objects.schema, pg_identify_object(class, id, part)
WHERE nspname !~ '^(pg_|pgha_import_|information_schema$)'
-- Without the parts of an extension, and what PostgreSQL creates for another object.
AND NOT EXISTS (SELECT FROM pg_depend
                WHERE (classid, objid, objsubid) = (class, id, 0) AND deptype IN ('e', 'i', 'P'))
AND NOT EXISTS (SELECT FROM pg_depend
                WHERE classid = 'pg_class'::regclass AND objid = relation AND deptype = 'e')
