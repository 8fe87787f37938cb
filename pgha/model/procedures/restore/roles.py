"""The SQL that gives restored roles the logins and passwords that they have in the cluster now."""

from collections.abc import Iterable, Mapping

from pgha.model.secrets.scram import verifier
from pgha.model.settings.databases import OWN_ROLES
from pgha.model.sql import array, literal

SAVED, RETURNED = "roles", "returned"  # in the work directory of a restore
CIPHER = "openssl enc -aes-256-cbc -pbkdf2 -a -pass env:PGHA_KEY"
# A parameter of template0, with the path of the last restore's old data, and the versions of the
# roles just after that restore. Its undo carries over only the roles that have changed since.
VERSIONS = "pgha.restored_roles"

_ROLES = f"""
SELECT xmin::text || ' ' || rolname AS version, rolname::text AS name, rolcanlogin AS login,
    rolpassword AS password, rolvaliduntil AS expiry, rolconnlimit AS sessions, ARRAY(
        SELECT name FROM unnest('{{SUPERUSER,CREATEROLE,CREATEDB,REPLICATION,BYPASSRLS}}'::text[],
            ARRAY[rolsuper, rolcreaterole, rolcreatedb, rolreplication, rolbypassrls]
        ) AS attribute (name, is_set) WHERE is_set
        UNION SELECT 'member of ' || pg_get_userbyid(roleid)
        FROM pg_auth_members WHERE member = r.oid
        UNION SELECT 'privileges on ' || coalesce(
            'objects in ' || datname, pg_describe_object(classid, objid, 0))
        FROM pg_shdepend LEFT JOIN pg_database d ON d.oid = dbid
        WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid AND deptype IN ('a', 'o')
        AND classid <> 'pg_auth_members'::regclass
    ) AS rights, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() END AS replayed
FROM pg_authid r WHERE rolname !~ '^pg_' AND rolname <> ALL ({array(sorted(OWN_ROLES))})"""  # noqa: S608
SAVE = f"""COPY ({_ROLES}
UNION ALL SELECT unnest(substr(entry, length('{VERSIONS}=') + 1)::text[]), NULL, NULL, NULL, NULL,
    NULL, NULL, NULL
FROM pg_db_role_setting, unnest(setconfig) entry WHERE starts_with(entry, '{VERSIONS}=')
AND setrole = 0 AND setdatabase = (SELECT oid FROM pg_database WHERE datname = 'template0')
) TO STDOUT"""  # noqa: S608

_CARRY_OVER = """
DECLARE missing text; versions text[];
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
    versions := ARRAY(SELECT version FROM saved WHERE name IS NULL);
    CREATE TEMP TABLE doubtful AS SELECT * FROM saved WHERE replayed <= {end};
    DELETE FROM saved WHERE name IS NULL OR replayed <= {end};
    IF NOT EXISTS (SELECT FROM saved) THEN
        INSERT INTO saved SELECT version, name, login,
            CASE WHEN {is_newest} THEN password END, expiry, sessions, rights, {end}
        FROM restored WHERE {is_newest} OR name = ANY ({logins});
        -- A replica that may be outdated can only lock a role.
        UPDATE saved s SET login = s.login AND d.login, expiry = least(s.expiry, d.expiry),
            sessions = CASE d.sessions WHEN 0 THEN 0 ELSE s.sessions END
        FROM doubtful d WHERE d.name = s.name AND NOT {is_newest};
        DELETE FROM saved WHERE NOT {is_newest} AND EXISTS (TABLE doubtful)
        AND name NOT IN (SELECT name FROM doubtful);
    ELSIF {source} = ANY (versions) THEN
        -- An undo keeps the roles that are unchanged since the restore, and those that it removed.
        UPDATE saved s SET login = r.login, password = coalesce(r.password, s.password),
            expiry = r.expiry, sessions = r.sessions
        FROM restored r WHERE r.name = s.name AND s.version = ANY (versions);
        INSERT INTO saved SELECT * FROM restored WHERE name NOT IN (SELECT name FROM saved)
        AND name NOT IN (SELECT substr(v, strpos(v, ' ') + 1) FROM unnest(versions) v);
    END IF;
    -- A prepared transaction can hold a role, and cannot be ended before the cluster runs.
    CREATE TEMP TABLE free AS SELECT rolname::text AS name FROM pg_authid FOR UPDATE SKIP LOCKED;
    UPDATE pg_authid SET rolcanlogin = false, rolpassword = NULL
    FROM restored JOIN free USING (name) WHERE rolname = name;
    UPDATE pg_authid SET rolpassword = password FROM given JOIN free USING (name)
    WHERE rolname = name;
    -- Only the primary's passwords are sure to be as new as the secrets.
    UPDATE pg_authid SET rolcanlogin = login, rolvaliduntil = expiry,
        rolpassword = coalesce(CASE WHEN replayed IS NOT NULL THEN rolpassword END, password),
        rolconnlimit = CASE WHEN 0 IN (sessions, rolconnlimit) THEN sessions ELSE rolconnlimit END
    FROM saved JOIN free USING (name) WHERE rolname = name;
    EXECUTE format('ALTER DATABASE template0 SET {parameter} = %L',
        ARRAY(SELECT version FROM ({roles}) roles UNION SELECT {old_data}));
    -- It appends: a repeated run finds the roles locked. Removing a password counts as a lock.
    COPY (
        SELECT json_build_array(name, detail, is_locked)
        FROM restored r JOIN pg_authid ON rolname = name LEFT JOIN saved s USING (name),
        LATERAL (SELECT r.login AND (NOT rolcanlogin OR rolpassword IS NULL
            AND r.password IS NOT NULL AND s.version = r.version)) AS change (is_locked), LATERAL (
            SELECT unnest(r.rights || 'LOGIN'::text)
            WHERE is_locked OR r.login AND s.login IS NOT TRUE
            UNION (SELECT unnest(r.rights) EXCEPT SELECT unnest(s.rights))
            UNION SELECT 'its old password, since a prepared transaction holds it'
            WHERE name NOT IN (TABLE free)) AS details (detail)
    ) TO PROGRAM 'iconv -cf UTF-8 -t UTF-8 >>"$PGHA_WORK/{returned}"; test $? -lt 2'
    (FORMAT csv, QUOTE e'\\1', DELIMITER e'\\2');
END
"""


def carry_over(
    passwords: Mapping[str, str], logins: Iterable[str], is_newest: bool, end: str, source: str,
    old_data: str,
) -> str:  # fmt: skip
    """Return the statement for the restored database. It has verifiers of the secrets' passwords.

    + logins: the roles that can log in according to the settings
    + is_newest: the restored roles are the last that the archive has
    + end: the LSN that a replica must have passed, or its roles may be outdated
    """
    code = _CARRY_OVER.format(
        names=array(passwords), verifiers=array(map(verifier, passwords.values())),
        logins=array(logins), is_newest=is_newest, roles=_ROLES, cipher=CIPHER, saved=SAVED,
        returned=RETURNED, parameter=VERSIONS, end=literal(end), source=literal(source),
        old_data=literal(old_data),
    )  # fmt: skip
    return f"DO {literal(code)};"
