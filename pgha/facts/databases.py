"""What exists in PostgreSQL: roles, databases, schemas, privileges and replication slots."""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import TypedDict

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.each_database import reading_psql
from pgha.facts.postgresql import Query
from pgha.facts.unfinished import IMPORTS
from pgha.model.databases.deleted_roles import IS_SESSION, Access
from pgha.model.databases.privileges import Grant
from pgha.model.databases.server_state import ServerState
from pgha.model.postgres import session
from pgha.model.sql import IS_UNFINISHED, KEEPS_CLIENTS_OUT, TEMPORARY_MARK
from pgha.model.systems.logs import Cause

# One psql session reads all databases. Verifiers stay on the host: their salt and hash are enough
# to compare them with a password.
_SERVER = rf"""
\set dumps {{}}
SELECT to_regclass('{IMPORTS}') IS NOT NULL AS has_imports \gset
\if :has_imports
SELECT ARRAY(SELECT database FROM {IMPORTS} WHERE (state->'is_dump')::bool) AS dumps \gset
\endif
SELECT json_build_object(
    'in_recovery', pg_is_in_recovery(),
    'wal_level', current_setting('wal_level'),
    'libraries', current_setting('shared_preload_libraries'),
    'has_statements', EXISTS (
        SELECT FROM pg_extension WHERE extname = 'pg_stat_statements' AND NOT EXISTS (
            SELECT FROM pg_available_extensions WHERE name = extname AND extversion = '1.10'
            AND default_version <> '1.10')),
    'available', (SELECT json_agg(name) FROM pg_available_extensions),
    'public_storage', ARRAY(
        SELECT format('%s ON %s %s', privilege_type, kind, string_agg(name, ', ' ORDER BY name))
        FROM (SELECT 'DATABASE', quote_ident(datname), coalesce(datacl, acldefault('d', datdba))
              FROM pg_database WHERE datname = 'postgres'
              UNION ALL SELECT 'SCHEMA', quote_ident(nspname), nspacl FROM pg_namespace
              UNION ALL SELECT 'FUNCTION', oid::regprocedure::text,
                               coalesce(proacl, acldefault('f', proowner))
              FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace
              AND proname ~ '^lo(_creat|_from_bytea|_put|_truncate|write)'
        ) AS object (kind, name, acl), aclexplode(acl)
        WHERE grantee = 0 AND privilege_type IN ('CREATE', 'TEMPORARY', 'EXECUTE')
        GROUP BY kind, privilege_type ORDER BY kind, privilege_type),
    'template_locale', (
        SELECT format('ENCODING %L LC_COLLATE %L LC_CTYPE %L LOCALE_PROVIDER ',
                      pg_encoding_to_char(encoding), datcollate, datctype) || CASE datlocprovider
            WHEN 'c' THEN 'libc'
            WHEN 'i' THEN format('icu ICU_LOCALE %L', coalesce(j->>'datlocale', j->>'daticulocale'))
            ELSE format('builtin BUILTIN_LOCALE %L', j->>'datlocale') END
        FROM pg_database d, to_jsonb(d) j WHERE datname = 'template1'),
    'residents', ARRAY(
        SELECT rolname FROM pg_roles, pg_database d
        WHERE datname = 'postgres' AND NOT rolsuper AND pg_roles.oid IN (
            SELECT datdba
            UNION SELECT refobjid FROM pg_shdepend JOIN pg_class c ON c.oid = objid
            WHERE dbid = d.oid AND classid = c.tableoid AND relpersistence <> 't'
            -- Monitoring tools have privileges on the views of PostgreSQL and of extensions.
            AND c.oid >= 16384 AND (c.tableoid, c.oid) NOT IN (
                SELECT classid, objid FROM pg_depend WHERE deptype = 'e'))
        ORDER BY 1),
    'roles', (SELECT json_object_agg(rolname, json_build_object(
        'login', rolcanlogin,
        'expires', to_char(rolvaliduntil AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS'),
        'superuser', rolsuper,
        'replication', rolreplication,
        'createdb', rolcreatedb,
        'bypassrls', rolbypassrls,
        'limit', rolconnlimit,
        'scram', split_part(rolpassword, '$', 2),
        'sha256', encode(sha256(rolpassword::bytea), 'hex'),
        'parameters', (SELECT coalesce(json_agg(setting), '[]')
                       FROM pg_db_role_setting, unnest(setconfig) setting
                       WHERE setrole = r.oid AND setdatabase = 0),
        'owner_in', (SELECT coalesce(json_agg(DISTINCT datname), '[]')
                     FROM pg_shdepend JOIN pg_database d ON d.oid = dbid
                     WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid
                     AND deptype = 'o' AND classid <> 'pg_default_acl'::regclass),
        'named_in', (SELECT coalesce(json_agg(DISTINCT datname), '[]')
                     FROM pg_shdepend JOIN pg_database d ON d.oid = dbid
                     WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid)))
        FROM pg_authid r WHERE rolname !~ '^pg_'),
    'databases', (SELECT json_object_agg(datname, json_build_object(
        'owner', pg_get_userbyid(datdba),
        'open', datallowconn AND (
            {IS_UNFINISHED} OR datname = ANY (:'dumps') AND {KEEPS_CLIENTS_OUT}) IS NOT TRUE,
        'template', datistemplate,
        'encoding', pg_encoding_to_char(encoding),
        'locale', (
            SELECT string_agg(DISTINCT regexp_replace(
                replace(value, 'POSIX', 'C'), '[.]utf-?8$', '.UTF-8', 'i'), ' and ')
            FROM jsonb_each_text(to_jsonb(d)) WHERE key IN ('datlocale', 'daticulocale')
            OR key IN ('datcollate', 'datctype') AND datlocprovider <> 'i'),
        'limit', datconnlimit,
        'schemas', json_build_object(),
        'extensions', json_build_object(),
        'slots', (SELECT coalesce(json_agg(slot_name), '[]')
                  FROM pg_replication_slots WHERE datoid = d.oid),
        'parameters', (SELECT coalesce(json_agg(setting), '[]')
                       FROM pg_db_role_setting, unnest(setconfig) setting
                       WHERE setrole = 0 AND setdatabase = d.oid)))
        FROM pg_database d),
    'grants', (SELECT coalesce(json_agg(entry), '[]') FROM (
        SELECT json_build_array('postgres', 'ROLE', g.rolname, m.rolname,
                                CASE grantor WHEN 10 THEN '' ELSE pg_get_userbyid(grantor) END, '')
        FROM pg_auth_members JOIN pg_roles g ON g.oid = roleid JOIN pg_roles m ON m.oid = member
        UNION ALL
        SELECT json_build_array('postgres', 'DATABASE', datname, coalesce(rolname, 'public'), '',
                                privilege_type)
        FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba)))
        LEFT JOIN pg_roles r ON r.oid = grantee) AS entries (entry)),
    'partial', json_build_array(),
    'filled', json_build_array());
"""  # noqa: S608  # only constants
# A database that accepts no connections is left out, also one that was dropped only in part (-2).
_DATABASE = r"""
SELECT EXISTS (SELECT FROM pg_database WHERE datname = :'name'
               AND datallowconn AND datconnlimit <> -2) AS found \gset
\if :found
\connect :name
WITH relation AS (
    SELECT c.oid, nspname, CASE relkind WHEN 'S' THEN 'SEQUENCES' ELSE 'TABLES' END AS kind,
           coalesce(relacl, acldefault(
               CASE relkind WHEN 'S' THEN 's'::"char" ELSE 'r' END, relowner)) AS acl
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND nspname = ANY (:'schemas')
    AND NOT EXISTS (SELECT FROM pg_depend  -- extensions grant privileges on their own tables
                    WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')),
total AS (SELECT nspname, kind, count(*) FROM relation GROUP BY nspname, kind),
entry (kind, name, grantee, creator, privilege, is_complete) AS (
    SELECT 'SCHEMA', nspname, grantee, 0::oid, privilege_type, true
    FROM pg_namespace, aclexplode(coalesce(nspacl, acldefault('n', nspowner)))
    UNION
    SELECT kind, nspname, grantee, 0, privilege_type, count(DISTINCT oid) = count
    FROM relation JOIN total USING (nspname, kind), aclexplode(acl)
    GROUP BY kind, nspname, grantee, privilege_type, count
    UNION
    SELECT CASE defaclobjtype WHEN 'S' THEN 'SEQUENCES' ELSE 'TABLES' END, nspname, grantee,
           defaclrole, privilege_type, true
    FROM pg_default_acl JOIN pg_namespace n ON n.oid = defaclnamespace, aclexplode(defaclacl)
    WHERE defaclobjtype IN ('r', 'S')),
granted AS (
    SELECT is_complete, json_build_array(current_database(), kind, name,
        coalesce(r.rolname, 'public'), coalesce(c.rolname, ''), privilege) AS item
    FROM entry LEFT JOIN pg_roles r ON r.oid = grantee LEFT JOIN pg_roles c ON c.oid = creator
    WHERE name = ANY (:'schemas'))
SELECT json_build_object(
    'name', current_database(),
    'schemas', (SELECT json_object_agg(nspname, pg_get_userbyid(nspowner)) FROM pg_namespace
                WHERE nspname !~ '^pg_'),
    'extensions', (SELECT json_object_agg(extname, json_build_array(extversion, default_version,
                       extversion <> default_version AND EXISTS (
                           SELECT FROM pg_extension_update_paths(name)
                           WHERE source = extversion AND target = default_version
                           AND path IS NOT NULL)))
                   FROM pg_extension LEFT JOIN pg_available_extensions ON name = extname),
    'grants', (SELECT coalesce(json_agg(item), '[]') FROM granted WHERE is_complete),
    'partial', (SELECT coalesce(json_agg(item), '[]') FROM granted WHERE NOT is_complete),
    'filled', (SELECT coalesce(json_agg(json_build_array(current_database(), kind, nspname)), '[]')
               FROM total));
\endif
"""


