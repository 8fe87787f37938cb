"""The code of other roles that pg_upgrade or the script of an extension would run as the superuser.

PostgreSQL has no other way to do these two jobs. The queries only read catalogs.
"""

import json

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.each_database import EachDatabase, reading_psql
from pgha.model.postgres import session


class CodeInUpgrade(EachDatabase[str]):
    """Return the functions that pg_upgrade can run as the superuser, each with its place.

    pg_upgrade reads no rows, but it plans expressions. The planner runs an immutable function whose
    arguments are constant. It also plans the defaults of arguments, and the bodies of functions in
    SQL. These may be mere text, in which only a name with a schema can mean another function.
    SECURITY DEFINER does not help: the session keeps a search_path that such a function sets.
    tests/operations/test_owners_code.py compares the places with what pg_upgrade does.
    """

    query = r"""
SET jit = off;
WITH RECURSIVE owned AS (
    SELECT p.* FROM pg_proc p
    JOIN pg_roles r ON r.oid = proowner JOIN pg_language l ON l.oid = prolang
    WHERE lanpltrusted AND NOT rolsuper),
-- A check is planned for a partition, or if a loop of dependencies separates it from its table.
needs (id, class, object) AS (
    SELECT c.oid, refclassid, refobjid
    FROM pg_constraint c JOIN pg_depend ON (classid, objid) = (c.tableoid, c.oid)
    WHERE contype = 'c' AND (refclassid, refobjid) <> ('pg_class'::regclass, conrelid)
    UNION SELECT id, refclassid, refobjid
    FROM needs JOIN pg_depend ON (classid, objid) = (class, object)),
planned_check AS (
    SELECT tableoid, * FROM pg_constraint WHERE contype = 'c' AND (contypid <> 0
    OR conrelid IN (SELECT inhrelid FROM pg_inherits UNION SELECT inhparent FROM pg_inherits)
    OR oid IN (SELECT id FROM needs WHERE class = 'pg_class'::regclass
        OR (class, object) IN (SELECT tableoid, oid FROM pg_type WHERE typtype IN ('c', 'd'))))),
expression (class, id, relation, tree) AS (
    SELECT tableoid, oid, conrelid, conbin::text FROM planned_check
    UNION ALL SELECT tableoid, oid, stxrelid, stxexprs::text FROM pg_statistic_ext
    UNION ALL SELECT 'pg_class'::regclass, partrelid, partrelid, partexprs::text
    FROM pg_partitioned_table
    UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid, concat(indexprs, indpred)
    FROM pg_index
    UNION ALL SELECT d.tableoid, d.oid, adrelid, adbin::text FROM pg_attrdef d
    JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''),
-- "@" replaces what cannot become a constant: a column, and PostgreSQL's own functions of it.
reduced (class, id, tree) AS (
    SELECT class, id, regexp_replace(
        regexp_replace(tree, '{VAR [^{}]*}', '@', 'g'),
        '{CONST [^{}]* :constisnull false [^{}]*}', 'constant', 'g')
    FROM expression WHERE tree ~ 'funcid \d{5}'
    UNION SELECT class, id, regexp_replace(tree,
        '{(RELABELTYPE|COERCEVIAIO|(FUNCEXPR :funcid|OPEXPR :opno) \d{1,4}) [^{}]*@[^{}]*}',
        '@', 'g')
    FROM reduced),
folded AS (
    SELECT class, id, call[1]::oid AS function
    FROM (SELECT DISTINCT ON (class, id) * FROM reduced ORDER BY class, id, length(tree)) shortest,
         regexp_matches(tree, 'funcid (\d+) [^{}@]*[{}]', 'g') call),
-- Each constant of a domain is checked, also in the statistics of a column.
-- ANALYZE computes expressions as the owner of their table.
-- A virtual column may stand for a constant.
called (class, id, function, is_run) AS (
    SELECT class, id, call[1]::oid, c.oid IS NULL OR rolsuper OR EXISTS (
        SELECT FROM pg_attribute WHERE attrelid = relation AND attgenerated = 'v')
    FROM expression LEFT JOIN pg_class c ON c.oid = relation
    LEFT JOIN pg_roles r ON r.oid = relowner, regexp_matches(tree, 'funcid (\d+)', 'g') call
    UNION SELECT tableoid, oid, castfunc, true FROM pg_cast
    UNION SELECT tableoid, oid, amproc, true FROM pg_amproc),
-- Of a name, only the first word is compared, and only as much as PostgreSQL keeps of it.
-- OPERATOR() and U&"" hide a name.
inlined (function, word) AS MATERIALIZED (
    SELECT oid, left(word, 60) FROM owned, concat(pg_get_expr(proargdefaults, 0), ' ', CASE
        WHEN prolang = 14 AND NOT prosecdef AND proconfig IS NULL
        THEN concat(prosrc, pg_get_function_sqlbody(oid)) END) text,
        regexp_split_to_table(
            replace(lower(text COLLATE "C"), 'u&"', ' operator '), '[^a-z0-9_]') word
    WHERE oid IN (SELECT function FROM called) AND text LIKE '%.%'),
found AS (
    SELECT class, id, function FROM called JOIN owned ON oid = function
    WHERE is_run OR provolatile = 'i' AND (class, id, function) IN (TABLE folded)
    UNION SELECT class, id, function FROM called JOIN inlined USING (function)
    WHERE word = 'operator' OR word IN (
        SELECT left(substring(lower(proname), '^[a-z0-9_]*'), 60) FROM owned)
    -- A domain needs no function of its own: query_to_xml runs any query.
    UNION SELECT class, id, function FROM called JOIN pg_proc p ON p.oid = function
    JOIN pg_constraint c ON (c.tableoid, c.oid) = (class, id)
    WHERE contypid <> 0 AND (provolatile = 'v' OR proname LIKE '%\_to\_xml%'))
SELECT to_json(format('%s: %s in %s',
    current_database(), function::regprocedure, pg_describe_object(class, id, 0)))
FROM found
"""


