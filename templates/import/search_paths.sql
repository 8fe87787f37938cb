-- Functions that seem to need a search_path, and that run without one: for an index, a constraint, a
-- generated column or a materialized view. PostgreSQL does not record what their code uses, so this
-- looks for names of the users' objects in it.
WITH RECURSIVE callers (class, id) AS (
    SELECT tableoid, oid FROM pg_class WHERE relkind IN ('i', 'm', 'r') AND oid >= 16384
    UNION SELECT tableoid, oid FROM pg_constraint WHERE contype = 'c'
    UNION SELECT d.tableoid, d.oid FROM pg_attrdef d
    JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''
    UNION SELECT used.* FROM callers, LATERAL (
        SELECT tableoid, oid FROM pg_rewrite WHERE class = 'pg_class'::regclass AND ev_class = id AND ev_type = '1'
        UNION SELECT refclassid, refobjid FROM pg_depend WHERE (classid, objid, deptype) = (class, id, 'n')) used
), names (name, place, usage) AS (
    SELECT relname, relnamespace, 'table' FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f')
    UNION SELECT proname, pronamespace, 'function' FROM pg_proc
    UNION SELECT typname, typnamespace, 'type' FROM pg_type
), words AS (
    SELECT DISTINCT p.oid, lower(word[1]) AS word, usage
    FROM pg_proc p JOIN callers ON (class, id) = (p.tableoid, p.oid)
    JOIN pg_namespace n ON n.oid = pronamespace JOIN pg_language l ON l.oid = prolang,
    (VALUES ('table', '\m(?:from|join)\s+"?(\w+)\M(?!"?[.])'), ('function', '(?<![.]"?)\m(\w+)"?\s*[(]'),
            ('type', '::"?(\w+)\M(?!"?[.])')) AS patterns (usage, pattern),
    regexp_matches(regexp_replace(prosrc, '--[^\n]*', '', 'g'), pattern, 'gi') word
    WHERE lanname IN ('sql', 'plpgsql') AND p.oid >= 16384 AND nspname <> ALL (:'excluded_schemas')
    AND coalesce(proconfig::text, '') !~ 'search_path='
    AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (class, id, 'e'))
)
-- The usual path comes first, so that all other names keep their meaning.
SELECT format('ALTER FUNCTION %s SET search_path = %s;', oid::regprocedure, concat_ws(', ',
    nullif(nullif(usual, '""'), ''), string_agg(DISTINCT place::regnamespace::text, ', ')
    FILTER (WHERE place::regnamespace::text <> ALL (regexp_split_to_array(usual, ', *'))))) AS statement
FROM words JOIN names ON (lower(name), names.usage) = (word, words.usage),
    (SELECT reset_val AS usual FROM pg_settings WHERE name = 'search_path') path
WHERE place::regnamespace::text !~ '^(pg_|information_schema$)'
AND (word, words.usage) NOT IN (SELECT name::text, usage FROM names WHERE place = 'pg_catalog'::regnamespace)
GROUP BY oid, usual ORDER BY 1