class ServerObjects(Fact[ServerState | None]):
    """Return what exists, or None if PostgreSQL does not answer.

    + schemas: the schemas to look into, by database; only these databases are read
    """

    @override
    def command(
        self, psql: str, port: int, schemas: Mapping[str, Collection[str]]
    ) -> StringCommand:
        # The shell repeats the query for each database, since a command has at most 128 kB.
        pairs = (f"{name}:{','.join(sorted(names))}" for name, names in schemas.items())
        return StringCommand(
            "cd / && if test -x", QuoteString(psql), "; then { printf %s", QuoteString(_SERVER),
            "; for each in", *map(QuoteString, pairs), "; do",
            r"""printf '\\set name %s\n\\set schemas {%s}\n%s' "${each%:*}" "${each#*:}" """,
            QuoteString(_DATABASE), "; done; } |", reading_psql(psql, port),
            "2>/dev/null || echo null; else echo null; fi",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> ServerState | None:
        server, *databases = map(json.loads, output)
        if server is None or None in databases:
            return None
        for database in databases:
            for key in ("schemas", "extensions"):
                server["databases"][database["name"]][key] = database[key]
            for key in ("grants", "partial", "filled"):
                server[key] += database[key]
        for key in ("grants", "partial"):
            server[key] = [Grant(*grant) for grant in server[key]]
        server["filled"] = [tuple(place) for place in server["filled"]]
        state: ServerState = server
        return state


class RoleAccess(Query[Access | None]):
    """Return the logins, sessions, memberships and property of `roles` on this member."""

    query = f"""
WITH named AS (SELECT * FROM pg_roles WHERE rolname = ANY (string_to_array(:'roles', ',')))
SELECT json_build_object(
    'in_recovery', pg_is_in_recovery(),
    'logins', ARRAY(SELECT rolname FROM named WHERE rolcanlogin ORDER BY 1),
    'locked', ARRAY(SELECT rolname FROM named WHERE NOT rolcanlogin ORDER BY 1),
    'connected', ARRAY(SELECT DISTINCT rolname FROM named JOIN pg_stat_activity ON usesysid = oid
                       WHERE {IS_SESSION} ORDER BY 1),
    'databases', (SELECT coalesce(json_object_agg(datname, rolname), '{{}}')
                  FROM pg_database JOIN named ON named.oid = datdba),
    'subscriptions', ARRAY(
        SELECT json_build_array(subname, datname, rolname)
        FROM pg_subscription JOIN named ON named.oid = subowner
        JOIN pg_database d ON d.oid = subdbid WHERE subenabled ORDER BY datname, subname),
    'memberships', ARRAY(
        SELECT json_build_object(
            'group', pg_get_userbyid(roleid),
            'member', pg_get_userbyid(member),
            'grantor', CASE WHEN fields ? 'set_option' THEN pg_get_userbyid(grantor) END,
            'options', ARRAY(SELECT split_part(key, '_', 1) FROM jsonb_each(fields)
                             WHERE value = 'true'))
        FROM pg_auth_members m, to_jsonb(m) fields
        WHERE roleid IN (SELECT roleid FROM pg_auth_members JOIN named ON named.oid = member)
        ORDER BY roleid, member, grantor))
"""  # noqa: S608

    @override
    def command(self, psql: str, port: int, roles: Sequence[str] = ()) -> StringCommand:
        return self.psql(psql, port, roles=",".join(roles))


class TemporaryRoles(Query[list[str] | None]):
    """Return the logins of `pgha psql`, and those of the subscriptions of an import."""

    marked = f"SELECT rolname::text FROM pg_roles WHERE '{TEMPORARY_MARK}' = ANY (rolconfig)"  # noqa: S608
    # 0.6.0 has not marked the login of a way back. Its name is taken since the switch.
    # The last result counts. Before the first import, the table does not exist.
    query = f"""
SELECT to_json(ARRAY({marked})); SELECT to_json(ARRAY({marked} UNION
    SELECT state->>'name' FROM {IMPORTS} WHERE (state->'has_way_back')::bool))
"""  # noqa: S608


class StatementError(Fact[Cause]):
    """Return PostgreSQL's error for the first of some statements that fails. It keeps none."""

    default = Cause

    @override
    def command(self, psql: str, port: int, statements: list[str]) -> StringCommand:
        settings = ["SET LOCAL lock_timeout = '10s';", "SET LOCAL lc_messages = 'C';"]
        script = "\n".join(["BEGIN;", *settings, *statements, "ROLLBACK;"])
        return StringCommand(
            "cd / && printf '%s\\n'", QuoteString(script), "|", session.psql(psql, port),
            "-v ON_ERROR_STOP=1 2>&1 >/dev/null || true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Cause:
        parts = [line.partition(": ") for line in output]
        error = next((line.split("ERROR:")[1].strip() for line in output if "ERROR:" in line), "")
        hint = next((text.strip() for word, _, text in parts if word == "HINT"), "")
        return Cause(error, hint if error else "")


class LogicalSlot(TypedDict):
    """A slot on one member.

    + survives: PostgreSQL copies it to the replicas, for the next failover
    + is_copy: it is such a copy, and complete
    + is_lost: PostgreSQL has removed WAL that its subscriber needs
    + is_active: its subscriber is connected
    """

    survives: bool
    is_copy: bool
    is_lost: bool
    is_active: bool
    retained_mib: int


class MemberSlots(TypedDict):
    in_recovery: bool
    slots: dict[str, LogicalSlot]


class LogicalSlots(Query[MemberSlots | None]):
    query = """
SELECT json_build_object('in_recovery', pg_is_in_recovery(), 'slots', (
    SELECT coalesce(json_object_agg(slot_name, json_build_object(
        'survives', since_17 @> '{"failover": true}',
        'is_copy', since_17 @> '{"synced": true}' AND NOT temporary,
        'is_lost', wal_status = 'lost' OR since_17 ->> 'invalidation_reason' IS NOT NULL,
        'is_active', active,
        'retained_mib', coalesce(pg_wal_lsn_diff(written, restart_lsn)::bigint >> 20, 0))), '{}')
    FROM pg_replication_slots slot, to_jsonb(slot) since_17 WHERE slot_type = 'logical'))
FROM (SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
                  ELSE pg_current_wal_lsn() END) AS position (written)
"""


class AdvancedSlots(Query[dict[str, str] | None]):
    """Advance new slots that no subscriber has used yet, and return their positions by name.

    A replica can only complete its copy of a slot that advances.

    + positions: where this has left each slot; "" if it has not advanced it yet
    """

    query = """
SELECT json_object_agg(advanced.slot_name, advanced.end_lsn)
FROM pg_log_standby_snapshot(), json_each_text(:'positions') known, pg_replication_slots slot,
     pg_replication_slot_advance(slot.slot_name, pg_current_wal_lsn()) advanced
WHERE slot.slot_name = known.key AND NOT slot.active
AND known.value IN ('', slot.confirmed_flush_lsn::text)
"""

    @override
    def command(
        self, psql: str, port: int, positions: dict[str, str] | None = None
    ) -> StringCommand:
        return self.psql(psql, port, positions=json.dumps(positions))
