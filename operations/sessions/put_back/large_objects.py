"""Large objects belong to no table, so they are found by the columns that refer to them."""

from collections.abc import Sequence

from pgha.model.sql import array
from pgha.operations.sessions.copies.copy import Database, sql
from pgha.operations.sessions.psql import Session
from pgha.operations.util.screen import step


def put_back(copy: Database, live: Session, tables: Sequence[int]) -> int:
    """Create the missing large objects that tables of the copy refer to; return their number."""
    used = copy.session.value(f"""
        SELECT string_agg(format('SELECT %I::oid FROM %s', attname, attrelid::regclass), ' UNION ')
        FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
        WHERE attrelid = ANY ({array(tables, "oid")}) AND attnum > 0
            AND 'oid'::regtype IN (t.oid, typbasetype)
    """)
    if not used:
        return 0
    live.run(
        "CREATE TEMP TABLE large_objects (id oid, owner regrole, acl aclitem[]);"
        " CREATE TEMP TABLE large_object_pages (id oid, number int, data bytea)"
    )
    objects = (
        f"SELECT oid, lomowner::regrole, lomacl FROM pg_largeobject_metadata WHERE oid IN ({used})"
    )
    pages = f"SELECT * FROM pg_largeobject WHERE loid IN ({used})"
    with step("load large objects") as line:
        copy.send(objects, live, "large_objects", line)
        copy.send(pages, live, "large_object_pages", line)
        return int(live.run(sql("large_objects")))