class CodeInExtension(Fact[list[str] | None]):
    """Return the functions and operators of other roles that an extension's scripts may call.

    They have a name that the scripts use, and are in a schema that the scripts search.
    """

    query = r"""
WITH RECURSIVE needed (name) AS (
    SELECT :'extension'::name COLLATE "C"
    UNION SELECT unnest(requires) FROM needed JOIN pg_available_extension_versions USING (name)),
extension AS (
    SELECT name, installed_version, default_version, coalesce(
        (SELECT nspname FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace
         WHERE extname = name), schema, 'public') AS schema
    FROM needed JOIN pg_available_extensions USING (name)
    JOIN pg_available_extension_versions v USING (name) WHERE version = default_version),
file AS (
    SELECT folder || file AS location, split_part(file, '--', 1) AS name,
           substring(file, '--(.*)[.]sql$') AS versions
    FROM pg_config, concat(setting, '/extension/') folder, pg_ls_dir(folder) file
    WHERE name = 'SHAREDIR'),
route AS (
    SELECT name, coalesce(path, default_version) AS path
    FROM extension LEFT JOIN pg_extension_update_paths(name) ON target = default_version
    AND (source = installed_version
         OR installed_version IS NULL AND (name, source) IN (SELECT name, versions FROM file))
    UNION SELECT name, default_version FROM extension),
-- The name after AGGREGATE is no call.
script AS MATERIALIZED (
    SELECT regexp_replace(lower(encode(pg_read_binary_file(location), 'escape')),
                          '--[^\n]*|pg_catalog[.]\w+|\maggregate +\w+', '', 'g') AS text
    FROM file WHERE EXISTS (SELECT FROM route WHERE route.name = file.name
                            AND strpos('--' || path || '--', '--' || versions || '--') > 0)),
-- A script has no value of these types. PostgreSQL takes a literal for one of them only if another
-- argument fits better than in all other candidates.
private_enum AS (
    SELECT t.oid FROM pg_type t JOIN pg_roles r ON r.oid = typowner
    WHERE typtype = 'e' AND NOT rolsuper
    EXCEPT SELECT casttarget FROM pg_cast WHERE castcontext = 'i'
    EXCEPT SELECT objid FROM pg_depend WHERE classid = 'pg_type'::regclass AND deptype = 'e'),
candidate (class, id, schema, owner, is_named) AS (
    SELECT tableoid, oid, pronamespace, proowner, lower(proname) IN (
        SELECT (regexp_matches(text, '(\w+)"?\s*[(]', 'g'))[1] FROM script)
    FROM pg_proc WHERE pronargs = 0 OR NOT proargtypes::oid[] <@ ARRAY(TABLE private_enum)
    UNION ALL SELECT tableoid, oid, oprnamespace, oprowner,
        oprname IN (SELECT oprname FROM pg_operator WHERE oid < 16384)
        OR EXISTS (SELECT FROM script WHERE strpos(text, oprname) > 0)
    FROM pg_operator o WHERE NOT (ARRAY[oprleft, oprright] && ARRAY(TABLE private_enum)
        AND ARRAY[oprleft, oprright] <@ ARRAY(TABLE private_enum UNION SELECT oprleft
            FROM pg_operator WHERE oid < 16384 AND oprname = o.oprname AND oprleft = oprright)))
SELECT coalesce(json_agg(pg_describe_object(class, id, 0) ORDER BY id), '[]')
FROM candidate JOIN pg_roles r ON r.oid = owner JOIN pg_namespace n ON n.oid = schema
WHERE NOT rolsuper AND nspname IN (SELECT schema FROM extension)
AND (is_named OR NOT EXISTS (TABLE script))
"""

    @override
    def command(self, psql: str, port: int, database: str, extension: str) -> StringCommand:
        return StringCommand(
            "cd / && printf %s", QuoteString(self.query), "|", reading_psql(psql, port),
            "-d", QuoteString(session.dbname(database)),
            "-v", QuoteString(f"extension={extension}"), "2>/dev/null || echo null",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[str] | None:
        names: list[str] | None = json.loads(output[-1])
        return names
