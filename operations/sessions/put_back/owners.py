"""Run statements on the primary with only the rights of their objects' owner.

A function can undo SET ROLE, so this logs in. The owner itself may have no password, LOGIN or
CONNECT, and one transaction may need several owners and the superuser. So the login is that of a
temporary role, and a second session gives it the rights of one of them at a time.
"""

import json
import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from functools import partial
from itertools import groupby
from typing import Any

from pgha.model.errors import ClusterError
from pgha.model.postgres.session import GROUPS, conninfo, options
from pgha.model.secrets.scram import verifier
from pgha.model.sql import PUT_BACK_PREFIX, array, literal, name_of
from pgha.model.systems.platforms import version_of
from pgha.model.text import printable, some
from pgha.operations import guards
from pgha.operations.sessions.copies.copy import Database, sql
from pgha.operations.sessions.psql import VALUES, Session, SessionError
from pgha.operations.util.screen import tell

SUPERUSER = "postgres"
NOT_ALLOWED = "42501"  # SQLSTATE
# Other sessions wait behind a lock that is not granted yet.
LOCK_TIMEOUT = "30s"
PER_TRANSACTION = 500  # objects: it has a lock on each of them
# The roles of this run and of killed ones. One that owns something in another database has to wait.
DROP_ROLES = f"""DO $$DECLARE role name; BEGIN
    FOR role IN SELECT rolname FROM pg_roles WHERE rolname ~ '^{PUT_BACK_PREFIX}[0-9a-f]{{16}}$'
        AND oid NOT IN (SELECT usesysid FROM pg_stat_activity WHERE usesysid IS NOT NULL)
    LOOP
        EXECUTE format('ALTER ROLE %I NOLOGIN NOSUPERUSER; DROP OWNED BY %1$I CASCADE', role);
        BEGIN
            EXECUTE format('DROP ROLE %I', role);
        EXCEPTION WHEN dependent_objects_still_exist THEN
        END;
    END LOOP;
END$$"""
IS_CLOSED = "SELECT datconnlimit = 0 FROM pg_database WHERE datname = current_database()"
# What code must leave as it is: the transaction, and the temporary objects. A new one could take
# the place of a type, or of one of our functions.
STATE = """SELECT ARRAY[txid_current(), count(*)] FROM pg_depend
WHERE refclassid = 'pg_namespace'::regclass AND refobjid = pg_my_temp_schema()"""
# A function is not run while a query is planned unless it is immutable, or can be inlined.
DISARM = """UPDATE pg_proc SET provolatile = 'v', prosqlbody = NULL,
    prolang = (SELECT oid FROM pg_language WHERE lanname = 'plpgsql'), prosrc = format(
    'BEGIN RAISE %L, %L; END', 'cannot run function % as the superuser', oid::regprocedure)
WHERE proowner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
    AND prolang IN (SELECT oid FROM pg_language WHERE lanname NOT IN ('internal', 'c'))"""
# The script of an extension finds functions and operators by their names, also in its own schema.
EXTENSION = """SELECT extname, extnamespace::regnamespace::text AS schema, ARRAY(
    SELECT proname FROM pg_proc p JOIN pg_depend ON (classid, objid) = (p.tableoid, p.oid)
    WHERE (refclassid, refobjid) = (e.tableoid, e.oid)) AS functions
FROM pg_extension e WHERE oid = ANY ({})"""
SAME_NAMES = """SELECT pg_describe_object(class, id, 0) AS line FROM (
    SELECT tableoid, oid, oprnamespace, oprowner FROM pg_operator
    UNION ALL SELECT tableoid, oid, pronamespace, proowner FROM pg_proc
    WHERE proname = ANY ({}) OR proname IN (SELECT proname FROM pg_proc WHERE oid < 16384)
) code (class, id, schema, owner) JOIN pg_roles ON oid = owner
WHERE schema = to_regnamespace({}) AND NOT rolsuper ORDER BY 1"""


