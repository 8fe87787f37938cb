-- A bait in each name, option and parameter that an ordinary role can set. settable.py sets the
-- variables: `bait` is a name, `path` begins the names of files, and `round` selects a value of each parameter.
SET client_min_messages = error;
CREATE EXTENSION postgres_fdw SCHEMA public;
GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO :"owner";
SELECT format('GRANT %I TO %I', rolname, :'owner') FROM pg_roles WHERE rolname = 'pg_create_subscription' \gexec
SELECT FROM set_config('bait.name', :'bait', false) a, set_config('bait.path', :'path', false) b,
    set_config('bait.round', :'round', false) c;
SET SESSION AUTHORIZATION :"owner";

-- Names -----------------------------------------------------------------------------------------

CREATE SCHEMA :"bait";
SET search_path = :"bait";
COMMENT ON SCHEMA :"bait" IS :'bait';
COMMENT ON DATABASE :"DBNAME" IS :'bait';
CREATE COLLATION :"bait" (provider = icu, locale = 'und', version = :'bait');
\set enum 'enum' :bait
CREATE TYPE :"enum" AS ENUM (:'bait');
\set domain 'domain' :bait
CREATE DOMAIN :"domain" AS text DEFAULT :'bait';
CREATE UNLOGGED TABLE :"bait" (:"bait" smallserial CONSTRAINT :"domain" CHECK (true), other text);
INSERT INTO :"bait" DEFAULT VALUES;
\set key 'key' :bait
CREATE TABLE :"key" (:"bait" serial PRIMARY KEY);
CREATE STATISTICS :"bait" ON :"bait", other FROM :"bait";
CREATE POLICY :"bait" ON :"bait" USING (true);
CREATE RULE :"bait" AS ON DELETE TO :"bait" DO ALSO NOTHING;
CREATE FUNCTION :"bait"() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER :"bait" AFTER UPDATE ON :"bait" REFERENCING OLD TABLE :"bait" NEW TABLE :"key"
    EXECUTE FUNCTION :"bait"(:'bait');
SELECT format('CREATE FUNCTION %1$I(%1$I text, text) RETURNS text LANGUAGE sql SET search_path = %1$I AS %2$L',
    :'bait', format('SELECT %L', :'bait')) \gexec
CREATE AGGREGATE :"key" (text) (sfunc = :"bait", stype = text, initcond = :'bait',
    msfunc = :"bait", minvfunc = :"bait", mstype = text, minitcond = :'bait');
CREATE CONVERSION :"bait" FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8;
CREATE TEXT SEARCH CONFIGURATION :"bait" (COPY = simple);
CREATE TEXT SEARCH DICTIONARY :"bait" (template = simple);
CREATE PUBLICATION :"bait" FOR TABLE :"key";
CREATE EXTENSION citext SCHEMA :"bait";
CREATE SERVER :"bait" TYPE :'bait' VERSION :'bait' FOREIGN DATA WRAPPER postgres_fdw;
CREATE USER MAPPING FOR CURRENT_USER SERVER :"bait";
\set far 'far' :bait
CREATE FOREIGN TABLE :"far" (:"bait" int OPTIONS (column_name :'bait')) SERVER :"bait" OPTIONS (table_name :'bait');

-- Options and parameters: whatever PostgreSQL accepts ---------------------------------------------

DO $$
DECLARE
    bait text := current_setting('bait.name');
    path text := current_setting('bait.path');
    round int := current_setting('bait.round');
    texts text[] := ARRAY[bait || chr(233), quote_ident(bait || chr(233))];
    statement text;
BEGIN
    FOR statement IN
        SELECT format('ALTER %s %I OPTIONS (%I %L)', object, bait, option, (ARRAY[path || '.option'] || texts)[1 + round % 3])
        FROM unnest(ARRAY['SERVER', 'USER MAPPING FOR CURRENT_USER SERVER']) object,
            string_to_table(current_setting('bait.options'), ' ') option
        UNION ALL SELECT format('ALTER %s SET %I = %L', object, name, choices[1 + round % cardinality(choices)])
        FROM pg_settings, unnest(ARRAY['ROLE CURRENT_USER', format('DATABASE %I', current_database())]) object,
            LATERAL (SELECT CASE vartype
                WHEN 'bool' THEN ARRAY[(NOT boot_val::bool)::text]
                WHEN 'enum' THEN enumvals
                WHEN 'string' THEN ARRAY[path || '.parameter'] || texts
                -- For most limits, the lowest value means that there is none.
                ELSE ARRAY[min_val, max_val, '1'] END) AS options (choices)
        WHERE context = 'user'
    LOOP
        BEGIN
            EXECUTE statement;
        EXCEPTION WHEN OTHERS THEN -- PostgreSQL refuses this value
        END;
    END LOOP;
END $$;

-- Before PostgreSQL 16, only a superuser can subscribe.
SELECT format('CREATE SUBSCRIPTION %1$I CONNECTION %2$L PUBLICATION %1$I WITH (connect = false, slot_name = NONE)',
    :'bait', format('password=a passfile=%1$s.option sslrootcert=%1$s.option', :'path'))
FROM pg_roles WHERE rolname = 'pg_create_subscription' \gexec
