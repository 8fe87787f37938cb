"""What each role may do: attributes, memberships, and privileges on databases and schemas.

Each row is a `Right` of pgha/model/databases/excess.py.
"""

from collections.abc import Sequence

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts.each_database import EachDatabase
from pgha.model.databases.excess import Right
from pgha.model.postgres import session
from pgha.model.sql import array

# The privileges on each `object`. Its `heir` is the role that acts as its owner, and `usual_acl`
# has what PUBLIC gets by default.
# A superuser's REVOKE removes only the owner's grants, so others are revoked as grantor.
_PRIVILEGES = """
SELECT CASE grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(grantee) END AS role,
    privilege, kind, name, place AS database,
    string_agg(format(
        CASE grantor WHEN owner THEN '%s' ELSE 'SET ROLE %2$s; %1$s RESET ROLE;' END,
        format('REVOKE %s ON %s %I FROM %s CASCADE;', privilege, kind, name,
               CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END),
        grantor::regrole), ' ' ORDER BY grantor) AS revoke
FROM object, aclexplode(nullif(acl, '{}')), unnest(ARRAY[privilege_type,
    CASE WHEN is_grantable THEN 'GRANT OPTION FOR ' || privilege_type END]) privilege
WHERE privilege IS NOT NULL AND grantee NOT IN (owner, heir) AND (grantee, privilege) NOT IN (
    SELECT usual.grantee, usual.privilege_type FROM aclexplode(usual_acl) usual
    WHERE usual.grantee = 0)
GROUP BY grantee, privilege, kind, name, place"""

# Each boolean column of pg_roles is an attribute, so that a new one needs no change here. INHERIT
# is the default. Since PostgreSQL 16, each grantor of a membership has a row of its own.
OF_SERVER = f"""
WITH object AS (
    SELECT 'DATABASE'::text AS kind, datname::text AS name, 'postgres'::text AS place,
        datdba AS owner, datdba AS heir, datacl AS acl, acldefault('d', datdba) AS usual_acl
    FROM pg_database)
{_PRIVILEGES}
UNION ALL
SELECT rolname, attribute, '', '', 'postgres', format('ALTER ROLE %I NO%s;', rolname, attribute)
FROM pg_roles r, jsonb_each(to_jsonb(r)),
    upper(regexp_replace(replace(key, 'rolsuper', 'superuser'), '^rol(can)?', '')) attribute
WHERE value = 'true' AND key <> 'rolinherit'
UNION ALL
SELECT m.rolname, privilege, 'ROLE', g.rolname, 'postgres',
    string_agg(concat(format('REVOKE %s%I FROM %I', option, g.rolname, m.rolname),
        CASE WHEN to_jsonb(a) ? 'set_option' THEN ' GRANTED BY ' || grantor::regrole END,
        ' CASCADE;'), ' ' ORDER BY grantor)
FROM pg_auth_members a JOIN pg_roles g ON g.oid = roleid JOIN pg_roles m ON m.oid = member
JOIN (VALUES ('MEMBER', ''), ('ADMIN', 'ADMIN OPTION FOR ')) AS kinds (privilege, option)
    ON privilege = 'MEMBER' OR admin_option
WHERE NOT (m.rolname = 'pg_monitor' AND privilege = 'MEMBER'
    AND g.rolname IN ('pg_read_all_settings', 'pg_read_all_stats', 'pg_stat_scan_tables'))
GROUP BY m.rolname, privilege, g.rolname
"""  # noqa: S608

# pg_init_privs has what initdb and the scripts of extensions have granted to PUBLIC. It lacks
# information_schema, and a schema public that was created again.
OF_DATABASE = f"""
WITH object AS (
    SELECT 'SCHEMA'::text AS kind, nspname::text AS name, datname::text AS place, datdba,
        CASE nspowner WHEN 'pg_database_owner'::regrole THEN datdba ELSE nspowner END AS heir,
        nspowner AS owner, nspacl AS acl,
        CASE WHEN nspname IN ('public', 'information_schema')
            THEN ARRAY[makeaclitem(0, nspowner, 'USAGE', false)]
            ELSE (SELECT nullif(initprivs, '{{}}') FROM pg_init_privs
                  WHERE objoid = n.oid AND classoid = n.tableoid) END AS usual_acl
    FROM pg_namespace n, pg_database WHERE datname = current_database())
{_PRIVILEGES}
UNION ALL
SELECT pg_get_userbyid(owner), 'OWNER', kind, name, place,
    format('ALTER SCHEMA %I OWNER TO %s;', name, datdba::regrole)
FROM object WHERE heir NOT IN (datdba, 10)
"""  # noqa: S608


class Rights(EachDatabase[Right]):
    """Return the rights in the whole server, and on the schemas of the databases in `only`."""

    first = f"SELECT to_json(item) FROM ({OF_SERVER}) item"  # noqa: S608
    query = f"SELECT to_json(item) FROM ({OF_DATABASE}) item"  # noqa: S608

    @override
    def command(self, psql: str, port: int, only: Sequence[str] = ()) -> StringCommand:
        return self.visit(psql, port, f"{session.DATABASES} AND datname = ANY ({array(only)})")
