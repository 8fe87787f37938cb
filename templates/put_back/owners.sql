-- Functions that find the owners of objects and their code, and run statements for them.
--
-- An object is JSON with its address, which is valid in the copy and on the primary, and with an `access`. That is 0 if a
-- statement only defines the object, 1 if it reads or evaluates it, and 2 if it writes its rows or makes values of a type.

-- The role that has written the expressions in an object. NULL for the kinds that have none.
CREATE FUNCTION pg_temp.owner(class oid, id oid) RETURNS name LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN CASE class
        WHEN 'pg_class'::regclass THEN (SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = id)
        WHEN 'pg_proc'::regclass THEN (SELECT pg_get_userbyid(proowner) FROM pg_proc WHERE oid = id)
        WHEN 'pg_type'::regclass THEN (SELECT pg_get_userbyid(typowner) FROM pg_type WHERE oid = id)
        WHEN 'pg_statistic_ext'::regclass THEN (SELECT pg_get_userbyid(stxowner) FROM pg_statistic_ext WHERE oid = id)
        ELSE (
            SELECT pg_temp.owner(refclassid, refobjid) FROM pg_depend
            WHERE (classid, objid) = (class, id) AND deptype IN ('a', 'i') AND class <> 'pg_publication_rel'::regclass
                AND refclassid IN ('pg_class'::regclass, 'pg_type'::regclass)
            ORDER BY deptype LIMIT 1) END;
END $$;