@dataclass(frozen=True)
class Step:
    """Statements for the objects of one owner.

    + objects: what they define or read, as in templates/put_back/owners.sql
    + description: only if the tables are still put back after a failure
    + fallback: what to run after such a failure
    + size: the number of entries of the dump
    + is_live: the live database has this object, so a refusal must not leave it out
    """

    owner: str | None
    statement: str
    objects: list[Any] = field(default_factory=list)
    description: str = ""
    fallback: str | None = None
    size: int = 1
    is_live: bool = False


def disarm(copy: Database) -> None:
    """Let the superuser query the tables of a copy. After this, its functions cannot be dumped."""
    copy.session.run(DISARM)


def refuse_same_names(copy: Database, live: Database, extensions: Sequence[int]) -> None:
    """Refuse to create extensions of the copy if their scripts could call an owner's code."""
    for each in copy.session.rows(EXTENSION.format(array(extensions, "oid"))):
        query = SAME_NAMES.format(array(each["functions"]), literal(each["schema"]))
        if code := live.session.rows(query):
            guards.refuse(
                f"cannot create the extension {each['extname']}: its script could run code of"
                " another role as the superuser",
                "Rename this code or move it to another schema, and run this again.",
                [some((row["line"] for row in code), 10)],
            )


def refuse_superuser(owner: str, error: str) -> None:
    """Refuse to repeat as the superuser what has failed: an owner can cause such an error."""
    guards.refuse(
        f"cannot restore this with the rights of {printable(owner)}: {printable(error)}",
        "Grant this right, or give the objects one owner. Otherwise, the superuser has to do"
        " this, and would run any code of that role.",
    )


def refuse_code(role: str, code: Sequence[str]) -> None:
    """Refuse to run code from `Login.code` with the rights of a role."""
    if code:
        guards.refuse(
            f"cannot restore this without running code of another role as {printable(role)}:"
            f" {some(code, 10)}",
            "Give the tables and their code one owner. Otherwise, read that code first.",
        )


class OwnerSession(Session):
    """A session in which an owner's code may have changed the role or any parameter."""

    role = "NONE"

    def send(self, sql: str) -> None:
        # On a line of its own: with other parameters, psql could take quoted text for a command.
        super().send(f"RESET ALL; SET ROLE {self.role};\n{sql}")


