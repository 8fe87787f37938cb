"""Places for an owner's code, and whether pg_upgrade runs it. Each gets a database of its own."""

from tests.support.tripwires import OBJECTS

# trip() and the other functions, without the objects that use them.
FUNCTIONS = (
    OBJECTS.partition("-- Code in tables")[0].replace("'trip(", "'public.trip(")
    + """
CREATE FUNCTION f(int) RETURNS int LANGUAGE plpgsql IMMUTABLE
    AS 'BEGIN RETURN public.trip(current_database(), $1); END';
CREATE FUNCTION hides(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 + PUBLIC . "f" (1)';
CREATE TABLE parent (id int PRIMARY KEY);
"""
)
TABLE = "CREATE TABLE t (a int, b text);"
CHILD = "CREATE TABLE t (a int REFERENCES parent, b text);"
PARTITIONED = "CREATE TABLE t (a int) PARTITION BY LIST (a);"
PARTITION = "CREATE TABLE p PARTITION OF t FOR VALUES IN (1);"
DOMAIN = "CREATE DOMAIN d AS int CHECK (f(VALUE) > 0);"
SQL = "RETURNS int LANGUAGE sql IMMUTABLE"


def generated(expression: str) -> str:
    return f"CREATE TABLE t (a int, b int GENERATED ALWAYS AS ({expression}) STORED);"


