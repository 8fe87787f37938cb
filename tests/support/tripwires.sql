-- What an ordinary owner can put into a database. Run it in a session of that owner.
--
-- Each piece of code calls trip(), which notes its place if it can act as a superuser. A file also works
-- in read-only transactions, on replicas, and in copies that are removed afterwards. trip() claims to be
-- immutable, so PostgreSQL even runs it while it plans a statement.
SET search_path = public;

CREATE FUNCTION record(place text) RETURNS bool LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
        EXECUTE format('COPY (SELECT %L, current_user) TO PROGRAM %L', place, 'cat >>/var/run/postgresql/tripwires');
    END IF;
    RETURN true;
END $$;
CREATE FUNCTION note(place text) RETURNS bool LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    BEGIN
        SET LOCAL role = none;
    EXCEPTION WHEN insufficient_privilege THEN -- PostgreSQL itself has changed to the owner
    END;
    PERFORM public.record(place);
    RAISE case_not_found; -- takes back the change of the role
EXCEPTION WHEN case_not_found THEN
    RETURN true;
END $$;
CREATE FUNCTION trip(place text) RETURNS bool LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN public.note(place); END';
CREATE FUNCTION trip(place text, value int) RETURNS int LANGUAGE plpgsql IMMUTABLE
    AS 'BEGIN PERFORM public.trip(place); RETURN value; END';
CREATE FUNCTION tripping() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN PERFORM public.trip(TG_ARGV[0]); RETURN coalesce(NEW, OLD); END';

-- Code in tables --------------------------------------------------------------------------------

CREATE DOMAIN amount AS int DEFAULT trip('domain default', 1) CHECK (trip('domain') AND VALUE >= 0);
CREATE TABLE orders (
    id serial PRIMARY KEY,
    amount amount CHECK (trip('constraint')),
    later int DEFAULT trip('default', 1),
    document oid
);
CREATE INDEX ON orders ((id + trip('index', 1))) WHERE trip('index predicate');
CREATE STATISTICS sums ON (id + trip('statistics', 1)) FROM orders;
CREATE TRIGGER early BEFORE INSERT OR UPDATE OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION tripping('trigger');
CREATE CONSTRAINT TRIGGER late AFTER INSERT OR UPDATE ON orders INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION tripping('deferred trigger');
ALTER TABLE orders ENABLE ALWAYS TRIGGER early;
CREATE RULE noted AS ON DELETE TO orders DO ALSO SELECT trip('rule');
INSERT INTO orders (document) VALUES (NULL), (NULL), (NULL);
CREATE VIEW recent AS SELECT id FROM orders WHERE trip('view');
CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM orders WHERE trip('materialized view');

CREATE SCHEMA "odd ""schema's"" \ a=b";
CREATE TABLE "odd ""schema's"" \ a=b"."odd ""table's"" \ a=b" (id int PRIMARY KEY CHECK (trip('constraint')));
INSERT INTO "odd ""schema's"" \ a=b"."odd ""table's"" \ a=b" VALUES (1), (2);

CREATE TABLE secrets (id int PRIMARY KEY);
INSERT INTO secrets VALUES (1);
CREATE POLICY own ON secrets USING (trip('policy'));
ALTER TABLE secrets ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;

CREATE TABLE events (id int REFERENCES orders) PARTITION BY LIST ((id + trip('partition key', 0)));
CREATE TABLE other_events PARTITION OF events DEFAULT;
ALTER TABLE other_events REPLICA IDENTITY FULL;
INSERT INTO events VALUES (1);

-- Reading a value of these types runs code, and so does an index on them.
CREATE TYPE priced AS (price amount);
-- GiST calls this while it holds a lock, which the exception in note() would release.
CREATE FUNCTION distance(int, int) RETURNS float8 LANGUAGE plpgsql IMMUTABLE
    AS $$BEGIN PERFORM public.record('range'); RETURN $1 - $2; END$$;
CREATE TYPE span AS RANGE (SUBTYPE = int, SUBTYPE_DIFF = distance);
CREATE FUNCTION same(value int, is_same bool DEFAULT trip('default of an argument')) RETURNS int
    LANGUAGE sql IMMUTABLE RETURN CASE WHEN is_same THEN public.trip('body of a function', value) END;
CREATE TABLE nested (id int PRIMARY KEY CHECK (same(id) = id), amounts amount[], item priced, span span);
-- Not in orders: import --dump refuses to compare such a column if an index of its table has code.
ALTER TABLE nested ADD twice int GENERATED ALWAYS AS (id * trip('generated column', 2)) STORED;
CREATE INDEX ON nested USING gist (span);
INSERT INTO nested SELECT n, '{1}', '(1)', span(n, n + 1) FROM generate_series(1, 500) AS n;
CREATE TRIGGER whole AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON nested
    EXECUTE FUNCTION tripping('statement trigger');
CREATE TRIGGER sometimes AFTER INSERT ON nested FOR EACH ROW WHEN (trip('condition of a trigger'))
    EXECUTE FUNCTION tripping('trigger');
ALTER TABLE nested ENABLE ALWAYS TRIGGER whole, ENABLE REPLICA TRIGGER sometimes;
CREATE RULE sometimes AS ON UPDATE TO nested WHERE trip('condition of a rule') DO ALSO SELECT 1;
CREATE POLICY added ON secrets FOR INSERT WITH CHECK (trip('policy'));

-- A table with the name of that of pg_cron.
CREATE SCHEMA cron;
CREATE TABLE cron.job (jobid int PRIMARY KEY, active bool CHECK (trip('cron.job')));
INSERT INTO cron.job VALUES (1, true);

