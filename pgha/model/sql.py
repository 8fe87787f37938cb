"""SQL statements, and the quoting of names and text in them."""

import re
from collections.abc import Iterable
from typing import NamedTuple

from pgha.model.text import printable

# Where statements run that concern no single database.
SHARED = "postgres"
# The names of what an import creates for itself begin with this.
IMPORT_PREFIX = "pgha_import_"
# Until it is complete, a database has this comment, and only superusers can connect to it.
UNFINISHED = "pgha is restoring this database"
PUT_BACK_PREFIX = "pgha_put_back_"
# A parameter of the logins that commands create. Any role with CREATEROLE could choose their names,
# but only a superuser can give a role a parameter that PostgreSQL does not know.
TEMPORARY_MARK = "pgha.temporary=on"
DATABASE_ACL = "aclexplode(coalesce(datacl, acldefault('d', datdba)))"
# Conditions for a row of pg_database. The comment is not enough, since the owner can set it.
KEEPS_CLIENTS_OUT = f"""(datconnlimit = 0 OR NOT EXISTS (
    SELECT FROM {DATABASE_ACL} WHERE privilege_type = 'CONNECT'
    AND pg_get_userbyid(grantee) !~ '^({PUT_BACK_PREFIX}|{IMPORT_PREFIX})'))
"""
IS_UNFINISHED = f"shobj_description(oid, 'pg_database') = '{UNFINISHED}' AND {KEEPS_CLIENTS_OUT}"
DRILL_TABLE = "pgha_drill"


class Statement(NamedTuple):
    """SQL, and the database to run it in.

    + summary: what long SQL does
    + extension: the one whose scripts it runs
    """

    database: str
    sql: str
    summary: str = ""
    extension: str = ""

    @property
    def text(self) -> str:
        """The summary, or the statement without the password."""
        place = "" if self.database == SHARED else f"{self.database}: "
        text = self.summary or re.sub(r"(PASSWORD) '[^']*'", r"\1 '…'", self.sql)
        return printable(place + text)


def name_of(name: str) -> str:
    quoted = name.replace('"', '""')
    return f'"{quoted}"'


def literal(text: str) -> str:
    quoted = text.replace("'", "''")
    return f"'{quoted}'"


def array(values: Iterable[object], kind: str = "text") -> str:
    return f"ARRAY[{', '.join(literal(str(value)) for value in values)}]::{kind}[]"
