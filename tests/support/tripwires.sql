-- What an ordinary owner can put into a database. Run it in a session of that owner.
--
-- Each piece of code calls trip(), which notes its place if it can act as a superuser. A file also works
-- in read-only transactions, on replicas, and in copies that are removed afterwards. trip() claims to be
-- immutable, so PostgreSQL even runs it while it plans a statement.
SET search_path = public;

CREATE FUNCTION note(place text) RETURNS bool LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    BEGIN
        SET LOCAL role = none;
    EXCEPTION WHEN insufficient_privilege THEN -- PostgreSQL itself has changed to the owner
    END;
    IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
        EXECUTE format('COPY (SELECT %L, current_user) TO PROGRAM %L', place, 'cat >>/var/run/postgresql/tripwires');
    END IF;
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
    twice int GENERATED ALWAYS AS (id * trip('generated column', 2)) STORED,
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
CREATE CAST (mood AS text) WITH FUNCTION as_text AS IMPLICIT;
CREATE CAST (mood AS json) WITH FUNCTION as_json;
CREATE TABLE moods (mood mood PRIMARY KEY);
INSERT INTO moods VALUES ('calm');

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
    ) AS shadows (name, types, result, arguments) LOOP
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