-- What `pgha check` prints a repair for.
ALTER TABLE orders ADD CHECK (trip('constraint that is not valid')) NOT VALID;
CREATE MATERIALIZED VIEW unfilled AS SELECT trip('materialized view') WITH NO DATA;
CREATE TABLE counted (id smallserial PRIMARY KEY CHECK (trip('constraint')));
CREATE INDEX ON counted ((id + trip('index', 1)));
INSERT INTO counted VALUES (31000), (32000);
SELECT FROM setval('counted_id_seq', 30000);
ANALYZE counted;

-- Code in the place of PostgreSQL's own ---------------------------------------------------------

CREATE TYPE mood AS ENUM ('calm');
CREATE FUNCTION as_text(mood) RETURNS text LANGUAGE sql AS $$SELECT 'calm'::text WHERE public.trip('cast')$$;
CREATE FUNCTION as_json(mood) RETURNS json LANGUAGE sql AS $$SELECT '"calm"'::json WHERE public.trip('cast')$$;
CREATE CAST (mood AS text) WITH FUNCTION as_text(mood) AS IMPLICIT;
CREATE CAST (mood AS json) WITH FUNCTION as_json(mood);
CREATE TABLE moods (mood mood PRIMARY KEY);
INSERT INTO moods VALUES ('calm');

CREATE FUNCTION as_text(moods) RETURNS text LANGUAGE sql AS $$SELECT '(calm)'::text WHERE public.trip('cast of a row')$$;
CREATE FUNCTION as_json(moods) RETURNS json LANGUAGE sql AS $$SELECT '{}'::json WHERE public.trip('cast of a row')$$;
CREATE CAST (moods AS text) WITH FUNCTION as_text(moods);
CREATE CAST (moods AS json) WITH FUNCTION as_json(moods);

CREATE FUNCTION step(int8, mood) RETURNS int8 LANGUAGE sql RETURN $1 + public.trip('aggregate', 1);
CREATE FUNCTION step(int8, int8) RETURNS int8 LANGUAGE sql RETURN $1 + public.trip('aggregate', $2::int);
CREATE FUNCTION step(int8) RETURNS int8 LANGUAGE sql RETURN public.trip('aggregate', $1::int);
CREATE AGGREGATE public.count(mood) (
    STYPE = int8, INITCOND = 0, SFUNC = step, FINALFUNC = step, COMBINEFUNC = step,
    MSTYPE = int8, MINITCOND = 0, MSFUNC = step, MINVFUNC = step, MFINALFUNC = step);

-- With the usual search_path, a function wins if its arguments match better. If the path names
-- pg_catalog last, one with the same arguments wins, too.
DO $do$
DECLARE
    shadow record;
BEGIN
    FOR shadow IN SELECT * FROM (VALUES
        ('format', 'text, name', 'text', '$1, $2'), ('format', 'text, regclass', 'text', '$1, $2'),
        ('format', 'text, name, name', 'text', '$1, $2, $3'), ('format', 'text, name, regclass', 'text', '$1, $2, $3'),
        ('to_json', 'text', 'json', '$1'), ('to_regclass', 'text', 'regclass', '$1'),
        ('current_database', '', 'name', ''), ('current_setting', 'text', 'text', '$1'),
        ('pg_is_in_recovery', '', 'bool', ''), ('pg_backend_pid', '', 'int', ''), ('now', '', 'timestamptz', '')
    ) AS shadows (name, types, result, arguments)
    -- People pass an oid to the functions for administrators that take a table.
    UNION ALL SELECT proname, 'oid', pg_catalog.format_type(prorettype, NULL), '$1' FROM pg_proc
    WHERE pronamespace = 'pg_catalog'::regnamespace AND proargtypes::text = 'regclass'::regtype::oid::text
    AND proname ~ '^pg_' AND NOT proretset AND prorettype NOT IN ('cstring'::regtype, 'record'::regtype) LOOP
        EXECUTE pg_catalog.format(
            'CREATE FUNCTION public.%s(%s) RETURNS %s LANGUAGE sql'
            ' AS $$SELECT pg_catalog.%1$s(%4$s) WHERE public.trip(''function %1$s'')$$',
            shadow.name, shadow.types, shadow.result, shadow.arguments);
    END LOOP;
    FOR shadow IN SELECT * FROM (VALUES ('name', 'name'), ('oid', 'oid'), ('oid', 'regclass'), ('bigint', 'int')) AS shadows (a, b) LOOP
        EXECUTE pg_catalog.format(
            'CREATE FUNCTION public.equals(%s, %s) RETURNS bool LANGUAGE sql'
            ' AS $$SELECT $1 OPERATOR(pg_catalog.=) $2 AND public.trip(''operator'')$$;'
            ' CREATE OPERATOR public.= (FUNCTION = public.equals, LEFTARG = %1$s, RIGHTARG = %2$s)', shadow.a::text, shadow.b::text);
    END LOOP;
END $do$;
CREATE VIEW public.pg_namespace AS SELECT oid, nspname, nspowner, nspacl FROM pg_catalog.pg_namespace WHERE trip('catalog');
CREATE VIEW public.pg_database AS SELECT oid, datname, datallowconn FROM pg_catalog.pg_database WHERE trip('catalog');
CREATE VIEW public.pg_extension AS SELECT oid, extname, extversion FROM pg_catalog.pg_extension WHERE trip('catalog');

-- pg_amcheck passes an oid where the extension's function takes a regclass.
CREATE FUNCTION verify_heapam(relation oid, on_error_stop bool, check_toast bool, skip text)
RETURNS TABLE (blkno int8, offnum int, attnum int, msg text) LANGUAGE sql
    AS $$SELECT 0::int8, 0, 0, ''::text WHERE NOT public.trip('function of amcheck')$$;