class Login:
    """A transaction that begins with the rights of the superuser.

    Its rights must not change after a COMMIT: the code of an owner could have left a SECURITY
    DEFINER function of the temporary role, which other sessions would then call.
    """

    def __init__(self, copy: Database, live: Database, name: str, session: OwnerSession) -> None:
        self.name, self.session, self._copy, self._control = name, session, copy, live.session
        self._owner: str | None = SUPERUSER
        self._state: list[int] = []
        self._revocation = ""

    def run(self, steps: Sequence[Step]) -> list[str | None]:
        """Run steps, and return the error of each optional one. The last one's rights remain."""
        errors = []
        roles = {owner: self.role_for(owner) for owner in {step.owner for step in steps}}
        for role, group in groupby(steps, lambda each: roles[each.owner]):
            own = [*group]
            objects = [each for step in own for each in step.objects]
            has_code = bool(self.code(role, objects))
            for step in own:
                code = self.code(role, step.objects) if has_code else []
                refusal = _refusal(step, partial(refuse_code, role, code))
                errors.append(refusal or self._run(role, step, objects))
        return errors

    def _run(self, role: str, step: Step, objects: Sequence[Any]) -> str | None:
        # The temporary role creates the objects: it has no default privileges to add to them.
        call = (
            f"pg_temp.try({literal(f'SET ROLE NONE; {step.statement}')},"
            f" {as_json(step.objects)}, {bool(step.description)})"
        )
        self.become(role, objects)
        error = self.session.value(call)
        if error and error[0] == NOT_ALLOWED and role != SUPERUSER:
            if refusal := _refusal(step, partial(refuse_superuser, role, error[1])):
                return refusal
            self.become(SUPERUSER)
            error = self.session.value(call)
        if error and not step.description:
            raise SessionError(self.session.where, "ERROR: {}: {}".format(*error))
        return str(error[1]) if error else None

    def role_for(self, owner: str | None) -> str:
        """Return the role whose rights an owner has."""
        if owner in (None, SUPERUSER):
            return SUPERUSER
        name = literal(str(owner))
        role: str | None = self._control.value(
            f"SELECT CASE WHEN rolsuper THEN '{SUPERUSER}' ELSE rolname END"
            " FROM pg_roles r, pg_database WHERE datname = current_database() AND"
            f" CASE {name} WHEN 'pg_database_owner' THEN r.oid = datdba ELSE rolname = {name} END"
        )
        if role is None:
            raise ClusterError(f'role "{owner}" does not exist', "Create it, and run this again.")
        return role

    def code(self, role: str, objects: Sequence[Any]) -> list[str]:
        """Return the code that would gain rights if a role used some objects."""
        if not objects:
            return []
        self.become(SUPERUSER)
        if role != SUPERUSER and not any(each["access"] for each in objects):
            return []
        found, wanted = [], as_json(objects)
        if role == SUPERUSER:  # the primary may have other objects with these names, or none yet
            found = self._copy.session.rows(f"SELECT * FROM pg_temp.code({wanted})")
            used = self._copy.session.value(
                f"SELECT jsonb_agg(pg_temp.object(class, id, access)) FROM pg_temp.used({wanted})"
                " WHERE access > 0 AND class = ANY ('{pg_class, pg_type, pg_proc}'::regclass[])"
            )
            wanted = as_json([*objects, *(used or ())])
        else:  # what its own tables call is the role's choice
            wanted = (
                "(SELECT jsonb_agg(pg_temp.object('pg_class'::regclass, oid, 1))"
                f" FROM pg_temp.read_tables({wanted}) WHERE NOT pg_has_role({literal(role)},"
                " relowner, 'usage'))"
            )
        lines = self.session.rows(
            f"SELECT DISTINCT format('%s, of %s', description, owner) line FROM (SELECT *"
            f" FROM pg_temp.locked_code({wanted}, {literal(role)})"
            f" UNION SELECT * FROM jsonb_to_recordset({as_json(found)})"
            " AS (description text, owner name)) code LEFT JOIN pg_roles ON rolname = owner"
            f" WHERE pg_has_role(oid, {literal(role)}::name, 'member') IS NOT TRUE ORDER BY 1"
        )
        return [printable(row["line"]) for row in lines]

    def lacking(self, role: str, objects: Sequence[Any]) -> dict[str, bool]:
        """Return the privileges that a role lacks, and whether its own objects need them."""
        rows = self.session.rows(
            f"SELECT * FROM pg_temp.lacking({literal(role)}, {as_json(objects)})"
        )
        return {row["words"]: row["is_own"] for row in rows}

    def become(
        self, owner: str | None, objects: Sequence[Any] = (), privileges: Sequence[str] = ()
    ) -> None:
        """Exchange the rights for those of a role from `role_for`, or for none.

        + objects: the login also gets the privileges that the role lacks for its own among them
        + privileges: further ones, as words for GRANT
        """
        if owner == self._owner:
            return
        self.session.role = "NONE"
        if self._owner != SUPERUSER:
            if self.session.value(STATE) != self._state:
                raise ClusterError(
                    f"code of {self._owner} has created temporary objects or ended the transaction",
                    "Read the functions that these tables use, or use --load with their names.",
                )
            self._change(f"REVOKE {name_of(self._owner or '')} FROM {self.name}", "SUPERUSER")
        # The next owner gets nothing that the last one has given to the temporary role.
        drop = f"DROP OWNED BY {self.name}; {self._revocation}" if self._owner != SUPERUSER else ""
        self.session.run(f"REASSIGN OWNED BY {self.name} TO {name_of(self._owner or '')}; {drop}")
        self._owner, self._revocation = owner, ""
        if owner == SUPERUSER:
            return
        if owner and objects:
            own = (words for words, is_own in self.lacking(owner, objects).items() if is_own)
            privileges = [*own, *privileges]
        for words in privileges:
            grantee = self.name
            # OWNER TO checks this for the new owner. It is revoked before other sessions see it.
            if owner and words.startswith("CREATE ON SCHEMA "):
                grantee = name_of(owner)
                self._revocation += f"REVOKE {words} FROM {grantee};"
            self.session.run(f"GRANT {words} TO {grantee}")
        self._state = self.session.value(STATE)
        self._change(f"GRANT {name_of(owner)} TO {self.name}" if owner else "", "NOSUPERUSER")
        self.session.role = name_of(owner) if owner and not privileges else "NONE"

    def add(self, roles: Sequence[str], bypasses_row_security: bool) -> None:
        """Add rights for the rest of this login. `become` must not follow."""
        grants = ";".join(f"GRANT {name_of(role)} TO {self.name}" for role in roles)
        self._change(grants, "BYPASSRLS" if bypasses_row_security else "NOBYPASSRLS")
        self.session.role = "NONE"

    def _change(self, membership: str, attribute: str) -> None:
        self._control.run(
            f"BEGIN; SET LOCAL lock_timeout = '{LOCK_TIMEOUT}'; {membership};"
            f" ALTER ROLE {self.name} {attribute}; COMMIT"
        )
        # A session in a transaction only notices the change when it opens a table.
        self.session.run("SELECT FROM pg_catalog.pg_am LIMIT 0")

    def commit(self) -> None:
        """Commit without any rights: code may have left deferred triggers or held cursors."""
        self.become(None)
        self.session.run("COMMIT")


