"""List and disable what an intruder may have left in a clone of an earlier state.

The agent does not know the clone's settings. It takes everything away, and the steps after the
start give back what the settings name. operations/procedures/restore/review.py shows the rest.
"""

import json
import re
from pathlib import Path

from ..common import files
from . import tools
from .state import Restore

REVIEW = "review"  # in the work directory: a line [subject, detail, is_removed] for each finding
# A superuser can give these to any role or database. Options of the connection win.
OPTIONS = "-c session_preload_libraries= -c client_encoding=SQL_ASCII"
ALTERED = "postgresql.auto.conf"
FIRST_USER_OID = 16384
# Applications may depend on a parameter that any owner can set, so it stays. But no parameter stays
# that only a superuser can set, or that applies to the sessions of Patroni and pgBackRest.
PARAMETERS = r"""parameter AS (
SELECT rolname, datname, name, (rolname = ANY (:'own_roles')
    OR setrole = 0 AND coalesce(datname, 'postgres') = 'postgres'
    OR lower(name) IN (SELECT lower(s.name) FROM pg_settings s WHERE context <> 'user')
    ) IS TRUE AS is_removed
FROM pg_db_role_setting LEFT JOIN pg_authid r ON r.oid = setrole
LEFT JOIN pg_database d ON d.oid = setdatabase,
unnest(setconfig) entry, split_part(entry, '=', 1) name WHERE entry !~ '^\w+_timeout=0$')"""
# The superuser and PostgreSQL's own roles, such as pg_execute_server_program, lose their members,
# and their own memberships, except for the three that initdb creates.
MEMBERSHIPS = f"""membership AS (
SELECT m.rolname, g.rolname AS parent, grantor,
    least(roleid, member) < {FIRST_USER_OID} AS is_removed
FROM pg_auth_members JOIN pg_authid m ON m.oid = member JOIN pg_authid g ON g.oid = roleid
WHERE NOT (m.rolname = 'pg_monitor'
    AND g.rolname IN ('pg_read_all_settings', 'pg_read_all_stats', 'pg_stat_scan_tables')))"""
# With SET or ALTER SYSTEM on some parameters, a role can run code. PUBLIC has no rolname.
PRIVILEGES = """privilege AS (
SELECT parname, rolname FROM pg_parameter_acl, aclexplode(paracl)
LEFT JOIN pg_authid r ON r.oid = grantee WHERE rolname IS DISTINCT FROM 'postgres')"""
# Extensions need their event triggers. Their code comes from the packages of the new host.
TRIGGERS = r"""event_trigger AS (
SELECT evtname, (probin ~ '^\$libdir/[\w.-]+$' AND lanname = 'c') IS NOT TRUE AS is_removed
FROM pg_event_trigger JOIN pg_proc p ON p.oid = evtfoid JOIN pg_language l ON l.oid = prolang)"""

