"""Run the code in a database with no more rights than its owner has, or refuse."""

import re
import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from itertools import chain, count
from typing import Any

from pgha.model.secrets.scram import verifier
from pgha.model.settings.types import RoleName, accepts
from pgha.model.sql import array, literal, name_of
from pgha.model.text import some
from pgha.operations import guards, run
from pgha.operations.sessions.importing import catalog, script
from pgha.operations.sessions.importing.catalog import Relation, Server
from pgha.operations.sessions.importing.move import NO_TEMPORARY_NAMES, Move, Side
from pgha.operations.sessions.importing.roles import CLOSED_GROUPS
from pgha.operations.sessions.importing.script import Entry
from pgha.operations.sessions.psql import Session

# PostgreSQL evaluates parts of these definitions, such as a partition key or a domain's constant.
EVALUATED = re.compile(
    "TABLE|VIEW|SEQUENCE|DOMAIN|INDEX|CONSTRAINT|STATISTICS|AGGREGATE|ROW SECURITY"
    "|^(DEFAULT|TRIGGER|RULE|POLICY|FUNCTION|PROCEDURE)$"
)
CLOSED = re.compile(r"^REVOKE ALL ON ((?:FUNCTION|PROCEDURE) .*) FROM PUBLIC;$", re.MULTILINE)
EVENT = re.compile(r'\s*CREATE FUNCTION (?:"[^"]*"|[^"(])*\(\) RETURNS event_trigger\n')
Code = Mapping[str, Any]  # a row of code.sql
WRITE = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE"
SUPERUSERS = "SELECT jsonb_agg(rolname) FROM pg_roles WHERE rolsuper"
# Code that has run in the copy may have replaced a table of the superuser, or added code to one.
UNCHANGED = """
DECLARE name text := (
    SELECT oid::regclass::text FROM unnest({tables}) each JOIN pg_class ON oid = to_regclass(each)
    WHERE pg_get_userbyid(relowner) <> ALL ({strong})
    UNION ALL SELECT code.name FROM ({code}) code
    WHERE NOT {anyway} AND holder = ANY ({strong}) AND author <> ALL ({trusted}) AND kind <> 'type'
    LIMIT 1);
BEGIN IF name IS NOT NULL THEN RAISE 'code in the database has changed % in the copy', name; END IF;
END"""
NO_CODE = """
DECLARE name text := (SELECT min(name) FROM ({code}) code WHERE kind = 'copy' AND NOT {anyway}
    AND relation = ANY ({tables}) AND author <> ALL ({trusted}) AND current_user <> ALL (groups));
BEGIN IF name IS NOT NULL THEN RAISE 'code in % would run with more rights than its owner has,'
    ' unless you accept that with --anyway', name; END IF;
END"""
CAN_CREATE_ROLE = """
SELECT rolsuper OR rolcreaterole AND rolbypassrls AND {is_new} AND true = ALL (
    SELECT pg_has_role(owner, 'MEMBER WITH ADMIN OPTION') FROM unnest({owners}) owner)
FROM pg_roles WHERE rolname = current_user"""
# BYPASSRLS also opens the tables that are not replicated.
GAINED = """
SELECT author, array_agg(rolname) AS roles FROM unnest({authors}) author, pg_roles r
WHERE NOT pg_has_role(author, r.oid, 'MEMBER') AND (rolname = ANY ({rights}) OR {bypasses}
    AND EXISTS (SELECT FROM pg_class WHERE relowner = r.oid AND relrowsecurity
                AND has_schema_privilege(author, relnamespace, 'USAGE')))
GROUP BY author"""


