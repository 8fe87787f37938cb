"""The SQL that gives restored roles the logins and passwords that they have in the cluster now."""

from collections.abc import Iterable, Mapping

from pgha.model.secrets.scram import verifier
from pgha.model.settings.databases import OWN_ROLES
from pgha.model.sql import array, literal

SAVED, RETURNED = "roles", "returned"  # in the work directory of a restore
CIPHER = "openssl enc -aes-256-cbc -pbkdf2 -a -pass env:PGHA_KEY"
# A parameter of template0, with the OIDs and names of the logins that restores have removed. An
# undo would otherwise take them for roles that were dropped.
LOST = "pgha.lost_roles"

_ROLES = f"""
SELECT oid || ' ' || rolname AS id, rolname::text AS name, rolcanlogin AS login,
    rolpassword AS password, rolvaliduntil AS expiry, rolconnlimit AS sessions, ARRAY(
        SELECT name FROM unnest('{{SUPERUSER,CREATEROLE,CREATEDB,REPLICATION,BYPASSRLS}}'::text[],
            ARRAY[rolsuper, rolcreaterole, rolcreatedb, rolreplication, rolbypassrls]
        ) AS attribute (name, is_set) WHERE is_set
        UNION SELECT 'member of ' || pg_get_userbyid(roleid)
        FROM pg_auth_members WHERE member = r.oid
        UNION SELECT 'privileges on ' || coalesce(
            'objects in ' || datname, pg_describe_object(classid, objid, 0))
        FROM pg_shdepend LEFT JOIN pg_database d ON d.oid = dbid
        WHERE refobjid = r.oid AND deptype IN ('a', 'o') AND classid <> 'pg_auth_members'::regclass
    ) AS rights
FROM pg_authid r WHERE rolname !~ '^pg_' AND rolname <> ALL ({array(sorted(OWN_ROLES))})"""  # noqa: S608
# Roles that restores have removed have only an ID.
SAVE = f"""COPY ({_ROLES}
UNION ALL SELECT unnest(substr(entry, length('{LOST}=') + 1)::text[]), NULL, NULL, NULL, NULL,
    NULL, NULL
FROM pg_db_role_setting, unnest(setconfig) entry WHERE starts_with(entry, '{LOST}=') AND setrole = 0
AND setdatabase = (SELECT oid FROM pg_database WHERE datname = 'template0')) TO STDOUT"""  # noqa: S608

_CARRY_OVER = """
DECLARE missing text; lost text[]; is_known bool;
BEGIN
    CREATE TEMP TABLE given AS SELECT * FROM unnest({names}, {verifiers}) AS given (name, password);
    FOR missing IN SELECT unnest({logins}) EXCEPT SELECT rolname FROM pg_authid LOOP
        EXECUTE format('CREATE ROLE %I LOGIN', missing);
    END LOOP;
    CREATE TEMP TABLE restored AS {roles};
    CREATE TEMP TABLE saved (LIKE restored);
    -- It stays empty if no member has answered, or if the file is damaged.
    COPY saved FROM PROGRAM
        'rows=$({cipher} -d -in "$PGHA_WORK/{saved}" 2>/dev/null) && printf %s "$rows"; true';
    is_known := EXISTS (SELECT FROM saved);
    lost := ARRAY(SELECT id FROM saved WHERE login IS NOT FALSE AND NOT EXISTS (
        SELECT FROM restored r WHERE r.id = saved.id OR r.name = saved.name));
    IF is_known THEN
        EXECUTE format('ALTER DATABASE template0 SET {lost} = %L', lost);
    END IF;
    -- These roles count as unchanged since the target. All others that were not saved are locked.
    INSERT INTO saved
    SELECT id, name, login OR g.password IS NOT NULL AND NOT {is_newest},
        coalesce(g.password, r.password), expiry, sessions, rights
    FROM restored r LEFT JOIN given g USING (name)
    WHERE CASE WHEN is_known THEN id IN (SELECT id FROM saved WHERE name IS NULL)
        ELSE {is_newest} OR g.password IS NOT NULL END
    AND NOT EXISTS (SELECT FROM saved s WHERE s.name = r.name);
    -- A prepared transaction can hold a role, and cannot be ended before the cluster runs.
    CREATE TEMP TABLE free AS SELECT rolname::text AS name FROM pg_authid FOR UPDATE SKIP LOCKED;
    UPDATE pg_authid SET rolpassword = password FROM given JOIN free USING (name)
    WHERE rolname = name;
    UPDATE pg_authid SET rolcanlogin = false FROM restored JOIN free USING (name)
    WHERE rolname = name;
    UPDATE pg_authid SET rolcanlogin = s.login AND (r.login OR name = ANY ({logins})),
        rolpassword = s.password, rolvaliduntil = s.expiry,
        rolconnlimit = CASE s.sessions WHEN 0 THEN 0 ELSE rolconnlimit END
    FROM restored r JOIN saved s USING (name) JOIN free USING (name) WHERE rolname = name;
    -- It appends: if this is repeated, the roles are already locked.
    COPY (
        SELECT json_build_array(name, detail, is_locked)
        FROM restored r JOIN pg_authid ON rolname = name LEFT JOIN saved s USING (name),
        LATERAL (SELECT r.login AND NOT rolcanlogin) AS change (is_locked), LATERAL (
            SELECT unnest(r.rights || 'LOGIN'::text)
            WHERE is_locked OR r.login AND s.login IS NOT TRUE
            UNION (SELECT unnest(r.rights) EXCEPT SELECT unnest(s.rights))
            UNION SELECT 'its old password, since a prepared transaction holds it'
            WHERE name NOT IN (TABLE free)) AS details (detail)
    ) TO PROGRAM 'iconv -cf UTF-8 -t UTF-8 >>"$PGHA_WORK/{returned}"; test $? -lt 2'
    (FORMAT csv, QUOTE e'\\1', DELIMITER e'\\2');
END
"""


def carry_over(passwords: Mapping[str, str], logins: Iterable[str], is_newest: bool) -> str:
    """Return the statement for the restored database. It has verifiers.

    + passwords: those of the secrets, for the roles that were not saved
    + logins: the roles that can log in according to the settings
    + is_newest: the restored roles are the last that the cluster had
    """
    code = _CARRY_OVER.format(
        names=array(passwords), verifiers=array(map(verifier, passwords.values())),
        logins=array(logins), is_newest=is_newest, roles=_ROLES, cipher=CIPHER, saved=SAVED,
        returned=RETURNED, lost=LOST,
    )  # fmt: skip
    return f"DO {literal(code)};"
