-- Procedures that move live tables out of the way, and connect their users to the restored ones.
--
-- Views, foreign keys and other objects refer to a table by its OID, so they would follow the old
-- table to its new name. Their definitions are read before it moves, and run again afterwards.

CREATE TEMP TABLE old_relations (id oid, name text, kind "char", is_top bool);
CREATE TEMP TABLE kept (line text);
CREATE TEMP TABLE problems (object text, problem text);

CREATE TEMP VIEW dependents AS
SELECT DISTINCT classid, objid FROM pg_depend
WHERE deptype IN ('n', 'a') AND (refclassid, refobjid) IN (
    SELECT 'pg_class'::regclass, id FROM old_relations
    UNION SELECT 'pg_type'::regclass, reltype FROM old_relations JOIN pg_class ON oid = id)
EXCEPT SELECT class::oid, id::oid FROM pg_temp.parts(ARRAY(SELECT id FROM old_relations));

CREATE TEMP VIEW definitions (classid, objid, statement) AS
SELECT r.tableoid, r.oid, CASE WHEN ev_type <> '1' THEN 'CREATE OR REPLACE' || substr(pg_get_ruledef(r.oid), 7) ELSE
    format('CREATE OR REPLACE VIEW %s %s AS %s', c.oid::regclass,
        'WITH (' || array_to_string(reloptions, ', ') || ')', pg_get_viewdef(c.oid)) END
FROM pg_rewrite r JOIN pg_class c ON c.oid = ev_class WHERE relkind <> 'm' AND relpersistence <> 't'
UNION ALL
SELECT tableoid, oid, format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_get_constraintdef(oid))
FROM pg_constraint WHERE contype = 'f' AND conparentid = 0
UNION ALL -- with an argument of the table's type, this would create a second function
SELECT tableoid, oid, pg_get_functiondef(oid) FROM pg_proc
WHERE prosqlbody IS NOT NULL AND NOT proargtypes::oid[] && ARRAY(SELECT reltype FROM old_relations JOIN pg_class ON oid = id)
UNION ALL
SELECT tableoid, oid, format('ALTER POLICY %I ON %s %s %s', polname, polrelid::regclass,
    'USING (' || pg_get_expr(polqual, polrelid) || ')', 'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')')
FROM pg_policy
UNION ALL
SELECT d.tableoid, oid, format('ALTER TABLE ONLY %s ALTER %I SET DEFAULT %s', adrelid::regclass, attname, pg_get_expr(adbin, adrelid))
FROM pg_attrdef d JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum)
UNION ALL
SELECT r.tableoid, r.oid, format('ALTER PUBLICATION %I ADD TABLE ONLY %s %s %s', pubname, prrelid::regclass,
    (SELECT '(' || string_agg(quote_ident(attname), ', ') || ')' FROM pg_attribute WHERE attrelid = prrelid AND attnum = ANY (prattrs)),
    'WHERE (' || pg_get_expr(prqual, prrelid) || ')')
FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid;