def confined(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries as the superuser can run them. Each keeps its number of lines."""
    anyway = bool(run.options().anyway)

    def by_owner(entry: Entry) -> Entry:
        if entry.owner in ("", "postgres") or not EVALUATED.search(entry.kind):
            return entry
        body = script.HEADING.sub("", entry.sql, count=1)
        texts = map(_escaped, (entry.owner, entry.kind, entry.schema, body))
        call = f"CALL pg_temp.as_owner({', '.join(texts)}, {anyway});"
        return replace(entry, sql=f"{entry.sql.removesuffix(body)}{call} {NO_TEMPORARY_NAMES}")

    return [*map(by_owner, entries)]


def _escaped(text: str) -> str:
    """Return a literal that also works after a dump has turned standard_conforming_strings off."""
    return "E" + literal(text.replace("\\", "\\\\"))


def with_early_privileges(entries: Sequence[Entry]) -> Iterator[Entry]:
    """Give schemas and SECURITY DEFINER functions their privileges at once, and not only last.

    Owners need the former to create objects, and any owner's code could call the latter meanwhile.
    """
    closing = {m[1]: e for e in entries if e.kind == "ACL" and (m := CLOSED.search(e.sql))}
    of_schemas = [e for e in entries if e.kind == "ACL" and e.name.startswith("SCHEMA ")]
    moved = {*of_schemas}
    for entry in entries:
        if entry in moved or EVALUATED.search(entry.kind):  # schemas and extensions come first
            yield from of_schemas
            of_schemas = []
        if entry not in moved:
            yield entry
        owned = script.OWNED.search(entry.sql) if " SECURITY DEFINER" in entry.sql else None
        if owned and owned[1] in closing:
            yield closing[owned[1]]


def unchanged(move: Move, tables: Sequence[str]) -> Entry:
    """Return a statement that fails unless the superuser can safely work on its tables."""
    body = UNCHANGED.format(
        tables=array(tables), strong=array(powerful(move.primary.session)),
        code=catalog.query("code").replace(":'excluded_schemas'", array([])),
        trusted=array(move.source.session.value(SUPERUSERS)), anyway=bool(run.options().anyway),
    )  # fmt: skip
    return Entry(f"{NO_TEMPORARY_NAMES} SET standard_conforming_strings = on; DO {_escaped(body)};")


def no_code(move: Move, tables: Sequence[Relation]) -> str:
    """Return a statement that fails unless its session can safely read and fill some tables."""
    body = NO_CODE.format(
        code=catalog.query("code").replace(":'excluded_schemas'", array([])),
        tables=array((table.sql for table in tables), "regclass"),
        trusted=array(move.source.session.value(SUPERUSERS)), anyway=bool(run.options().anyway),
    )  # fmt: skip
    return f"DO {literal(body)}"


def grants(side: Side, role: str, tables: Sequence[Relation]) -> str:
    """Return the SQL that lets a role of this import fill tables, with their owners' rights."""
    strong = powerful(side.session)
    granted = {f"CONNECT ON DATABASE {name_of(side.database)}"}
    granted |= {*map(name_of, _owners(side, tables) - strong)}
    for table in tables:  # an owner may have revoked its own privileges
        granted |= {f"USAGE ON SCHEMA {name_of(table.schema)}", f"{WRITE} ON {table.sql}"}
    return ";".join(f"GRANT {each} TO {role}" for each in sorted(granted))


def _owners(side: Side, tables: Sequence[Relation]) -> set[str]:
    aliases = {"pg_database_owner": catalog.server(side.session)["owner"]}  # it can have no members
    return {aliases.get(table.owner, table.owner) for table in tables}


def role_of(name: str) -> str:
    return f"{name}_owner"


def filler_of(name: str) -> str:
    return f"{name}_filler"


def create_filler(side: Side, tables: Sequence[Relation], attributes: str = "") -> str:
    """Create a login with the rights of an owner, which may have no password. Return its own."""
    role, password = filler_of(side.name), secrets.token_hex()
    drop_role(side.session, role)
    create = f"CREATE ROLE {role} LOGIN {attributes} PASSWORD '{verifier(password)}'"
    side.session.run_secret(f"{create}; {grants(side, role, tables)}")
    return password


def drop_role(session: Session, name: str) -> None:
    if session.value(f"SELECT to_regrole('{name}')"):
        session.run(f"DROP OWNED BY {name}; DROP ROLE {name}")


def powerful(session: Session) -> set[str]:
    """Return the roles whose rights no other role may get."""
    return {*session.value(SUPERUSERS), *CLOSED_GROUPS}


def strong_in_copy(move: Move) -> set[str]:
    """Return the source's roles whose objects get a powerful owner in the cluster."""
    return powerful(move.primary.session) - ({"postgres"} if move.state.heir else set())


def choose_heir(move: Move, source: Server, cluster: Server) -> str:
    """Return who owns the copy, if code needs that to stay an ordinary role's, as on Amazon RDS."""
    is_ordinary = "postgres" not in move.source.session.value(SUPERUSERS)
    if not (is_ordinary and source["owner"] == "postgres"):
        return ""
    if all(code["holder"] != "postgres" for code in _code(move, move.source)):
        return ""
    exists = move.primary.has_database(move.state.database)
    if exists and cluster["owner"] not in powerful(move.primary.session):
        return cluster["owner"]
    name = move.state.database[:50] if accepts(RoleName, move.state.database) else "imported"
    names = chain([name, f"{name}_owner"], (f"{name}_owner_{n}" for n in count(2)))
    return next(n for n in names if n not in {*source["roles"], *cluster["roles"], *CLOSED_GROUPS})


def inherited(entry: Entry, heir: str) -> Entry:
    """Return an entry of postgres as one of its heir. An event trigger's code needs a superuser."""
    is_given = EVALUATED.search(entry.kind) or entry.kind in ("SCHEMA", "TYPE")
    is_event = EVENT.match(script.HEADING.sub("", entry.sql, count=1))
    if not (heir and entry.owner == "postgres" and is_given) or is_event:
        return entry
    sql = script.OWNED.sub(lambda m: f"\nALTER {m[1]} OWNER TO {name_of(heir)};\n", entry.sql)
    return replace(entry, sql=sql, owner=heir)


def require_safe(move: Move, side: Side, way_back: bool = False) -> None:
    """Refuse code that PostgreSQL can only run with more rights than its owner has.

    + side: whose code the cluster runs: the source until its schema is copied
    + way_back: the source is about to subscribe
    """
    creates = side is move.source
    strong = strong_in_copy(move) if creates else powerful(move.primary.session)
    lines = _gains(_code(move, side), strong, creates) | at_source(move, way_back)
    tables = catalog.replicated_tables(side.session)
    if any(table.forces_policies for table in tables):
        lines |= _later_gains(move, side, tables, role_of(side.name))
    _refuse(lines)


def require_restorable(move: Move) -> None:
    """Refuse code that would get more rights while the cluster creates the source's schema."""
    found = [code for code in _code(move, move.source) if code["kind"] != "type"]
    _refuse(_gains(found, strong_in_copy(move)) | _jobs(move))


def _jobs(move: Move) -> set[str]:
    """Return a line for each job of pg_cron whose role is powerful only in the cluster."""
    source, server = move.source.session, catalog.server(move.source.session)
    if "cron.job" not in server["extension_tables"] or server["unreadable_extensions"]:
        return set()  # a dump refuses what it cannot read
    raised = powerful(move.primary.session) - {*source.value(SUPERUSERS)}
    jobs = source.rows("SELECT 'cron.job ' || jobid AS name, username AS author FROM cron.job")
    return {_line(job, {job["author"]}) for job in jobs if job["author"] in raised}


def require_refreshable(move: Move, side: Side) -> None:
    """Refuse code that has come into a superuser's materialized view since the command began."""
    views = [code for code in _code(move, side) if code["kind"] == "m"]
    _refuse(_gains(views, {*side.session.value(SUPERUSERS)}))


def can_query_as_owners(move: Move) -> bool:
    """Return whether both sides can run checksum.sql, and no code gets more rights through it."""
    if move.state.is_dump:  # its source can be a replica, and its user may only read
        return False
    for side in (move.source, move.copy):
        superusers = side.session.value(SUPERUSERS)
        found = [code for code in _code(move, side) if code["kind"] != "type"]
        if any(code["kind"] == "event" or code["holder"] in superusers for code in found):
            return False
    return all(table.can_become_owner for table in catalog.relations(move.source.session))


def require_comparable(move: Move, *sides: Side) -> None:
    """Refuse code that could run while the query for stored generated columns is planned."""
    trusted, lines = move.source.session.value(SUPERUSERS), set()
    for side in sides:
        # The planner also sees an index that is newer than the snapshot of the first session.
        with closing(side.second_session) as session:
            lines |= {
                f"{some(code['columns'])}: {some([code['name']])} of {code['author']}"
                for code in session.rows(catalog.query("code"))
                if code["kind"] == "query" and code["author"] not in trusted
            }
    if lines:
        guards.refuse(
            "comparing these generated columns could run code with more rights than its owner has",
            'It is in an index or statistics of their table. Read this code, and see "Code in the'
            ' database" in docs/moving-in.md.',
            sorted(lines),
        )


def at_source(move: Move, way_back: bool) -> set[str]:
    """Return a line for the code that would get more rights at the source."""
    source, found = move.source.session, _code(move, move.source)
    server, superusers = catalog.server(source), {*source.value(SUPERUSERS)}
    user = server["user"]
    lines = {_line(c, {user}) for c in found if c["kind"] == "event" and user not in c["groups"]}
    if way_back:
        tables = catalog.replicated_tables(source)
        lines |= _gains(found, superusers, creates=False)
        lines |= _later_gains(move, move.source, tables, applier(move.source, tables))
    return lines


def _code(move: Move, side: Side) -> list[Code]:
    """Return the rows of code.sql. The source's superusers are ordinary roles in the copy."""
    trusted = move.source.session.value(SUPERUSERS)
    return [row for row in side.session.rows(catalog.query("code")) if row["author"] not in trusted]


def own_roles(server: Server) -> set[str]:
    """Return the user's own values of the parameter `role`, which override that of the database."""
    own = (setting for role, _, setting in server["parameters"] if role == server["user"])
    return {setting.removeprefix("role=") for setting in own if setting.startswith("role=")}


def applier(side: Side, tables: Sequence[Relation]) -> str:
    """Return the one role as which a subscription runs, or "" if it changes to each table's owner.

    That change needs PostgreSQL 16 and no forced policies. An owner can undo it if the worker has
    started as that owner, by the parameter `role`.
    """
    server = catalog.server(side.session)
    is_new, is_forced = server["version"] >= 16, any(table.forces_policies for table in tables)
    if is_new and not is_forced and own_roles(server) <= {"none"}:
        return ""
    query = CAN_CREATE_ROLE.format(is_new=is_new, owners=array(_owners(side, tables)))
    return role_of(side.name) if side.session.value(query) else server["user"]


def require_confined(move: Move, side: Side, tables: Sequence[Relation], role: str) -> None:
    """Refuse to run a subscription as a role that has more rights than one of the owners."""
    lines = _later_gains(move, side, tables, role)
    if lines and not guards.is_overridden():  # `require_safe` prints the warning
        _refuse(lines)


def _later_gains(move: Move, side: Side, tables: Sequence[Relation], role: str) -> set[str]:
    """Return a line for each owner that could add code, and get more rights from this `applier`."""
    if not role:
        return set()
    owners = _owners(side, tables)
    query = GAINED.format(
        authors=array(owners - {*move.source.session.value(SUPERUSERS)}),
        rights=array(owners if role == role_of(side.name) else [role]),
        bypasses=any(table.has_row_security for table in tables),
    )
    rows = side.session.rows(query)
    return {_line({"name": "any later code", **row}, row["roles"]) for row in rows}


def _gains(found: Sequence[Code], strong: set[str], creates: bool = True) -> set[str]:
    """Return a line for the code in relations that would get the rights of other roles.

    + creates: foreign keys are created, which runs code of another table as their owner
    """
    lines = set()
    for code in found:
        holder, kind = code["holder"], code["kind"]
        if kind in ("event", "query", "copy") or (kind == "key" and not creates):
            continue
        if holder in strong or (kind == "key" and holder not in code["groups"]):
            lines.add(_line(code, {holder}))
    return lines


def _line(code: Code, gained: set[str]) -> str:
    return f"{some([code['name']])} of {code['author']}, as {some(sorted(gained))}"


def _refuse(lines: set[str]) -> None:
    if lines:
        guards.refuse(
            "the import would run code with more rights than its owner has",
            'Read this code, and see "Code in the database" in docs/moving-in.md.',
            sorted(lines),
        )
