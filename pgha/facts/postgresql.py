"""What the local PostgreSQL reports: passwords, parameters, access for PgBouncer.

Verifiers stay on the host. Only the salt and a hash of a verifier leave it, which is enough to
compare it with a password.
"""

import json
from collections.abc import Sequence
from typing import TypedDict, TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.each_database import EachDatabase
from pgha.model.postgres import session
from pgha.model.postgres.requirements import DataNeeds

T = TypeVar("T")
# A condition for a row of pg_authid, and the options of ALTER ROLE that make it true.
IS_ORDINARY = "rolinherit AND NOT (rolsuper OR rolcreatedb OR rolcreaterole OR rolbypassrls)"
ORDINARY = "INHERIT NOSUPERUSER NOCREATEDB NOCREATEROLE NOBYPASSRLS"
# The same for the role of a service that logs in without a password.
IS_SERVICE = (
    f"{IS_ORDINARY} AND NOT rolreplication AND rolcanlogin AND rolpassword IS NULL"
    " AND rolconnlimit = -1 AND coalesce(rolvaliduntil, 'infinity') = 'infinity'"
)
SERVICE = f"{ORDINARY} NOREPLICATION LOGIN PASSWORD NULL CONNECTION LIMIT -1 VALID UNTIL 'infinity'"
REWIND_FUNCTIONS = [
    "pg_ls_dir(text, boolean, boolean)",
    "pg_stat_file(text, boolean)",
    "pg_read_binary_file(text)",
    "pg_read_binary_file(text, bigint, bigint, boolean)",
]