-- The privileges that this access needs. They do not follow from expressions: a constant can name any object by its OID.
CREATE FUNCTION pg_temp.needs(class oid, id oid, access int) RETURNS TABLE (privilege text, kind text, name text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN QUERY WITH needed (privileges, catalog, number) AS (
        SELECT CASE WHEN relkind = 'S' THEN '{SELECT, UPDATE}' WHEN access = 2 THEN '{SELECT, INSERT, UPDATE}'
            WHEN access = 1 THEN '{SELECT}' END::text[], class, id
        FROM (SELECT) one LEFT JOIN pg_class c ON (c.tableoid, c.oid) = (class, id)
        UNION ALL SELECT NULL, refclassid, refobjid FROM pg_depend
        WHERE (classid, objid) = (class, id) AND deptype IN ('a', 'i') AND class <> 'pg_class'::regclass
        UNION ALL SELECT '{SELECT, UPDATE}', classid, objid FROM pg_depend JOIN pg_sequence ON seqrelid = objid
        WHERE (classid, refclassid, refobjid) = (class, class, id) AND access = 2
        UNION ALL SELECT '{REFERENCES}', 'pg_class'::regclass, confrelid FROM pg_constraint
        WHERE (tableoid, oid) = (class, id) AND contype = 'f'
        UNION ALL SELECT each.* FROM pg_trigger t, LATERAL (VALUES
            ('{TRIGGER}'::text[], 'pg_class'::regclass, tgrelid), ('{EXECUTE}', 'pg_proc', tgfoid)) each
        WHERE (t.tableoid, t.oid) = (class, id) AND access = 0
    ), named AS (SELECT * FROM needed, pg_identify_object(catalog, number, 0)),
    created AS (SELECT WHERE access = 0 OR EXISTS (SELECT FROM pg_class WHERE (tableoid, oid) = (class, id) AND relkind = 'm'))
    SELECT unnest(privileges), CASE type WHEN 'function' THEN 'FUNCTION' ELSE 'TABLE' END, identity FROM named
    WHERE catalog = 'pg_class'::regclass OR number <> id
    UNION SELECT 'USAGE', 'SCHEMA', schema FROM named
    UNION SELECT 'CREATE', 'SCHEMA', schema FROM named, created WHERE (catalog, number) = (class, id) OR class = 'pg_rewrite'::regclass
    UNION SELECT 'CREATE', 'TABLESPACE', spcname::text FROM created, pg_class c JOIN pg_tablespace s ON s.oid = reltablespace
    WHERE c.oid = coalesce((SELECT conindid FROM pg_constraint WHERE (tableoid, oid) = (class, id)), id);
END $$;

CREATE FUNCTION pg_temp.object(class oid, id oid, access int) RETURNS jsonb LANGUAGE sql AS $$
    SELECT to_jsonb(pg_identify_object_as_address(class, id, 0)) || jsonb_build_object(
        'access', access, 'owner', pg_temp.owner(class, id), 'needs', ARRAY(SELECT n FROM pg_temp.needs(class, id, access) n))
$$;

-- The privileges that a role lacks for some objects, as words for GRANT. `is_own` if its own objects need them.
CREATE FUNCTION pg_temp.lacking(role name, objects jsonb) RETURNS TABLE (words text, is_own bool) LANGUAGE sql AS $$
    SELECT format('%s ON %s %s', privilege, kind, CASE kind WHEN 'TABLESPACE' THEN quote_ident(name) ELSE name END), bool_or(is_own)
    FROM (
        SELECT n.*, pg_has_role(role, CASE WHEN kind = 'TABLE' AND privilege <> 'REFERENCES'
            THEN (SELECT relowner FROM pg_class WHERE oid = to_regclass(name)) -- it may have another owner than in the copy
            ELSE (SELECT oid FROM pg_roles WHERE rolname = o ->> 'owner') END, 'usage') IS TRUE AS is_own
        FROM jsonb_array_elements(objects) o, jsonb_to_recordset(o -> 'needs') AS n (privilege text, kind text, name text)
        UNION SELECT 'USAGE', 'SCHEMA', quote_ident(nspname), true FROM pg_namespace WHERE pg_has_role(role, nspowner, 'usage')
    ) needs
    WHERE NOT CASE kind
        WHEN 'SCHEMA' THEN has_schema_privilege(role, to_regnamespace(name), privilege)
        WHEN 'TABLE' THEN has_table_privilege(role, to_regclass(name), privilege)
        WHEN 'FUNCTION' THEN has_function_privilege(role, to_regprocedure(name), privilege)
        ELSE has_tablespace_privilege(role, (SELECT oid FROM pg_tablespace WHERE spcname = name), privilege) END
    GROUP BY 1
$$;

-- Those objects that this database has.
CREATE FUNCTION pg_temp.find(objects jsonb) RETURNS TABLE (class oid, id oid, access int) LANGUAGE plpgsql AS $$
DECLARE
    each record;
BEGIN
    FOR each IN SELECT * FROM jsonb_to_recordset(objects) AS (type text, object_names text[], object_args text[], access int) LOOP
        BEGIN
            RETURN QUERY SELECT classid, objid, each.access FROM pg_get_object_address(each.type, each.object_names, each.object_args);
        EXCEPTION WHEN syntax_error_or_access_rule_violation OR invalid_schema_name OR invalid_parameter_value THEN
            NULL; -- the last is for kinds without an address, such as TOAST tables
        END;
    END LOOP;
END $$;

-- What PostgreSQL may evaluate for some objects. Even a definition evaluates the domains of its constants, generated
-- columns and partition keys. Triggers and policies count only if they are named, and defaults not if a table is only read.
CREATE FUNCTION pg_temp.used(objects jsonb) RETURNS TABLE (class oid, id oid, access int) LANGUAGE sql AS $$
    WITH RECURSIVE used (class, id, access) AS (
        SELECT * FROM pg_temp.find(objects)
        UNION SELECT next.* FROM used, LATERAL (
            SELECT refclassid, refobjid, CASE
                WHEN deptype = 'n' AND refclassid = 'pg_class'::regclass THEN least(access, 1)
                WHEN deptype = 'n' AND refclassid = 'pg_type'::regclass
                    AND class = ANY ('{pg_attrdef, pg_constraint, pg_rewrite, pg_trigger}'::regclass[]) THEN 2
                WHEN refclassid = ANY ('{pg_type, pg_proc, pg_operator}'::regclass[]) THEN greatest(access, 1)
                ELSE access END
            FROM pg_depend WHERE (classid, objid) = (class, id) AND (
                access > 0 OR refclassid = 'pg_type'::regclass OR deptype IN ('a', 'i')
                OR EXISTS (SELECT FROM pg_partitioned_table WHERE (classid, objid) = ('pg_class'::regclass, partrelid))
                OR EXISTS (SELECT FROM pg_attrdef d JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum)
                    WHERE (d.tableoid, d.oid) = (class, id) AND attgenerated <> ''))
            UNION ALL SELECT class, inhrelid, access FROM pg_inherits WHERE ('pg_class'::regclass, inhparent) = (class, id) AND access > 0
            UNION ALL SELECT classid, objid, access FROM pg_depend
            WHERE (refclassid, refobjid) = (class, id) AND classid <> ALL ('{pg_trigger, pg_policy, pg_type}'::regclass[])
                AND (deptype IN ('a', 'i') OR (class = 'pg_type'::regclass AND classid = ANY ('{pg_cast, pg_operator}'::regclass[])))
                AND NOT EXISTS (SELECT FROM pg_constraint WHERE (tableoid, oid) = (classid, objid) AND contype = 'f')
                AND (classid, access) <> ('pg_attrdef'::regclass, 1)
        ) next
    )
    TABLE used
$$;

