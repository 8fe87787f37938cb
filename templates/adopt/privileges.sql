-- What a cluster changes in an adopted server, apart from the attributes of its roles. Holder 0 is PUBLIC.
WITH object (name, owner, acl) AS (
    SELECT 'DATABASE ' || datname, datdba, coalesce(datacl, acldefault('d', datdba))
    FROM pg_database WHERE datname IN ('postgres', 'template1')
    UNION ALL SELECT 'SCHEMA ' || quote_ident(nspname), nspowner, nspacl FROM pg_namespace
    UNION ALL SELECT 'FUNCTION ' || oid::regprocedure, proowner, coalesce(proacl, acldefault('f', proowner))
    FROM pg_proc WHERE oid = to_regprocedure('pgbouncer.verifier(text)')
    OR (oid < 16384 AND proname ~ '^(lo_|lowrite|pg_ls_dir|pg_stat_file|pg_read_binary_file)')),
held (what, name, holder) AS (
    SELECT privilege_type, name, grantee FROM object, aclexplode(acl) WHERE grantee <> owner
    UNION SELECT 'OWNER', name, owner FROM object WHERE name IN ('SCHEMA pgbouncer', 'FUNCTION pgbouncer.verifier(text)')
    UNION SELECT 'MEMBER', 'pg_monitor', member FROM pg_auth_members WHERE roleid = 'pg_monitor'::regrole
    UNION SELECT 'SETTING', split_part(entry, '=', 1), setrole
    FROM pg_db_role_setting, unnest(setconfig) entry WHERE setdatabase = 0 AND entry ~ '^\w+_timeout=0$')