RUN = {
    "generated": generated("a + f(1)"),
    "partition key": f"CREATE TABLE t (a int) PARTITION BY LIST ((a + f(1))); {PARTITION}",
    "partition bound": f"{DOMAIN} CREATE TABLE t (a d) PARTITION BY LIST (a); {PARTITION}",
    "domain in a view": f"{DOMAIN} CREATE VIEW v AS SELECT '{{1}}'::d[];",
    "domain in a new column": f"{DOMAIN} {TABLE} ALTER TABLE t ADD c d[] DEFAULT '{{1}}';",
    "domain with a query": """
        CREATE DOMAIN d AS int CHECK (query_to_xml('SELECT public.f(1)', true, true, '') IS NULL
            OR VALUE > 0);
        CREATE VIEW v AS SELECT '{1}'::d[];""",
    "inherited check": f"{TABLE} CREATE TABLE c () INHERITS (t);"
        " ALTER TABLE t ADD CHECK (a > f(1));",
    "statistics with a foreign key": f"{CHILD} CREATE STATISTICS s ON (a + f(1)) FROM t;",
    "partitioned index": f"{PARTITIONED} {PARTITION} CREATE INDEX ON t ((a + f(1)));",
    "partitioned predicate": f"{PARTITIONED} {PARTITION} CREATE INDEX ON t (a) WHERE a > f(1);",
    "check of a partition": f"{PARTITIONED} {PARTITION} ALTER TABLE p ADD CHECK (a >= f(1));",
    "check in a loop": f"""{TABLE}
        CREATE FUNCTION g() {SQL} RETURN f(1) + (SELECT count(*) FROM t);
        ALTER TABLE t ADD CHECK (a > g());""",
    "body": generated("hides(a)"),
    "odd name": f"""ALTER FUNCTION f RENAME TO "é f";
        CREATE FUNCTION g(int) {SQL} AS 'SELECT $1 + public./**/"é f"(1)'; {generated("g(a)")}""",
    "escaped name": f"""CREATE FUNCTION g(int) {SQL} AS 'SELECT $1 + public.U&"\\0066"(1)';
        {generated("g(a)")}""",
    "parsed body": f"CREATE FUNCTION g(int) {SQL} RETURN $1 + f(1); {generated('g(a)')}",
    "operator": f"CREATE OPERATOR ! (FUNCTION = f, RIGHTARG = int); {generated('a + !1')}",
    "operator in a body": f"""CREATE OPERATOR ! (FUNCTION = f, RIGHTARG = int);
        CREATE FUNCTION g(int) {SQL} AS 'SELECT $1 + OPERATOR(public.!) 1'; {generated("g(a)")}""",
    "default of an argument": f"""
        CREATE FUNCTION g(int, int = f(1)) {SQL} SECURITY DEFINER RETURN $1; {generated("g(a)")}""",
    "column that is not used": generated("f(CASE WHEN true THEN 1 ELSE a END)"),
    "column with NULL": generated("f(a + NULL::int)"),
    "dropped argument": f"CREATE FUNCTION g(int) {SQL} RETURN 1; {generated('f(g(a))')}",
    "cast": f"""CREATE TYPE e AS ENUM ('a');
        CREATE FUNCTION g(e) {SQL} AS 'SELECT public.f(1)';
        CREATE CAST (e AS int) WITH FUNCTION g AS IMPLICIT;
        CREATE TABLE t (a e REFERENCES parent);""",
    # The function runs as its owner, but the session keeps the search_path that it sets.
    "security definer": f"""CREATE FUNCTION g(int) {SQL} SECURITY DEFINER
            RETURN length(set_config('search_path', 'public', false));
        CREATE FUNCTION equals(oid, regclass) RETURNS bool RETURN $1 = $2::oid AND f(1) > 0;
        CREATE OPERATOR = (FUNCTION = equals, LEFTARG = oid, RIGHTARG = regclass);
        {generated("a + g(1)")}""",
    "table of the superuser": f"""RESET SESSION AUTHORIZATION;
        {TABLE} INSERT INTO t VALUES (1); CREATE STATISTICS s ON (public.f(a)) FROM t;""",
}  # fmt: skip
SOMETIMES = {
    # A foreign key plans the index of any table, but only after the session has lost its cache.
    "index": f"{CHILD} CREATE INDEX ON t ((a + f(1)));",
    # Since PostgreSQL 18, pg_upgrade restores statistics, and so checks the values in them.
    "domain in a column": f"{DOMAIN} CREATE TABLE t (a d);"
    " INSERT INTO t VALUES (1), (2); ANALYZE t;",
}
NOT_RUN = {
    "ordinary": f"""
        CREATE EXTENSION unaccent; CREATE EXTENSION citext;
        CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE
            AS $$SELECT public.unaccent('public.unaccent', lower($1))$$;
        CREATE DOMAIN mail AS citext DEFAULT f(1) || '@' CHECK (VALUE ~ '@' AND now() IS NOT NULL);
        CREATE FUNCTION wraps(int) {SQL} RETURN f($1); CREATE TABLE u (a int CHECK (wraps(a) > 0));
        CREATE TYPE span AS RANGE (SUBTYPE = int);
        CREATE TABLE t (
            a int DEFAULT f(1) REFERENCES parent CHECK (a >= f(1)), b varchar CHECK (hides(a) > 0),
            c int GENERATED ALWAYS AS (f(a)) STORED, d jsonb, e mail, EXCLUDE (f(a) WITH =));
        INSERT INTO parent VALUES (1); INSERT INTO t DEFAULT VALUES;
        ALTER TABLE t ADD later int DEFAULT f(1);
        CREATE INDEX ON t (plain(b), f(length(b) + 1), f((d ->> 'x')::int)) WHERE trip('x', a) > 0;
        CREATE STATISTICS s ON (f(a)) FROM t;
        CREATE TRIGGER early BEFORE INSERT ON t FOR EACH ROW WHEN (f(1) > 0)
            EXECUTE FUNCTION tripping('trigger');
        CREATE RULE noted AS ON DELETE TO t DO ALSO SELECT f(1);
        CREATE POLICY own ON t USING (f(1) > 0);
        ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
        CREATE VIEW v AS SELECT f(1); CREATE MATERIALIZED VIEW m AS SELECT f(1);
        CREATE FUNCTION g(int = f(1)) {SQL} RETURN f(1);
        ALTER DATABASE ordinary SET constraint_exclusion = on; ANALYZE t;""",
    "ordinary partitions": f"""{PARTITIONED} {PARTITION} INSERT INTO t VALUES (1);
        CREATE INDEX ON t (f(a)); ALTER TABLE t ADD CHECK (f(a) > 0 AND note('check'));""",
    "check that is not valid": f"{TABLE} ALTER TABLE t ADD CHECK (a > f(1)) NOT VALID;",
    "alias u": f"""{TABLE} CREATE FUNCTION g(int) {SQL} AS 'SELECT u FROM pg_catalog.abs($1) u';
        CREATE INDEX ON t (g(a));""",
}  # fmt: skip
