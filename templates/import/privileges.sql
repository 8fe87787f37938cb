-- The owner and the privileges of each object, and default privileges. For PostgreSQL 12 and newer.
WITH objects (class, id, place, kind, owner, acl, letter) AS (
    SELECT tableoid, oid, relnamespace, CASE relkind WHEN 'S' THEN 'SEQUENCES' ELSE 'TABLES' END,
        relowner, relacl, CASE relkind WHEN 'S' THEN 's' ELSE 'r' END
    FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
    UNION ALL SELECT tableoid, oid, oid, 'SCHEMA', nspowner, nspacl, 'n' FROM pg_namespace
    UNION ALL SELECT tableoid, oid, pronamespace, '', proowner, proacl, 'f' FROM pg_proc
    UNION ALL SELECT tableoid, oid, typnamespace, '', typowner, typacl, 'T' FROM pg_type
    UNION ALL SELECT tableoid, oid, 0, '', srvowner, srvacl, 'S' FROM pg_foreign_server
    UNION ALL SELECT tableoid, oid, 0, '', fdwowner, fdwacl, 'F' FROM pg_foreign_data_wrapper
), places (place, schema) AS (
    SELECT 0::oid, ''
    UNION ALL SELECT oid, nspname::text FROM pg_namespace
    WHERE nspname !~ '^(pg_|pgha_import_|information_schema$)' AND nspname <> ALL (:'excluded_schemas')
)
-- Each version has other keywords, which it puts in quotes. Each version of an extension has other
-- privileges, and its parts belong to the role that has created it.
SELECT replace(concat(type, ' ', identity, ' of ' || extname || ' ' || extversion), '"', '') AS name,
    places.schema, kind, false AS is_default,
    CASE WHEN extname IS NULL THEN pg_get_userbyid(owner) ELSE '' END AS owner,
    ARRAY(SELECT jsonb_build_array(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee) END,
                                   privilege_type || detail || suffix)
          FROM (SELECT coalesce(acl, acldefault(letter::"char", owner)), ''
                UNION ALL SELECT attacl, ' (' || attname || ')' FROM pg_attribute
                WHERE kind = 'TABLES' AND attrelid = id AND NOT attisdropped) AS lists (list, detail),
              aclexplode(nullif(list, '{}')), unnest('{""," WITH GRANT OPTION"}'::text[]) suffix
          WHERE (suffix = '' OR is_grantable) AND (extname IS NULL OR grantee NOT IN (owner, extowner))
    ) AS privileges
FROM objects JOIN places USING (place)
LEFT JOIN pg_depend member ON (classid, objid, deptype) = (class, id, 'e')
LEFT JOIN pg_extension e ON e.oid = refobjid, pg_identify_object(class, id, 0)
-- Without the types and functions that PostgreSQL creates for another object.
WHERE NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (class, id, 'i') AND kind = '')

UNION ALL
SELECT concat('new ', lower(kind), ' in ' || nullif(schema, '')), schema, kind, true, pg_get_userbyid(defaclrole),
    ARRAY(SELECT jsonb_build_array(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee) END,
                                   CASE WHEN now.grantor IS NULL THEN 'no ' ELSE '' END || privilege_type)
          FROM aclexplode(nullif(defaclacl, '{}')) now
          FULL JOIN aclexplode(CASE place WHEN 0 THEN acldefault(translate(defaclobjtype::text, 'S', 's')::"char",
                                                                 defaclrole) END) usual
          USING (grantee, privilege_type) WHERE now.grantor IS NULL OR usual.grantor IS NULL)
FROM pg_default_acl JOIN places ON place = defaclnamespace
JOIN (VALUES ('r', 'TABLES'), ('S', 'SEQUENCES'), ('f', 'FUNCTIONS'), ('T', 'TYPES'), ('n', 'SCHEMAS'),
             ('L', 'LARGE OBJECTS')) AS kinds (letter, kind) ON letter = defaclobjtype::text
