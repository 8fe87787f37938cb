-- Run a statement with the rights of a role, inside the superuser's transaction. A login could not see
-- the roles and objects of that transaction, and the trial could not roll its work back.
--
-- A function can undo SET ROLE. So ANALYZE runs the statement, as the predicate of an index on a table of that
-- role. PostgreSQL then refuses other roles, deferred triggers and held cursors, and resets all parameters.
CREATE FUNCTION pg_temp.run() RETURNS bool LANGUAGE plpgsql
    AS $$BEGIN EXECUTE current_setting('pgha.statement'); RETURN true; END$$;
CREATE FUNCTION pg_temp.indexed(int) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN pg_temp.run(); END';
GRANT EXECUTE ON FUNCTION pg_temp.run, pg_temp.indexed TO PUBLIC;

-- The code of other roles that a definition could run. Without rows to check, these are immutable
-- functions and the constraints of domains.
CREATE FUNCTION pg_temp.code() RETURNS text LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
    SELECT string_agg(pg_describe_object(class, id, 0), ', ') FROM (
        SELECT p.tableoid, p.oid, proowner FROM pg_proc p JOIN pg_language l ON l.oid = prolang
        WHERE lanpltrusted AND provolatile = 'i'
        UNION SELECT t.tableoid, t.oid, typowner FROM pg_type t JOIN pg_constraint ON (contypid, contype) = (t.oid, 'c')
    ) AS code (class, id, author) JOIN pg_roles r ON r.oid = author WHERE NOT rolsuper $$;

CREATE PROCEDURE pg_temp.as_owner(owner text, kind text, place text, sql text, anyway bool)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    runner text;
    schemas oid[];
    lent text[];
    privilege text;
    code text;
    names text;
BEGIN
    -- The headings of a dump have spaces for line breaks.
    SELECT rolname, 'pg_temp.pgha_' || oid INTO STRICT owner, runner FROM pg_roles
    WHERE translate(rolname, chr(10) || chr(13), '  ') = owner;
    IF to_regclass(runner) IS NULL THEN
        PERFORM set_config('pgha.statement', 'SELECT', true);
        -- Statistics would leave a dead row in pg_statistic for each statement.
        EXECUTE format('CREATE TABLE %s AS SELECT 1 AS one; CREATE INDEX ON %1$s (one) WHERE pg_temp.indexed(one);'
                       ' ALTER TABLE %1$s ALTER one SET STATISTICS 0, OWNER TO %I', runner, owner);
    END IF;
    PERFORM set_config('pgha.statement', sql, true);
    BEGIN
        EXECUTE 'ANALYZE ' || runner;
        RETURN;
    EXCEPTION WHEN insufficient_privilege THEN
    END;

    -- A dump grants privileges last, and at the source, another role may have created the object.
    schemas := ARRAY(SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_' AND strpos(sql, oid::regnamespace || '.') > 0
                     AND NOT has_schema_privilege(owner, oid, 'USAGE'));
    -- The owner can name any schema in its text, so its code must find nothing to use there.
    code := CASE WHEN anyway OR schemas = '{}' THEN NULL WHEN kind = 'CHECK CONSTRAINT' THEN 'this constraint'
                 ELSE pg_temp.code() END;
    IF code IS NOT NULL THEN
        SELECT min(name) INTO privilege FROM (
            SELECT oid::regprocedure::text, proowner FROM pg_proc
            WHERE pronamespace = ANY (schemas) AND has_function_privilege(owner, oid, 'EXECUTE') AND (prosecdef
                OR prolang IN (SELECT oid FROM pg_language WHERE lanispl AND NOT lanpltrusted))
            UNION ALL SELECT oid::regclass::text, relowner FROM pg_class WHERE relnamespace = ANY (schemas)
            AND (has_table_privilege(owner, oid, 'DELETE, TRUNCATE, TRIGGER')
                 OR has_any_column_privilege(owner, oid, 'SELECT, INSERT, UPDATE'))
        ) AS usable (name, holder) WHERE NOT pg_has_role(owner, holder, 'USAGE');
        IF privilege IS NOT NULL THEN
            RAISE '% lacks USAGE on a schema, and with it, this code could use %: %. To accept this, add --anyway',
                owner, privilege, code;
        END IF;
    END IF;
    -- Without the strings and quoted names that could pass for one of the clauses below.
    names := regexp_replace(sql, $r$'[^']*'|("[^"(\n]*")|"[^"]*"$r$, '\1', 'g');
    lent := ARRAY(
        SELECT 'USAGE ON SCHEMA ' || unnest(schemas)::regnamespace
        UNION ALL SELECT 'CREATE ON SCHEMA ' || oid::regnamespace FROM pg_namespace
        WHERE nspname = place AND nspname !~ '^pg_' AND NOT has_schema_privilege(owner, oid, 'CREATE')
        UNION ALL SELECT 'REFERENCES ON ' || oid::regclass FROM pg_class WHERE kind = 'FK CONSTRAINT' AND relkind IN ('r', 'p')
        AND strpos(names, ' REFERENCES ' || oid::regclass || '(') > 0 AND NOT has_table_privilege(owner, oid, 'REFERENCES')
        UNION ALL SELECT 'EXECUTE ON FUNCTION ' || oid::regprocedure FROM pg_proc WHERE kind = 'TRIGGER'
        AND prorettype = 'trigger'::regtype AND strpos(names, ' EXECUTE FUNCTION ' || oid::regproc || '(') > 0
        AND NOT has_function_privilege(owner, oid, 'EXECUTE')
        UNION ALL SELECT format('USAGE ON FOREIGN SERVER %I', srvname) FROM pg_foreign_server WHERE kind = 'FOREIGN TABLE'
        AND strpos(translate(names, ';', chr(10)), format('%sSERVER %I%1$s', chr(10), srvname)) > 0
        AND NOT has_server_privilege(owner, oid, 'USAGE'));
    BEGIN
        FOREACH privilege IN ARRAY lent LOOP EXECUTE format('GRANT %s TO %I', privilege, owner); END LOOP;
        EXECUTE 'ANALYZE ' || runner;
        FOREACH privilege IN ARRAY lent LOOP EXECUTE format('REVOKE %s FROM %I', privilege, owner); END LOOP;
    EXCEPTION WHEN insufficient_privilege THEN
        -- Only a superuser can create it, such as a partition of another role's table. But an owner can also
        -- cause this error at will, so only kinds that read no rows are listed.
        code := CASE
            WHEN kind IN ('FUNCTION', 'PROCEDURE') AND sql !~ $r$'::("|[[:alnum:]_]+[.])$r$ THEN NULL  -- no constant of a user's type
            WHEN kind IN ('FUNCTION', 'PROCEDURE', 'AGGREGATE', 'DOMAIN', 'TABLE', 'FOREIGN TABLE', 'TABLE ATTACH',
                          'INDEX ATTACH', 'STATISTICS') THEN pg_temp.code()
            ELSE 'this ' || lower(kind) END;
        IF code IS NOT NULL AND NOT anyway THEN
            RAISE '%, and the superuser could run code of another role: %. To accept this, add --anyway', SQLERRM, code;
        END IF;
        EXECUTE sql;
    END;
END $$;