LIST_SHARED = f"""WITH {PARAMETERS}, {MEMBERSHIPS}, {PRIVILEGES}
SELECT json_build_array('role ' || rolname, 'its objects and privileges', false)
FROM pg_authid WHERE oid >= {FIRST_USER_OID}
UNION ALL SELECT json_build_array('role ' || rolname, attribute, true) FROM pg_authid, LATERAL (
    VALUES ('LOGIN', rolcanlogin), ('PASSWORD', rolpassword IS NOT NULL), ('SUPERUSER', rolsuper),
    ('CREATEROLE', rolcreaterole), ('CREATEDB', rolcreatedb), ('REPLICATION', rolreplication),
    ('BYPASSRLS', rolbypassrls)) AS attributes (attribute, is_set)
WHERE is_set AND rolname <> 'postgres'
UNION ALL SELECT json_build_array('role ' || rolname, 'member of ' || parent, is_removed)
FROM membership
UNION ALL SELECT json_build_array(
    coalesce('role ' || rolname, 'all roles'), 'privilege on ' || parname, true) FROM privilege
UNION ALL SELECT json_build_array(
    CASE WHEN rolname IS NULL AND datname IS NULL THEN 'all roles'
        ELSE concat_ws(' in ', 'role ' || rolname, 'database ' || datname) END,
    'parameter ' || lower(name), is_removed) FROM parameter
UNION ALL SELECT json_build_array('database ' || datname, 'subscription ' || subname, true)
FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
UNION ALL SELECT json_build_array('database ' || database, 'prepared transaction ' || gid, false)
FROM pg_prepared_xacts
UNION ALL SELECT json_build_array('database ' || datname, 'everything: it is closed', false)
FROM pg_database WHERE NOT datallowconn AND datname <> 'template0'
"""
LIST_DATABASE = rf"""WITH {TRIGGERS}
SELECT json_build_array('database ' || current_database(), detail, is_removed) FROM (
    SELECT 'event trigger ' || evtname, is_removed FROM event_trigger
    UNION ALL SELECT 'privileged function ' || p.oid::regprocedure, false
    FROM pg_proc p JOIN pg_authid r ON r.oid = proowner JOIN pg_language l ON l.oid = prolang
    WHERE p.oid >= {FIRST_USER_OID} AND (prosecdef AND rolsuper OR NOT lanpltrusted)
    AND p.oid NOT IN (
        SELECT objid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND deptype IN ('e', 'i'))
) AS findings (detail, is_removed);
-- Any owner can create a table of this name, with code of its own.
SELECT $$SELECT json_build_array('database ' || current_database(), 'job ' || jobid, true)
    FROM cron.job$$
FROM pg_class c JOIN pg_authid r ON r.oid = relowner
WHERE c.oid = to_regclass('cron.job') AND rolsuper \gexec
"""
DISABLE_TRIGGERS = rf"""WITH {TRIGGERS}
SELECT format('ALTER EVENT TRIGGER %I DISABLE', evtname) FROM event_trigger WHERE is_removed \gexec
"""
LOCK_OUT = rf"""WITH {PARAMETERS}
SELECT format('ALTER ROLE %s %s RESET %I', coalesce(quote_ident(rolname), 'ALL'),
    'IN DATABASE ' || quote_ident(datname), name) FROM parameter WHERE is_removed \gexec
WITH {MEMBERSHIPS}
SELECT format('REVOKE %I FROM %I %s CASCADE', parent, rolname,
    (SELECT 'GRANTED BY ' || quote_ident(rolname) FROM pg_authid WHERE oid = grantor))
FROM membership WHERE is_removed \gexec
WITH {PRIVILEGES}
SELECT format('REVOKE ALL ON PARAMETER %I FROM %I CASCADE', parname, coalesce(rolname, 'public'))
FROM privilege \gexec
-- PgBouncer calls this as the superuser for each login. The clone creates it again.
DROP FUNCTION IF EXISTS pgbouncer.verifier(text) CASCADE;
-- ALTER ROLE would refuse PostgreSQL's own roles, which a superuser can change in the same way.
UPDATE pg_authid SET rolpassword = NULL;
UPDATE pg_authid SET rolcanlogin = rolname = ANY (:'own_roles'),
    rolreplication = rolname = 'replicator', rolsuper = oid = 10, rolcreaterole = false,
    rolcreatedb = false, rolbypassrls = false
WHERE rolname <> 'postgres';
"""


def replace_configuration(restore: Restore) -> None:
    """Use the clone's own files. Those of the backup can name libraries and commands."""
    for name in ("postgresql.conf", "postgresql.base.conf"):
        own = Path(restore.live_dir, name)
        (restore.data / name).unlink(missing_ok=True)
        (restore.data / name).write_bytes(own.read_bytes() if own.exists() else b"")
    (restore.data / ALTERED).replace(Path(restore.work_dir, ALTERED))
    (restore.data / ALTERED).touch()


def record(restore: Restore) -> None:
    """Write the list once: a repeated promotion would no longer find what the first has removed."""
    file = Path(restore.work_dir, REVIEW)
    if file.exists():
        return
    altered = "\n".join(tools.lines_of(Path(restore.work_dir, ALTERED)))
    lines = [
        *(
            json.dumps(["ALTER SYSTEM", name, True])
            for name in re.findall(r"(?m)^\s*([\w.]+)", altered)
        ),
        *tools.output(*_psql(restore), stdin=LIST_SHARED).split("\n"),
        *restore.in_each_database(LIST_DATABASE),
    ]
    # Names can have any encoding.
    text = "".join(f"{json.dumps(json.loads(line))}\n" for line in lines if line)
    files.replace(file, text, is_durable=True)


def disable_event_triggers(restore: Restore) -> None:
    """Call this before any other change: up to PostgreSQL 16, a session cannot turn them off."""
    restore.in_each_database(DISABLE_TRIGGERS)


def lock_out(restore: Restore) -> None:
    """Remove all passwords, the logins and attributes of roles, and parameters that run code."""
    tools.run(*_psql(restore), stdin=LOCK_OUT)


def _psql(restore: Restore) -> list[str]:
    return [*restore.psql(), "-v", "own_roles={" + ",".join(restore.own_roles) + "}"]
