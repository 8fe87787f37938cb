"""A new owner of a database or schema also gets what is in it.

PostgreSQL changes only the database or schema itself, so the new owner could not read its tables.
REASSIGN OWNED does not help: it also gives away other databases, and refuses to work for postgres.
"""

from collections.abc import Iterator

from pgha.model.sql import Statement, literal, name_of

# What is left out belongs to an extension, or follows the owner of its table. The function of an
# event trigger runs as the role that has fired it, so its owner could become a superuser.
_OWNED = """
SELECT format('ALTER %s %s OWNER TO %I', replace(type, 'statistics object', 'statistics'),
              identity, {new}) FROM (
    SELECT 'pg_class'::regclass, oid, relnamespace FROM pg_class
    WHERE relowner = {old} AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
    UNION ALL SELECT 'pg_proc'::regclass, oid, pronamespace FROM pg_proc
    WHERE proowner = {old} AND prorettype <> 'event_trigger'::regtype
    UNION ALL SELECT 'pg_type'::regclass, oid, typnamespace FROM pg_type
    WHERE typowner = {old} AND typtype IN ('c', 'd', 'e', 'r')
    UNION ALL SELECT 'pg_namespace'::regclass, oid, oid FROM pg_namespace WHERE nspowner = {old}
    UNION ALL SELECT tableoid, oid, collnamespace FROM pg_collation WHERE collowner = {old}
    UNION ALL SELECT tableoid, oid, oprnamespace FROM pg_operator WHERE oprowner = {old}
    UNION ALL SELECT tableoid, oid, stxnamespace FROM pg_statistic_ext WHERE stxowner = {old}
    UNION ALL SELECT tableoid, oid, cfgnamespace FROM pg_ts_config WHERE cfgowner = {old}
    UNION ALL SELECT tableoid, oid, dictnamespace FROM pg_ts_dict WHERE dictowner = {old}
    UNION ALL SELECT 'pg_largeobject'::regclass, oid, 0 FROM pg_largeobject_metadata
    WHERE lomowner = {old}) AS owned (class, id, place),
pg_identify_object(class, id, 0) AS object
WHERE (id >= 16384 OR place = 0) AND {only} AND place NOT IN (
    SELECT oid FROM pg_namespace WHERE nspname ~ '^(pg_|pgha_import)')
AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = class AND objid = id AND objsubid = 0
    AND (deptype IN ('e', 'i') OR deptype = 'a' AND object.type = 'sequence'))
"""
# What other roles have granted to postgres. Its own objects do not count: it still owns those of
# PostgreSQL and of extensions, whose functions can read the server's files.
_GRANTED = """
SELECT format('GRANT %s %s ON %s %s TO %I %s', privilege_type, '(' || quote_ident(part) || ')',
              kind, identity, {new}, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) FROM (
    SELECT 'TABLE', c.tableoid, oid, relowner, attacl, attname
    FROM pg_class c JOIN pg_attribute ON attrelid = oid AND NOT attisdropped
    UNION ALL SELECT 'TABLE', tableoid, oid, relowner, relacl, NULL FROM pg_class
    UNION ALL SELECT 'ROUTINE', tableoid, oid, proowner, proacl, NULL FROM pg_proc
    UNION ALL SELECT 'TYPE', tableoid, oid, typowner, typacl, NULL FROM pg_type
    UNION ALL SELECT 'SCHEMA', tableoid, oid, nspowner, nspacl, NULL FROM pg_namespace
) AS objects (kind, class, id, owner, acl, part), aclexplode(nullif(acl, ARRAY[]::aclitem[])),
pg_identify_object(class, id, 0)
WHERE grantee = 'postgres'::regrole AND owner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
"""
# The default privileges for what postgres creates, and those that others give it. Without a schema,
# they replace PostgreSQL's usual ones, so they can also lack one of these.
_DEFAULTS = """
SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s %s '
              || CASE WHEN now.grantor IS NULL THEN 'REVOKE %s ON %s FROM %s'
                      ELSE 'GRANT %s ON %s TO %s %s' END,
    coalesce(nullif(defaclrole::regrole::text, 'postgres'), quote_ident({new})),
    'IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace, privilege_type, kind,
    CASE grantee WHEN 0 THEN 'PUBLIC' WHEN 'postgres'::regrole THEN quote_ident({new})
                 ELSE grantee::regrole::text END,
    CASE WHEN now.is_grantable THEN 'WITH GRANT OPTION' END)
FROM pg_default_acl JOIN (VALUES ('r', 'TABLES'), ('S', 'SEQUENCES'), ('f', 'FUNCTIONS'),
    ('T', 'TYPES'), ('n', 'SCHEMAS'), ('L', 'LARGE OBJECTS')) AS kinds (letter, kind)
    ON letter = defaclobjtype::text,
aclexplode(nullif(defaclacl, ARRAY[]::aclitem[])) now FULL JOIN aclexplode(CASE defaclnamespace
    WHEN 0 THEN acldefault(translate(letter, 'S', 's')::"char", defaclrole) END) usual
    USING (grantee, privilege_type)
WHERE 'postgres'::regrole IN (defaclrole, grantee)
"""


def give_database(database: str, old: str, new: str) -> Iterator[Statement]:
    """Yield the SQL for a new owner. No client can log in as postgres, so its grants move, too."""
    yield give(database, old, new)
    if old == "postgres":
        yield Statement(
            database, _run_each(f"{_GRANTED} UNION ALL {_DEFAULTS}", new=literal(new)),
            f'GRANT … TO {name_of(new)}, for the privileges and default privileges of "postgres"',
        )  # fmt: skip


def give(database: str, old: str, new: str, schema: str = "") -> Statement:
    """Return the SQL that gives the objects of the old owner in a database to the new one.

    A table that is in use makes this fail after ten seconds, instead of stopping all its clients.

    + schema: only those in this schema
    """
    only = f"place = {literal(name_of(schema))}::regnamespace" if schema else "true"
    sql = _run_each(_OWNED, old=f"{literal(name_of(old))}::regrole", new=literal(new), only=only)
    where = f" in schema {name_of(schema)}" if schema else ""
    summary = f"ALTER … OWNER TO {name_of(new)}, for all that {name_of(old)} owns{where}"
    return Statement(database, sql, summary)


def _run_each(query: str, **values: str) -> str:
    """Return SQL that runs the statements that a query returns."""
    body = (
        "DECLARE item text; BEGIN SET LOCAL lock_timeout = '10s';"
        f" FOR item IN {' '.join(query.split()).format(**values)} LOOP EXECUTE item; END LOOP; END"
    )
    return f"DO {literal(body)};"  # a role's name can contain $$