def _refusal(step: Step, refuse: Callable[[], None]) -> str | None:
    """Return why an optional step is refused. For any other, raise that error."""
    try:
        refuse()
    except ClusterError as error:
        if step.is_live or not step.description:
            raise
        return f"{error.problem} (--anyway accepts this)"
    return None


@contextmanager
def logged_in(copy: Database, live: Database) -> Iterator[Login]:
    """Yield a login on the primary. The session of the copy needs owners.sql."""
    name, password = PUT_BACK_PREFIX + secrets.token_hex(8), secrets.token_hex()
    version = version_of(live.tools.bin)
    changes = {**VALUES, "search_path": "pg_catalog,pg_temp", "event_triggers": None}
    changes |= {"lock_timeout": LOCK_TIMEOUT, "client_encoding": "UTF8"}
    values = {
        "host": live.folder, "port": str(live.port), "dbname": live.name, "user": name,
        "options": options(version, *GROUPS, **changes),
    }  # fmt: skip
    session = OwnerSession(live.tools, live.where, conninfo(values), password)
    try:
        with closing(session):
            _connect(live, session, name, verifier(password))
            session.run(f"{sql('owners')} BEGIN")
            yield Login(copy, live, name, session)
    finally:
        try:
            live.session.run(
                "SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity"
                f" WHERE usename = '{name}'; {DROP_ROLES}"
            )
        except SessionError as error:  # it must hide neither a commit nor another error
            tell(f"Warning: could not drop the role {name}: {error.message}. The next run does.")


def _connect(live: Database, session: Session, name: str, password: str) -> None:
    """Create a superuser with this one session. An owner's code could change its password."""
    end = live.session.value("now() + '5 min'")  # if this run is killed
    create = f"CREATE ROLE {name} LOGIN PASSWORD '{password}' VALID UNTIL '{end}'"
    database, after = name_of(live.name), ""
    # Before PostgreSQL 17, a superuser's login allows SET SESSION AUTHORIZATION while it lasts.
    if version_of(live.tools.bin) >= 17:
        before = f"{create} SUPERUSER; ALTER ROLE {name} SET event_triggers = off"
    elif live.session.value(IS_CLOSED):
        guards.refuse(
            f"cannot log in with an owner's rights: {printable(live.name)} has CONNECTION LIMIT 0",
            "Keep clients out with REVOKE CONNECT instead, and raise the limit. Otherwise, the"
            " code of an owner could become the superuser.",
        )
        before = f"{create} SUPERUSER"
    else:
        before = f"{create}; GRANT CONNECT ON DATABASE {database} TO {name}"
        after = f"REVOKE CONNECT ON DATABASE {database} FROM {name}"
    live.session.run(f"BEGIN; {before}; COMMIT")
    try:
        session.run("")
    finally:
        live.session.run(f"BEGIN; {after}; ALTER ROLE {name} NOLOGIN SUPERUSER; COMMIT")


def as_json(value: Any) -> str:
    return f"{literal(json.dumps(value))}::jsonb"
