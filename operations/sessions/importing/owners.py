"""Run the code in a database with no more rights than its owner has, or refuse."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from pgha.model.settings.databases import RESERVED_ROLES
from pgha.model.sql import literal, name_of
from pgha.model.text import some
from pgha.operations import guards, run
from pgha.operations.sessions.importing import catalog, script
from pgha.operations.sessions.importing.catalog import Relation
from pgha.operations.sessions.importing.move import NO_TEMPORARY_NAMES, Move, Side
from pgha.operations.sessions.importing.script import Entry
from pgha.operations.sessions.psql import Session

# PostgreSQL evaluates parts of these definitions, such as a partition key or a domain's constant.
EVALUATED = re.compile(
    "TABLE|VIEW|SEQUENCE|DOMAIN|INDEX|CONSTRAINT|STATISTICS|AGGREGATE|ROW SECURITY"
    "|^(DEFAULT|TRIGGER|RULE|POLICY|FUNCTION|PROCEDURE)$"
)
CLOSED = re.compile(r"^REVOKE ALL ON ((?:FUNCTION|PROCEDURE) .*) FROM PUBLIC;$", re.MULTILINE)
WRITE = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE"
SUPERUSERS = "SELECT jsonb_agg(rolname) FROM pg_roles WHERE rolsuper"


def confined(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries as the superuser can run them. Each keeps its number of lines."""
    anyway = bool(run.options().anyway)

    def by_owner(entry: Entry) -> Entry:
        if entry.owner in ("", "postgres") or not EVALUATED.search(entry.kind):
            return entry
        body = script.HEADING.sub("", entry.sql, count=1)
        # A dump can turn standard_conforming_strings off.
        texts = (literal(text.replace("\\", "\\\\")) for text in (entry.owner, entry.schema, body))
        call = f"CALL pg_temp.as_owner(E{', E'.join(texts)}, {anyway});"
        return replace(entry, sql=f"{entry.sql.removesuffix(body)}{call} {NO_TEMPORARY_NAMES}")

    return [*map(by_owner, entries)]


def with_early_privileges(entries: Sequence[Entry]) -> Iterator[Entry]:
    """Close each SECURITY DEFINER function at once, or any owner's code could call it meanwhile."""
    closing = {m[1]: e for e in entries if e.kind == "ACL" and (m := CLOSED.search(e.sql))}
    for entry in entries:
        yield entry
        owned = script.OWNED.search(entry.sql) if " SECURITY DEFINER" in entry.sql else None
        if owned and owned[1] in closing:
            yield closing[owned[1]]


def create_role(side: Side, tables: Sequence[Relation], attributes: str) -> str:
    """Return the SQL for a role of this import that can fill tables, with their owners' rights."""
    role, strong = role_of(side.name), powerful(side.session)
    exists = side.session.value(f"SELECT to_regrole('{role}')")
    granted = {f"CONNECT ON DATABASE {name_of(side.database)}"}
    for table in tables:
        granted.add(f"USAGE ON SCHEMA {name_of(table.schema)}")
        granted.add(f"{WRITE} ON {table.sql}" if table.owner in strong else name_of(table.owner))
    grants = "".join(f"GRANT {each} TO {role};" for each in sorted(granted))
    return f"{'ALTER' if exists else 'CREATE'} ROLE {role} LOGIN {attributes}; {grants}"


def role_of(name: str) -> str:
    return f"{name}_owner"


def drop_role(session: Session, name: str) -> None:
    if session.value(f"SELECT to_regrole('{name}')"):
        session.run(f"DROP OWNED BY {name}; DROP ROLE {name}")


def powerful(session: Session) -> set[str]:
    """Return the roles whose rights no other role may get."""
    return {*session.value(SUPERUSERS), *RESERVED_ROLES}


def require_safe(move: Move, way_back: bool = False) -> None:
    """Refuse code that PostgreSQL can only run with more rights than its owner has.

    + way_back: the source is about to subscribe
    """
    source = move.source.session
    server, relations = catalog.server(source), catalog.relations(source)
    user, strong = server["user"], powerful(move.primary.session)
    tables = [table for table in relations if table.is_replicated and not move.state.is_dump]
    is_forced = any(table.forces_policies for table in tables)
    # Whose rights a subscription has, if it cannot change to the owner of each table.
    appliers = {table.owner for table in tables} if is_forced else set()
    if way_back and (is_forced or server["version"] < 16):
        appliers |= {t.owner for t in tables} if user in source.value(SUPERUSERS) else {user}
    lines = set()
    for code in source.rows(catalog.query("code")):
        holder, groups = code["holder"], {*code["groups"]}
        if holder is None:
            gained = set() if move.state.is_dump else {user} - groups
        else:
            gained = ({holder} & strong) | (set() if code["is_view"] else appliers - groups)
        if gained:
            lines.add(f"{some([code['name']])} of {code['author']}, as {some(sorted(gained))}")
    if lines:
        guards.refuse(
            "the import would run code with more rights than its owner has",
            'Read this code, and see "Code in the database" in docs/moving-in.md.',
            sorted(lines),
        )
