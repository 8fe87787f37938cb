"""Unlogged tables, whose rows are only on the primary."""

from pgha.facts.each_database import EachDatabase


class UnloggedTables(EachDatabase[str]):
    """Return those that hold data; a replica cannot tell, and returns all of them.

    This reads the size of the file. Reading the table would wait for locks, and could run its
    owner's functions as the superuser.
    """

    query = """
SELECT to_json(oid::regclass || ' in ' || current_database()) FROM pg_class
WHERE CASE WHEN relpersistence = 'u' AND relkind = 'r'
    THEN pg_is_in_recovery() OR (pg_stat_file(pg_relation_filepath(oid), true)).size > 0 END
"""