class Query(Fact[T]):
    """The JSON result of a query by the superuser, or None if PostgreSQL does not answer."""

    query: str

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return self.psql(psql, port)

    def psql(self, psql: str, port: int, **variables: str) -> StringCommand:
        """Return the command that runs the query with psql variables."""
        settings = [QuoteString(f"{name}={value}") for name, value in variables.items()]
        return StringCommand(
            "cd / && if test -x", QuoteString(psql), "; then echo",
            QuoteString(" ".join(self.query.split())), "|", session.psql(psql, port),
            *(word for setting in settings for word in ("-v", setting)),
            "2>/dev/null || echo null; else echo null; fi",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> T:
        answer: T = json.loads(output[-1])
        return answer


class LoginError(Fact[str]):
    """Return why the superuser cannot open a session; "" if it can."""

    default = str

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        return StringCommand("cd / &&", session.psql(psql, port), "-w -c '' 2>&1 || true")

    @override
    def process(self, output: list[str]) -> str:
        # Prefer the server's own message. Without one, keep libpq's, which names the socket.
        errors = (line for line in output if line.startswith("psql: "))
        return next(errors, "").rpartition("FATAL:")[2].removeprefix("psql: error:").strip()


class Verifiers(TypedDict):
    """`roles`: by name, "iterations:salt" and the hash of the verifier; None without a password."""

    in_recovery: bool
    roles: dict[str, tuple[str | None, str | None]]


class StoredVerifiers(Query[Verifiers | None]):
    """Return the verifiers of those roles that exist."""

    query = """
SELECT json_build_object(
    'in_recovery', pg_is_in_recovery(),
    'roles', (SELECT coalesce(json_object_agg(rolname, json_build_array(
        split_part(rolpassword, '$', 2), encode(sha256(rolpassword::bytea), 'hex'))), '{}')
              FROM pg_authid WHERE rolname = ANY (string_to_array(:'roles', ','))))
"""

    @override
    def command(self, psql: str, port: int, roles: Sequence[str] = ()) -> StringCommand:
        return self.psql(psql, port, roles=",".join(roles))


class Admitted(TypedDict):
    """`lines`: of pg_hba.conf; `logins`: the fields of each `Login`."""

    lines: list[str]
    logins: list[tuple[str, str, list[str], int]]


class AdmittedLogins(Query[Admitted | None]):
    """Return who can connect, unless pg_hba.conf ends the lines of HAProxy hosts with a reject."""

    query = """
SELECT json_build_object('lines', string_to_array(hba, chr(10)), 'logins', ARRAY(
    SELECT json_build_array(rolname, datname, groups, sessions)
    FROM pg_database d, (SELECT oid, rolname, ARRAY(
            SELECT rolname FROM pg_roles g
            WHERE NOT r.rolsuper AND pg_has_role(r.oid, g.oid, 'MEMBER')) AS groups
        FROM pg_roles r WHERE rolcanlogin) r,
        LATERAL (SELECT count(*) AS sessions FROM pg_stat_activity
                 WHERE (usesysid, datid) = (r.oid, d.oid)) a
    WHERE hba !~ 'hostssl all all [0-9./]+ reject' AND datallowconn AND NOT datistemplate
        AND has_database_privilege(r.oid, d.oid, 'CONNECT')
    ORDER BY datname = 'postgres', datname, rolname))
FROM pg_read_file(current_setting('hba_file')) hba"""


class Access(TypedDict):
    """`role`: it has its attributes and privileges, and the function runs as the superuser.

    The others are of the function: its body, its SET clauses, and who may call it.
    """

    in_recovery: bool
    role: bool
    source: str | None
    parameters: list[str] | None
    open_to: list[str]


class PoolerAccess(Query[Access | None]):
    """Return the state of the role and the function that PgBouncer's auth_query uses."""

    query = f"""
WITH p AS (SELECT * FROM pg_proc WHERE oid = to_regprocedure('pgbouncer.verifier(text)'))
SELECT json_build_object(
    'in_recovery', pg_is_in_recovery(),
    'role', EXISTS (
        SELECT FROM pg_authid r, p JOIN pg_namespace n ON n.oid = pronamespace
        WHERE rolname = 'pgbouncer' AND {IS_SERVICE}
        AND (r.oid, 'USAGE') IN (SELECT grantee, privilege_type FROM aclexplode(nspacl))
        AND prosecdef AND proowner = 'postgres'::regrole AND nspowner = proowner),
    'source', (SELECT prosrc FROM p),
    'parameters', (SELECT proconfig FROM p),
    'open_to', (SELECT coalesce(json_agg(coalesce(r.rolname, 'public') ORDER BY 1), '[]')
                FROM p, aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) a
                LEFT JOIN pg_roles r ON r.oid = a.grantee WHERE a.grantee <> p.proowner))
"""  # noqa: S608


class MonitoringRoleState(TypedDict):
    """`exists`: the role has its attributes, and can log in and read all statistics."""

    in_recovery: bool
    exists: bool


class MonitoringRole(Query[MonitoringRoleState | None]):
    """Return whether PostgreSQL has the role for the exporter of its metrics."""

    query = f"""
SELECT json_build_object(
    'in_recovery', pg_is_in_recovery(),
    'exists', EXISTS (SELECT FROM pg_authid WHERE rolname = 'monitoring' AND {IS_SERVICE}
                      AND pg_has_role(oid, 'pg_monitor', 'USAGE')
                      AND (oid, 'pg_monitor'::regrole) IN (
                          SELECT member, roleid FROM pg_auth_members)
                      AND oid IN (SELECT grantee FROM pg_database, aclexplode(datacl)
                                  WHERE datname = 'postgres' AND privilege_type = 'CONNECT')))
"""  # noqa: S608


class RoleLimits(Query[list[str] | None]):
    """Return the statements that exempt roles from limits for everyone; none on a replica.

    These are timeouts, and CONNECT on the database postgres, which hardening guides revoke from
    PUBLIC. A timeout that a role has of its own stays. This reads the server's files, since
    pg_settings shows the superuser's own values. The roles also get back their attributes, and what
    a failover needs.
    """

    query = f"""
WITH own AS (SELECT * FROM pg_roles WHERE rolname = ANY (string_to_array(:'roles', ','))),
shared AS (SELECT * FROM pg_database WHERE datname = 'postgres'),
setting (role, entry) AS (
    SELECT 0, name || '=' || setting FROM pg_file_settings
    UNION SELECT setrole, unnest(setconfig) FROM pg_db_role_setting, shared
    WHERE setdatabase IN (0, shared.oid))
SELECT coalesce(json_agg(statement ORDER BY statement), '[]') FROM (
    SELECT format('ALTER ROLE %I SET %I = 0;', rolname, name)
    FROM own, setting, split_part(entry, '=', 1) name
    WHERE role = 0 AND entry !~ '=0' AND name IN ('idle_in_transaction_session_timeout',
        'idle_session_timeout', 'lock_timeout', 'statement_timeout', 'transaction_timeout')
    AND NOT EXISTS (SELECT FROM setting WHERE role = own.oid AND starts_with(entry, name || '='))
    UNION SELECT format('GRANT CONNECT ON DATABASE postgres TO %I;', rolname)
    FROM own WHERE rolname <> 'postgres' AND NOT EXISTS (
        SELECT FROM shared, aclexplode(datacl)
        WHERE grantee = own.oid AND privilege_type = 'CONNECT')
    UNION SELECT format('ALTER ROLE %I LOGIN CONNECTION LIMIT -1 VALID UNTIL %L;',
        rolname, 'infinity')
    FROM own WHERE NOT rolcanlogin OR rolconnlimit <> -1 OR rolvaliduntil < 'infinity'
    UNION SELECT format('ALTER ROLE %I {ORDINARY} %s;', rolname,
        CASE rolname WHEN 'replicator' THEN 'REPLICATION' ELSE 'NOREPLICATION' END)
    FROM own WHERE rolname <> 'postgres'
    AND NOT ({IS_ORDINARY} AND rolreplication = (rolname = 'replicator'))
    UNION SELECT format('GRANT EXECUTE ON FUNCTION %s TO rewind_user;', name)
    FROM own, unnest(ARRAY{REWIND_FUNCTIONS}) name
    WHERE rolname = 'rewind_user' AND own.oid NOT IN (
        SELECT grantee FROM pg_proc, aclexplode(proacl) WHERE pg_proc.oid = name::regprocedure)
) AS statements (statement) WHERE NOT pg_is_in_recovery()
"""  # noqa: S608

    @override
    def command(self, psql: str, port: int, roles: Sequence[str] = ()) -> StringCommand:
        return self.psql(psql, port, roles=",".join(roles))


class RoleAdditions(RoleLimits):
    """Return the statements that take from roles what a person has added; none on a replica.

    They log in to the database postgres, so what they have in other databases stays. So do their
    timeouts and logging, the members of `monitoring`, and privileges that give no access alone.
    So does SELECT on catalogs that everyone can read by default: a hardened server grants it by
    name, and pg_rewind needs it.

    A superuser's REVOKE removes only the owner's grants, so those of others are revoked as them.
    """

    query = f"""
WITH own AS (SELECT * FROM pg_roles WHERE rolname = ANY (string_to_array(:'roles', ','))),
shared AS (SELECT * FROM pg_database WHERE datname = 'postgres'),
object (kind, name, part, acl, owner) AS (
    SELECT 'TABLE', oid::regclass::text, NULL, relacl, relowner FROM pg_class
    UNION ALL SELECT 'TABLE', oid::regclass::text, '(' || quote_ident(attname) || ')', attacl,
        relowner FROM pg_attribute JOIN pg_class ON oid = attrelid
        WHERE attacl IS NOT NULL AND NOT attisdropped
    UNION ALL SELECT 'ROUTINE', oid::regprocedure::text, NULL, proacl, proowner FROM pg_proc
        WHERE proacl IS NOT NULL
    UNION ALL SELECT 'SCHEMA', quote_ident(nspname), NULL, nspacl, nspowner FROM pg_namespace
    UNION ALL SELECT 'DATABASE', 'postgres', NULL, datacl, datdba FROM shared
    UNION ALL SELECT 'PARAMETER', quote_ident(parname), NULL, paracl, 10 FROM pg_parameter_acl),
readable (privilege_type, name) AS (
    SELECT privilege_type, objoid::regclass::text FROM pg_init_privs, aclexplode(initprivs)
    WHERE classoid = 'pg_class'::regclass AND objsubid = 0 AND grantee = 0
    AND privilege_type = 'SELECT'),
kept (rolname, name) AS (
    SELECT 'rewind_user', unnest(ARRAY{REWIND_FUNCTIONS})::regprocedure::text
    UNION VALUES ('pgbouncer', 'pgbouncer.verifier(text)'), ('monitoring', 'pg_monitor')
    UNION SELECT rolname, 'pg_use_reserved_connections' FROM own)
SELECT coalesce(json_agg(statement ORDER BY statement), '[]') FROM (
    SELECT CASE grantor WHEN owner THEN revoke ELSE format('DO %L;', format(
        'BEGIN SET LOCAL ROLE %s; %s EXCEPTION WHEN insufficient_privilege THEN END',
        grantor::regrole, revoke)) END
    FROM object, aclexplode(acl) JOIN own ON own.oid = grantee,
    format('REVOKE %s %s ON %s %s FROM %I CASCADE;', privilege_type, part, kind, name, rolname)
        AS revoke
    WHERE grantee <> grantor AND privilege_type NOT IN ('CONNECT', 'USAGE')
    AND (rolname, name) NOT IN (TABLE kept) AND (privilege_type, name) NOT IN (TABLE readable)
    UNION SELECT format('REVOKE %s FROM %s %s CASCADE;', roleid::regrole, member::regrole,
        (SELECT 'GRANTED BY ' || quote_ident(rolname) FROM pg_roles WHERE oid = grantor))
    FROM pg_auth_members, own WHERE (own.oid = roleid AND rolname <> 'monitoring')
    OR (own.oid = member AND (rolname, roleid::regrole::text) NOT IN (TABLE kept))
    UNION SELECT format('ALTER ROLE %I %s RESET %I;', rolname, 'IN DATABASE ' || datname, name)
    FROM own JOIN pg_db_role_setting ON setrole = own.oid
    LEFT JOIN shared ON shared.oid = setdatabase,
    unnest(setconfig) entry, split_part(entry, '=', 1) name
    WHERE setdatabase IN (0, shared.oid) AND name !~ '_timeout$|^log_|^pgaudit[.]'
) AS statements (statement) WHERE NOT pg_is_in_recovery()
"""  # noqa: S608


class RestartParameters(Query[list[str] | None]):
    """Return the parameters that PostgreSQL cannot change without a restart."""

    query = "SELECT json_agg(name) FROM pg_settings WHERE context = 'postmaster'"


class ExistingNeeds(Query[DataNeeds | None]):
    """Return what exists in PostgreSQL and needs certain values of parameters."""

    query = """
SELECT json_build_object(
    'slots', (SELECT count(*) FROM pg_replication_slots),
    'logical', (SELECT coalesce(json_agg(slot_name ORDER BY slot_name), '[]')
                FROM pg_replication_slots WHERE slot_type = 'logical'),
    'libraries', (SELECT setting FROM pg_settings WHERE name = 'shared_preload_libraries'
                  AND sourcefile !~ '/postgresql([.]auto)?[.]conf$'),
    'prepared', (SELECT count(*) FROM pg_prepared_xacts))
"""


# With this value, pgha-archive-outage suspends archive_timeout.
SUSPENDED_TIMEOUT = "999d"


class AlteredParameters(Query[list[str] | None]):
    """Return the parameters that ALTER SYSTEM has set."""

    query = (
        "SELECT coalesce(json_agg(DISTINCT name), '[]') FROM pg_file_settings"  # noqa: S608
        " WHERE sourcefile LIKE '%/postgresql.auto.conf'"
        f" AND (name, setting) <> ('archive_timeout', '{SUSPENDED_TIMEOUT}')"
    )


class FileParameters(Query[dict[str, tuple[str, str]] | None]):
    """Return for each parameter the last file that sets it, and a hash of its value there.

    Values can be secrets. pg_settings would hide those that the session sets itself.
    """

    query = f"""
SELECT coalesce(json_object_agg(name, ARRAY[sourcefile, hash]), '{{}}') FROM (
    SELECT DISTINCT ON (1) lower(name) AS name, sourcefile,
        encode(sha256(textsend(setting)), 'hex') AS hash
    FROM pg_file_settings WHERE (name, setting) <> ('archive_timeout', '{SUSPENDED_TIMEOUT}')
    ORDER BY 1, seqno DESC) AS last
"""  # noqa: S608


class DatabaseMebibytes(Query[int | None]):
    """Return the size of all databases."""

    query = "SELECT div(sum(pg_database_size(oid)), 1048576) FROM pg_database"


class Values(TypedDict):
    """`server`: by name; `overrides`: role and database ("" is all), and "name=value"."""

    server: dict[str, str]
    overrides: list[tuple[str, str, str]]


class ParameterValues(Query[Values | None]):
    """Return the values in effect of some parameters, also for single roles and databases."""

    query = """
SELECT json_build_object(
    'server', (SELECT json_object_agg(name, reset_val) FROM pg_settings
               WHERE name = ANY (string_to_array(:'names', ','))),
    'overrides', (SELECT coalesce(json_agg(json_build_array(
                      coalesce(rolname, ''), coalesce(datname, ''), setting)), '[]')
                  FROM pg_db_role_setting s CROSS JOIN unnest(s.setconfig) setting
                  LEFT JOIN pg_roles r ON r.oid = s.setrole
                  LEFT JOIN pg_database d ON d.oid = s.setdatabase
                  WHERE split_part(setting, '=', 1) = ANY (string_to_array(:'names', ','))))
"""

    @override
    def command(self, psql: str, port: int, names: Sequence[str] = ()) -> StringCommand:
        return self.psql(psql, port, names=",".join(names))


class TablespaceDirectories(Query[list[str] | None]):
    """Return the directories of all tablespaces outside the data directory."""

    query = """
SELECT coalesce(json_agg(path ORDER BY path), '[]')
FROM pg_tablespace, pg_tablespace_location(oid) path WHERE path LIKE '/%'
"""


class OutdatedExtensions(EachDatabase[str]):
    """Return the extensions that ALTER EXTENSION can update to the version of their package."""

    query = """
SELECT to_json(format('%s %s in %s (to %s)', name, installed_version, current_database(),
                      default_version))
FROM pg_available_extensions WHERE CASE WHEN installed_version <> default_version THEN EXISTS (
    SELECT FROM pg_extension_update_paths(name)
    WHERE (source, target) = (installed_version, default_version) AND path IS NOT NULL) END
"""


class MissingDirectories(Fact[list[str]]):
    """Return those of some paths that are no directories on a host."""

    default = list

    @override
    def command(self, paths: list[str]) -> StringCommand:
        return StringCommand(
            "for path in", *map(QuoteString, paths), '; do [ -d "$path" ] || echo "$path"; done'
        )

    @override
    def process(self, output: list[str]) -> list[str]:
        return output


class ProcessedBytes(Fact[int]):
    """Return how much the processes of the user postgres have read and written, except Patroni."""

    default = int

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            "for pid in $(pgrep -u postgres); do"
            ' [ "$(cat /proc/$pid/comm)" = patroni ] || cat /proc/$pid/io; done 2>/dev/null'
            " | awk '/^[rw]char/ { bytes += $2 } END { printf \"%.0f\\n\", bytes }'"
        )

    @override
    def process(self, output: list[str]) -> int:
        return int(output[-1])


class ReplicationLogin(Fact[bool]):
    """Return whether this host can open a replication connection to the primary, without a slot.

    + passfile: the password file that Patroni writes for PostgreSQL
    + tls: how to verify the server, as in a connection string
    """

    default = bool

    @override
    def command(self, psql: str, passfile: str, address: str, port: int, tls: str) -> StringCommand:
        target = (
            f"host={address} port={port} user=replicator replication=true connect_timeout=5 {tls}"
        )
        return StringCommand(
            "cd / && runuser -u postgres -- env", QuoteString(f"PGPASSFILE={passfile}"),
            QuoteString(psql), "-XAtqw -d", QuoteString(target),
            "-c IDENTIFY_SYSTEM >/dev/null 2>&1 && echo yes || echo no",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> bool:
        return output[-1] == "yes"


class ReplayIsOverdue(Query[bool | None]):
    """Return whether a delayed replica is further behind than its delay explains, or has no WAL."""

    query = """
SELECT to_json(NOT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay')
    AND coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time())
        < now() - current_setting('recovery_min_apply_delay')::interval - interval '15 min')
"""
