-- The server, and the database of this session. For PostgreSQL 12 and newer: to_jsonb() reads the
-- columns that only some versions have.
SELECT current_setting('server_version_num')::int / 10000 AS version,
    split_part(current_setting('server_version'), ' ', 1) AS release,
    current_user AS user,
    pg_is_in_recovery() AS in_recovery,
    coalesce((SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()), true) AS is_encrypted,
    current_setting('wal_level') AS wal_level,
    current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots) AS free_slots,
    current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication) AS free_senders,
    current_setting('max_logical_replication_workers')::int
        - (SELECT count(*) FROM pg_subscription WHERE subenabled) AS free_workers,
    EXISTS (SELECT FROM pg_roles WHERE (rolname = current_user AND rolsuper)
            OR (rolname = 'pg_create_subscription' AND pg_has_role(oid, 'USAGE'))) AS can_subscribe,
    -- A subscription reads amounts of money in this locale, and the other side writes them in C.
    (SELECT reset_val FROM pg_settings WHERE name = 'lc_monetary') ~ '^(C|POSIX|en_US)([.]|$)'
        OR NOT EXISTS (SELECT FROM pg_attribute WHERE atttypid IN ('money'::regtype, 'money[]'::regtype))
        AS can_receive_money,
    ARRAY(SELECT name FROM pg_available_extensions) AS available_extensions,
    ARRAY(SELECT collname::text FROM pg_collation
          UNION SELECT collcollate::text FROM pg_collation WHERE collprovider = 'c') AS available_collations,
    ARRAY(SELECT rolname FROM pg_roles) AS roles,

    pg_get_userbyid(datdba) AS owner,
    pg_has_role(datdba, 'USAGE') AS is_owner,
    pg_database_size(d.oid) AS size,
    jsonb_build_object(
        'encoding', pg_encoding_to_char(encoding),
        'provider', CASE j ->> 'datlocprovider' WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' ELSE 'libc' END,
        'name', coalesce(j ->> 'datlocale', j ->> 'daticulocale', j ->> 'datcollate'),
        'ctype', datctype, 'rules', j ->> 'daticurules') AS locale,
    ARRAY(SELECT rolname FROM pg_roles WHERE has_database_privilege(oid, d.oid, 'CONNECT')) AS connect,
    -- The role is null for PUBLIC.
    ARRAY(SELECT jsonb_build_array(rolname, privilege_type)
          FROM aclexplode(coalesce(datacl, acldefault('d', datdba))) LEFT JOIN pg_roles r ON r.oid = grantee
    ) AS privileges,
    -- The role (null for all), whether it is for this database only, and name=value.
    ARRAY(SELECT jsonb_build_array(rolname, setdatabase <> 0, unnest(setconfig))
          FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole WHERE setdatabase IN (0, d.oid)
    ) AS parameters,
    ARRAY(SELECT extname FROM pg_extension
          WHERE extname <> 'plpgsql' AND extname <> ALL (:'excluded_extensions') ORDER BY 1) AS extensions,
    ARRAY(SELECT c.oid::regclass FROM pg_extension JOIN pg_class c ON c.oid = ANY (extconfig)
          WHERE relkind = 'r' AND extname <> ALL (:'excluded_extensions')) AS extension_tables,
    -- The system's collations that are in use, and the locales that the users' collations need.
    ARRAY(SELECT collname::text FROM pg_collation c
          JOIN pg_depend ON (refclassid, refobjid, deptype) = (c.tableoid, c.oid, 'n'),
          pg_identify_object(classid, objid, 0) object
          WHERE collnamespace = 'pg_catalog'::regnamespace AND object.schema <> ALL (:'excluded_schemas')
          UNION SELECT collcollate::text FROM pg_collation JOIN pg_namespace n ON n.oid = collnamespace
          WHERE nspname <> 'pg_catalog' AND nspname <> ALL (:'excluded_schemas') AND collprovider = 'c'
    ) AS collations,
    ARRAY(SELECT evtname FROM pg_event_trigger WHERE evtenabled <> 'D') AS event_triggers,
    -- In the cluster, only postgres is a superuser, and deploys would run these functions as that role.
    ARRAY(SELECT evtname FROM pg_event_trigger JOIN pg_proc p ON p.oid = evtfoid
          WHERE pg_get_userbyid(evtowner) <> 'postgres' OR proowner <> evtowner) AS foreign_event_triggers,
    (SELECT count(*) FROM pg_largeobject_metadata) AS large_objects,
    -- What pg_dump could not read, besides the users' tables.
    (SELECT count(*) FROM pg_largeobject_metadata WHERE NOT pg_has_role(lomowner, 'USAGE')
     AND NOT current_setting('lo_compat_privileges')::boolean
     AND NOT EXISTS (SELECT FROM aclexplode(nullif(lomacl, '{}')) WHERE privilege_type = 'SELECT'
                     AND (grantee = 0 OR pg_has_role(grantee, 'USAGE')))) AS unreadable_large_objects,
    ARRAY(SELECT DISTINCT extname FROM pg_extension JOIN pg_class c ON c.oid = ANY (extconfig)
          WHERE extname <> ALL (:'excluded_extensions') AND (row_security_active(c.oid)
              OR NOT (has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(relnamespace, 'USAGE')))
    ) AS unreadable_extensions,
    EXISTS (SELECT FROM pg_class WHERE reltablespace <> 0 AND NOT relisshared) AS has_tablespaces,
    ARRAY(SELECT 'publication ' || pubname FROM pg_publication WHERE pubname !~ '^pgha_import_'
          UNION ALL SELECT 'subscription ' || subname FROM pg_subscription WHERE subdbid = d.oid) AS replication,
    ARRAY(SELECT nspname FROM pg_namespace WHERE nspname ~ '^pgha_import_'
          UNION SELECT pubname FROM pg_publication WHERE pubname ~ '^pgha_import_') AS other_imports
FROM pg_database d, to_jsonb(d) j
WHERE datname = current_database()
