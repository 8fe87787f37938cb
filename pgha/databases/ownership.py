"""A new owner of a database or schema also gets what is in it.

PostgreSQL changes only the database or schema itself, so the new owner could not read its tables.
REASSIGN OWNED does not help: it also gives away other databases, and refuses to work for postgres.
"""

from pgha.sql import Statement, literal, name_of

# What is left out belongs to an extension, or follows the owner of its table. The function of an
# event trigger runs as the role that has fired it, so its owner could become a superuser.
_OWNED = """
SELECT object.* FROM (
    SELECT 'pg_class'::regclass, oid, relnamespace FROM pg_class
    WHERE relowner = {old} AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
    UNION ALL SELECT 'pg_proc'::regclass, oid, pronamespace FROM pg_proc
    WHERE proowner = {old} AND prorettype <> 'event_trigger'::regtype
    UNION ALL SELECT 'pg_type'::regclass, oid, typnamespace FROM pg_type
    WHERE typowner = {old} AND typtype IN ('c', 'd', 'e', 'r')
    UNION ALL SELECT 'pg_namespace'::regclass, oid, oid FROM pg_namespace WHERE nspowner = {old}
    UNION ALL SELECT 'pg_largeobject'::regclass, oid, 0 FROM pg_largeobject_metadata
    WHERE lomowner = {old}) AS owned (class, id, place),
pg_identify_object(class, id, 0) AS object
WHERE (id >= 16384 OR place = 0) AND {only} AND place NOT IN (
    SELECT oid FROM pg_namespace WHERE nspname ~ '^(pg_|pgha_import)')
AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = class AND objid = id AND objsubid = 0
    AND (deptype IN ('e', 'i') OR deptype = 'a' AND object.type = 'sequence'))
"""


def give(database: str, old: str, new: str, schema: str = "") -> Statement:
    """Return the SQL that gives the objects of the old owner in a database to the new one.

    A table that is in use makes this fail after ten seconds, instead of stopping all its clients.

    + schema: only those in this schema
    """
    only = f"place = {literal(name_of(schema))}::regnamespace" if schema else "true"
    owned = " ".join(_OWNED.format(old=f"{literal(name_of(old))}::regrole", only=only).split())
    where = f" in schema {name_of(schema)}" if schema else ""
    return Statement(
        database,
        "DO $$ DECLARE item record; BEGIN"
        # With the database's own search_path, its owner could replace PostgreSQL's functions.
        " SET LOCAL search_path = pg_catalog; SET LOCAL lock_timeout = '10s';"
        f" FOR item IN {owned} LOOP"
        f" EXECUTE format('ALTER %s %s OWNER TO %I', item.type, item.identity, {literal(new)});"
        " END LOOP; END $$;",
        f"ALTER … OWNER TO {name_of(new)}, for all that {name_of(old)} owns{where}",
    )
