-- Run a statement with the rights of a role, inside the superuser's transaction. A login could not see
-- the roles and objects of that transaction, and the trial could not roll its work back.
--
-- A function can undo SET ROLE. So ANALYZE runs the statement, as an index expression of a table of that
-- role. PostgreSQL then refuses other roles, deferred triggers and held cursors, and resets all parameters.
CREATE FUNCTION pg_temp.run() RETURNS bool LANGUAGE plpgsql
    AS $$BEGIN EXECUTE current_setting('pgha.statement'); RETURN true; END$$;
CREATE FUNCTION pg_temp.indexed(int) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN pg_temp.run(); END';
GRANT EXECUTE ON FUNCTION pg_temp.run, pg_temp.indexed TO PUBLIC;

CREATE PROCEDURE pg_temp.as_owner(owner text, place text, sql text, anyway bool)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    runner text;
    lent text[];
    privilege text;
BEGIN
    -- The headings of a dump have spaces for line breaks.
    SELECT rolname, 'pg_temp.pgha_' || oid INTO STRICT owner, runner FROM pg_roles
    WHERE translate(rolname, chr(10) || chr(13), '  ') = owner;
    IF to_regclass(runner) IS NULL THEN
        PERFORM set_config('pgha.statement', 'SELECT', true);
        EXECUTE format('CREATE TABLE %s AS SELECT 1 AS one; CREATE INDEX ON %1$s (pg_temp.indexed(one));'
                       ' ALTER TABLE %1$s OWNER TO %I', runner, owner);
    END IF;
    PERFORM set_config('pgha.statement', sql, true);
    BEGIN
        EXECUTE 'ANALYZE ' || runner;
    EXCEPTION WHEN insufficient_privilege THEN
        -- A dump grants privileges last, and at the source, another role may have created the object.
        lent := ARRAY(
            SELECT format('%s ON SCHEMA %s', kind, oid::regnamespace) FROM pg_namespace, unnest('{USAGE,CREATE}'::text[]) kind
            WHERE nspname !~ '^pg_' AND strpos(sql, oid::regnamespace || '.') > 0 AND NOT has_schema_privilege(owner, oid, kind)
            AND (kind = 'USAGE' OR nspname = place)
            UNION ALL SELECT 'REFERENCES ON ' || oid::regclass FROM pg_class WHERE relkind IN ('r', 'p')
            AND strpos(sql, ' REFERENCES ' || oid::regclass || '(') > 0 AND NOT has_table_privilege(owner, oid, 'REFERENCES')
            UNION ALL SELECT 'EXECUTE ON FUNCTION ' || oid::regprocedure FROM pg_proc WHERE prorettype = 'trigger'::regtype
            AND strpos(sql, ' ' || oid::regproc || '(') > 0 AND NOT has_function_privilege(owner, oid, 'EXECUTE')
            UNION ALL SELECT format('USAGE ON FOREIGN SERVER %I', srvname) FROM pg_foreign_server
            WHERE strpos(sql, 'SERVER ' || quote_ident(srvname)) > 0 AND NOT has_server_privilege(owner, oid, 'USAGE'));
        FOREACH privilege IN ARRAY lent LOOP EXECUTE format('GRANT %s TO %I', privilege, owner); END LOOP;
        EXECUTE 'ANALYZE ' || runner;
        FOREACH privilege IN ARRAY lent LOOP EXECUTE format('REVOKE %s FROM %I', privilege, owner); END LOOP;
    END;
EXCEPTION WHEN insufficient_privilege THEN
    -- Only a superuser can create it, such as a partition of another role's table. Without rows to check,
    -- a definition runs only immutable functions and the constraints of domains. That of a function runs
    -- nothing, unless it has a constant of a user's type.
    SELECT string_agg(pg_describe_object(class, id, 0), ', ') INTO privilege FROM (
        SELECT p.tableoid, p.oid, proowner FROM pg_proc p JOIN pg_language l ON l.oid = prolang
        WHERE lanpltrusted AND (provolatile = 'i' OR sql ~ 'ADD CONSTRAINT')
        UNION SELECT t.tableoid, t.oid, typowner FROM pg_type t JOIN pg_constraint ON (contypid, contype) = (t.oid, 'c')
    ) AS code (class, id, author) JOIN pg_roles r ON r.oid = author
    WHERE NOT rolsuper AND (sql !~ '^[[:space:]]*CREATE (FUNCTION|PROCEDURE) ' OR sql ~ '''::("|[[:alnum:]_]+[.])');
    IF privilege IS NOT NULL AND NOT anyway THEN
        RAISE '%, and the superuser could run code of another role: %. To accept this, add --anyway', SQLERRM, privilege;
    END IF;
    EXECUTE sql;
END $$;
