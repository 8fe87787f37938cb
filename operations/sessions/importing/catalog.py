"""What a side contains. The queries are in templates/import, and need no superuser."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache
from typing import Any, TypedDict

from pgha import PROJECT
from pgha.model.sql import array, name_of
from pgha.operations.sessions.psql import Session, SessionError

# The cluster accepts no MD5 passwords.
VERIFIERS = (
    "SELECT jsonb_object_agg(rolname, rolpassword) FROM pg_authid WHERE rolpassword ~ '^SCRAM'"
)
# Parts of extensions do not count, nor what PostgreSQL creates for another object.
HAS_OBJECTS = """
SELECT EXISTS (SELECT FROM (
    SELECT tableoid, oid, relnamespace FROM pg_class WHERE relkind NOT IN ('i', 'I')
    UNION ALL SELECT tableoid, oid, pronamespace FROM pg_proc
    UNION ALL SELECT tableoid, oid, typnamespace FROM pg_type) AS objects (class, id, place)
WHERE place::regnamespace::text !~ '^(pg_|pgha_import_|information_schema$)' AND NOT EXISTS (
    SELECT FROM pg_depend WHERE (classid, objid, objsubid) = (class, id, 0)
    AND deptype IN ('e', 'i')))
"""


@dataclass(frozen=True)
class Relation:
    """A table, partitioned table, materialized view or sequence; relations.sql has the fields."""

    schema: str
    name: str
    kind: str = "r"
    owner: str = ""
    columns: tuple[str, ...] = ()
    generated: tuple[str, ...] = ()
    extension: str = ""
    condition: str = ""
    is_unlogged: bool = False
    is_populated: bool = True
    is_owned: bool = True
    can_become_owner: bool = True
    is_readable: bool = True
    has_key: bool = True
    has_generated_column: bool = False
    unique_index: str | None = None
    is_insert_only: bool = False
    is_filtered: bool = False
    has_row_security: bool = False
    forces_policies: bool = False
    has_replica_trigger: bool = False

    @property
    def sql(self) -> str:
        return f"{name_of(self.schema)}.{name_of(self.name)}"

    @property
    def rows(self) -> str:
        """The users' rows, for a FROM."""
        return f"ONLY {self.sql} {self.condition}\n"

    @property
    def written(self) -> list[str]:
        """The columns that are not generated."""
        return [name for name in self.columns if name not in self.generated]

    @property
    def to_fill(self) -> str:
        """The table with these columns, for a COPY."""
        return f"{self.sql} ({', '.join(map(name_of, self.written))})" if self.written else self.sql

    def selected(self, columns: Iterable[str]) -> str:
        return f"(SELECT {', '.join(map(name_of, columns))} FROM {self.rows})"

    @property
    def is_replicated(self) -> bool:
        """Return whether logical replication copies its rows."""
        return self.kind == "r" and not self.is_unlogged

    def __str__(self) -> str:
        return f"{self.schema}.{self.name}"


class Locale(TypedDict):
    """The encoding of a database, and how it sorts; `provider` is libc, icu or builtin."""

    encoding: str
    provider: str
    name: str
    ctype: str
    rules: str | None


class Server(TypedDict):
    """A server, and the database of the session; server.sql has the fields."""

    version: int
    release: str
    user: str
    in_recovery: bool
    is_encrypted: bool
    wal_level: str
    free_slots: int
    free_senders: int
    free_workers: int
    can_subscribe: bool
    can_receive_money: bool
    available_extensions: list[str]
    available_collations: list[str]
    roles: list[str]
    owner: str
    is_owner: bool
    size: int
    locale: Locale
    connect: list[str]
    privileges: list[tuple[str | None, str]]
    parameters: list[tuple[str | None, bool, str]]
    extensions: list[str]
    extension_tables: list[str]
    collations: list[str]
    event_triggers: list[str]
    foreign_event_triggers: list[str]
    large_objects: int
    unreadable_large_objects: int
    unreadable_extensions: list[str]
    has_tablespaces: bool
    replication: list[str]
    other_imports: list[str]


class Role(TypedDict):
    """A role that the database needs; roles.sql has the fields."""

    name: str
    options: list[str]
    can_login: bool
    is_superuser: bool
    is_replication: bool
    groups: list[dict[str, Any]]


class Protected(TypedDict):
    """An object, or the future ones of a role (`is_default`); privileges.sql has the fields.

    + kind: TABLES, SEQUENCES or SCHEMA, if the settings can grant privileges on it
    + owner: "" for a part of an extension
    + privileges: each with its role first
    """

    name: str
    schema: str
    kind: str
    is_default: bool
    owner: str
    privileges: list[tuple[str, str]]


def relations(session: Session) -> list[Relation]:
    """Return the users' relations, in the order of their creation."""
    return [Relation(**row) for row in session.rows(query("relations")) if not row["extension"]]


def not_replicated(session: Session) -> list[Relation]:
    """Return the unlogged tables, and the tables and sequences that extensions keep for users."""
    found = (Relation(**row) for row in session.rows(query("relations")))
    return [r for r in found if r.extension or (r.kind == "r" and r.is_unlogged)]


def replicated_tables(session: Session) -> list[Relation]:
    return [relation for relation in relations(session) if relation.is_replicated]


def server(session: Session) -> Server:
    row: Server = session.rows(query("server"))[0]
    return row


def roles(session: Session, also: Iterable[str] = ()) -> list[Role]:
    return session.rows(query("roles").format(also=array(also)))


def verifiers(session: Session) -> dict[str, str]:
    """Return the passwords as the server stores them, or none if it does not reveal them."""
    try:
        return session.value(VERIFIERS) or {}
    except SessionError as error:  # a managed service refuses this whatever the privileges say
        if not error.code:
            raise
        return {}


def privileges(session: Session) -> list[Protected]:
    return session.rows(query("privileges"))


def search_paths(session: Session) -> list[str]:
    """Return an ALTER FUNCTION for each function that would probably fail in the cluster."""
    return [row["statement"] for row in session.rows(query("search_paths"))]


def has_objects(session: Session) -> bool:
    """Return whether the users have a table, function or type in this database."""
    return bool(session.value(HAS_OBJECTS))


@cache
def query(name: str) -> str:
    """Return the SQL in a file of templates/import."""
    return (PROJECT / "templates" / "import" / f"{name}.sql").read_text()
