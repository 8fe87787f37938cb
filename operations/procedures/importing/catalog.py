"""What a side contains. The queries are in templates/import, and need no superuser."""

from dataclasses import dataclass
from typing import Any, TypedDict

from operations.procedures.importing.session import Session, query
from pgha.sql import name_of


@dataclass(frozen=True)
class Relation:
    """A table, partitioned table, materialized view or sequence; relations.sql has the fields."""

    schema: str
    name: str
    kind: str = "r"
    owner: str = ""
    columns: tuple[str, ...] = ()
    is_unlogged: bool = False
    is_populated: bool = True
    is_owned: bool = True
    is_readable: bool = True
    has_key: bool = True
    has_generated_column: bool = False
    is_filtered: bool = False
    forces_policies: bool = False
    has_replica_trigger: bool = False

    @property
    def sql(self) -> str:
        return f"{name_of(self.schema)}.{name_of(self.name)}"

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
    can_subscribe: bool
    can_receive_money: bool
    can_read_passwords: bool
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
    large_objects: int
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


def relations(session: Session) -> list[Relation]:
    """Return the users' relations, in the order of their creation."""
    return [Relation(**row) for row in session.rows(query("relations"))]


def replicated_tables(session: Session) -> list[Relation]:
    return [relation for relation in relations(session) if relation.is_replicated]


def server(session: Session) -> Server:
    row: Server = session.rows(query("server"))[0]
    return row


def roles(session: Session) -> list[Role]:
    return session.rows(query("roles"))


def objects(session: Session) -> set[str]:
    """Return a line for each table, column, index, function and other object of the users."""
    return {row["line"] for row in session.rows(query("objects"))}