-- The code among them. A domain or row type counts if values are made for it: no lock keeps its owner from adding code.
-- An expression counts unless its functions are immutable or listed here: others, such as array_in, can run any code.
CREATE FUNCTION pg_temp.code(objects jsonb) RETURNS TABLE (description text, owner name) LANGUAGE sql AS $$
    SELECT pg_describe_object(class, id, 0), pg_temp.owner(class, id) FROM pg_temp.used(objects)
    WHERE access > 0 AND (
        EXISTS (SELECT FROM pg_type WHERE (tableoid, oid) = (class, id) AND typtype IN ('d', 'c') AND access = 2)
        OR EXISTS (
            SELECT FROM pg_proc p JOIN pg_language l ON l.oid = prolang
            WHERE (p.tableoid, p.oid) = (class, id) AND (lanname NOT IN ('internal', 'c') OR prokind = 'a'))
        OR EXISTS (
            SELECT FROM (
                SELECT tableoid, oid, conbin FROM pg_constraint UNION ALL SELECT tableoid, oid, adbin FROM pg_attrdef
                UNION ALL SELECT tableoid, oid, ev_action FROM pg_rewrite UNION ALL SELECT tableoid, oid, ev_qual FROM pg_rewrite
                UNION ALL SELECT tableoid, oid, tgqual FROM pg_trigger
            ) expression (catalog, number, tree), regexp_matches(tree::text, 'funcid (\d+)', 'g') called, pg_proc p
            WHERE (catalog, number) = (class, id) AND p.oid = called[1]::oid AND provolatile <> 'i' AND proname !~
                ('^(nextval|random|gen_random_uuid|uuid_generate_v\w+|uuidv\d|concat|to_char'
                '|now|clock_timestamp|date|date_part|date_trunc|extract|timestamptz|timestamptz_(pl|mi)_interval)$')))
$$;

-- The same, after it has locked the tables and views of roles other than `role`, so that they cannot get further code.
CREATE FUNCTION pg_temp.locked_code(objects jsonb, role name) RETURNS TABLE (description text, owner name) LANGUAGE plpgsql AS $$
DECLARE
    locked oid[] := '{}';
    each record;
BEGIN
    LOOP
        FOR each IN SELECT DISTINCT oid, relkind FROM pg_temp.used(objects) JOIN pg_class c ON (c.tableoid, c.oid) = (class, id)
            WHERE access > 0 AND relkind IN ('r', 'p', 'v') AND NOT pg_has_role(relowner, role, 'member') AND oid <> ALL (locked)
        LOOP -- LOCK would need privileges of a view's owner
            EXECUTE format(CASE each.relkind WHEN 'v' THEN 'CREATE TEMP VIEW locking AS SELECT FROM %s; DROP VIEW pg_temp.locking'
                ELSE 'LOCK ONLY %s IN SHARE UPDATE EXCLUSIVE MODE' END, each.oid::regclass);
            locked := locked || each.oid;
        END LOOP;
        EXIT WHEN NOT FOUND;
    END LOOP;
    RETURN QUERY SELECT * FROM pg_temp.code(objects);
END $$;

-- The tables among some objects whose rows are read, with their partitions.
CREATE FUNCTION pg_temp.read_tables(objects jsonb) RETURNS SETOF pg_class LANGUAGE sql AS $$
    SELECT * FROM pg_class WHERE relkind IN ('r', 'p') AND oid = ANY (ARRAY(
        SELECT unnest(id || ARRAY(SELECT relid::oid FROM pg_partition_tree(id)))
        FROM pg_temp.find(objects) WHERE access > 0 AND class = 'pg_class'::regclass))
$$;

-- Run statements that need all rows of some tables. No other session sees that row security is not forced meanwhile.
CREATE PROCEDURE pg_temp.run(statement text, objects jsonb) LANGUAGE plpgsql AS $$
DECLARE
    forced text := string_agg(format('ALTER TABLE %s %%1$s ROW LEVEL SECURITY;', replace(oid::regclass::text, '%', '%%')), '')
        FROM pg_temp.read_tables(objects) WHERE relforcerowsecurity AND row_security_active(oid) AND pg_has_role(relowner, 'usage');
BEGIN
    EXECUTE concat(format(forced, 'NO FORCE'), statement, E'\n;', format(forced, 'FORCE'));
END $$;

-- The same; return the code and the message of an error, or NULL. A busy table is no reason to do without an object.
CREATE FUNCTION pg_temp.try(statement text, objects jsonb, is_optional bool) RETURNS text[] LANGUAGE plpgsql AS $$
BEGIN
    CALL pg_temp.run(statement, objects);
    RETURN NULL;
EXCEPTION
    WHEN lock_not_available OR deadlock_detected THEN RAISE;
    WHEN OTHERS THEN
        IF is_optional OR SQLSTATE = '42501' THEN
            RETURN ARRAY[SQLSTATE, SQLERRM];
        END IF;
        RAISE;
END $$;