-- Lock the tables that will move.
CREATE FUNCTION pg_temp.lock(tables oid[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    command text;
BEGIN
    INSERT INTO old_relations SELECT id, name, 'r', is_top FROM pg_temp.family(tables);
    tables := ARRAY(SELECT id FROM old_relations);
    FOR command IN SELECT 'LOCK ' || name FROM old_relations WHERE is_top LOOP
        EXECUTE command;
    END LOOP;
    INSERT INTO old_relations SELECT oid, oid::regclass, relkind, false
    FROM pg_class JOIN pg_temp.parts(tables) ON (class::oid, id::oid) = (tableoid, oid) WHERE relkind = 'S';
END $$;

-- The steps that let the users of the old tables use the new ones. A foreign key reads the rows of its tables.
CREATE TEMP VIEW users AS
SELECT pg_temp.owner(classid, objid) AS owner, statement, pg_describe_object(classid, objid, 0) AS description,
    CASE WHEN is_key THEN statement || ' NOT VALID' END AS fallback,
    pg_temp.object(classid, objid, 0) || ARRAY(
        SELECT pg_temp.object(refclassid, refobjid, CASE WHEN is_key THEN 1 ELSE 2 END) FROM pg_depend WHERE (classid, objid) = (d.classid, d.objid)
            AND refclassid = CASE WHEN is_key THEN 'pg_class' ELSE 'pg_type' END::regclass) AS objects
FROM dependents d, LATERAL (
    SELECT statement, classid = 'pg_constraint'::regclass AS is_key FROM definitions WHERE (classid, objid) = (d.classid, d.objid) OFFSET 0) s;

-- A kept table must not be read through its parent. These steps evaluate the parent's partition key.
CREATE TEMP VIEW detachments AS
SELECT pg_temp.owner(c.tableoid, CASE WHEN relispartition THEN inhparent ELSE inhrelid END) AS owner,
    format(CASE WHEN relispartition THEN 'ALTER TABLE %s DETACH PARTITION %s' ELSE 'ALTER TABLE %2$s NO INHERIT %1$s' END,
        inhparent::regclass, inhrelid::regclass) AS statement,
    ARRAY(SELECT pg_temp.object(c.tableoid, id, relispartition::int) FROM (
        SELECT inhparent UNION SELECT inhrelid UNION SELECT conrelid FROM pg_constraint WHERE confrelid = inhrelid AND relispartition
    ) tables (id) WHERE id <> inhrelid OR NOT relispartition) AS objects
FROM pg_inherits JOIN pg_class c ON oid = inhrelid
WHERE inhrelid IN (SELECT id FROM old_relations) AND inhparent NOT IN (SELECT id FROM old_relations);

-- `names` are those of the restored indexes and sequences. Tables move to the schema `aside`.
CREATE PROCEDURE pg_temp.set_aside(names text[], aside text) LANGUAGE plpgsql AS $$
DECLARE
    tables oid[] := ARRAY(SELECT id FROM old_relations WHERE kind = 'r');
    command text;
    old record;
BEGIN
    -- A kept table must not restrict other tables, or be published.
    FOREACH command IN ARRAY ARRAY(
        SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) FROM pg_constraint
        WHERE contype = 'f' AND conparentid = 0 AND ARRAY[conrelid, confrelid] && tables
        UNION ALL SELECT format('ALTER PUBLICATION %I DROP TABLE ONLY %s', pubname, prrelid::regclass)
        FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid WHERE prrelid = ANY (tables)
    ) LOOP
        EXECUTE command;
    END LOOP;

    FOR old IN SELECT o.*, relowner::regrole AS owner, concat_ws('_', aside, nullif(nspname, 'public')) AS schema
        FROM old_relations o JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid = relnamespace WHERE kind = 'r'
    LOOP
        EXECUTE format('CREATE SCHEMA IF NOT EXISTS %I AUTHORIZATION pg_database_owner', old.schema);
        EXECUTE format('GRANT USAGE ON SCHEMA %I TO %s', old.schema, old.owner);
        EXECUTE format('ALTER TABLE %s SET SCHEMA %I', old.name, old.schema);
        FOR command IN SELECT format('ALTER STATISTICS %s.%I SET SCHEMA %I', stxnamespace::regnamespace, stxname, old.schema)
            FROM pg_statistic_ext WHERE stxrelid = old.id
        LOOP
            EXECUTE command;
        END LOOP;
        INSERT INTO kept SELECT format('%s as %s', old.name, old.id::regclass) WHERE old.is_top;
    END LOOP;

    -- A table that was renamed still has the old names for its indexes and sequences.
    FOR old IN SELECT oid, name, relkind, format('%s_%s', left(relname, 12), oid) AS new_name
        FROM unnest(names) name JOIN pg_class ON oid = to_regclass(name) WHERE relkind IN ('i', 'I', 'S')
    LOOP
        EXECUTE format('ALTER TABLE %s RENAME TO %I', old.name, old.new_name);
        INSERT INTO kept VALUES (format('%s, of another table, as %s', old.name, old.oid::regclass));
    END LOOP;
END $$;

-- pg_dump expects that this schema exists.
CREATE PROCEDURE pg_temp.create_public() LANGUAGE plpgsql AS $$
BEGIN
    IF to_regnamespace('public') IS NULL THEN
        CREATE SCHEMA public AUTHORIZATION pg_database_owner;
        GRANT USAGE ON SCHEMA public TO PUBLIC;
        COMMENT ON SCHEMA public IS 'standard public schema';
    END IF;
END $$;

-- List what still uses the old tables, and continue their sequences.
CREATE PROCEDURE pg_temp.finish() LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO problems SELECT pg_describe_object(classid, objid, 0), 'still uses the kept table: create it again' FROM dependents;
    UPDATE problems SET object = replace(object, 'rule _RETURN on ', '');

    -- Other tables and systems may have the numbers that the old sequence has given out since then.
    PERFORM setval(seqrelid, last) FROM old_relations JOIN pg_sequence ON seqrelid = to_regclass(name),
        LATERAL (SELECT CASE WHEN kind = 'S' THEN pg_sequence_last_value(id) END AS last OFFSET 0) old
    WHERE sign(seqincrement) * (last::numeric - coalesce(pg_sequence_last_value(seqrelid), seqstart)) >= 0
        AND last BETWEEN seqmin AND seqmax;
END $$;
