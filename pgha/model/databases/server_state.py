"""What exists in PostgreSQL, as pgha/facts/databases.py reads it."""

from typing import TypedDict

from pgha.model.databases.privileges import Grant


class RoleState(TypedDict):
    """A role in PostgreSQL.

    + limit: of connections, -1 for none
    + expires: VALID UNTIL in UTC, as in "2030-06-30 00:00:00"
    + scram, sha256: of its password, see `is_verifier_of`
    + owner_in, named_in: the databases in which it owns something, or has privileges
    """

    login: bool
    expires: str | None
    superuser: bool
    replication: bool
    createdb: bool
    bypassrls: bool
    limit: int
    scram: str | None
    sha256: str | None
    parameters: list[str]
    owner_in: list[str]
    named_in: list[str]


class DatabaseState(TypedDict):
    """A database in PostgreSQL.

    + open: it accepts connections, and no restore or dump is filling it. Otherwise, a deploy
      changes nothing in it, and lets no role in.
    + template: PostgreSQL refuses to drop it
    + locale: as in the settings; several names if the parts of the locale differ
    + schemas: their owners, by name
    + extensions: the installed version, the one of the package, and whether ALTER EXTENSION can
      update to that; by name
    + slots: the names of its logical replication slots
    """

    owner: str
    open: bool
    template: bool
    encoding: str
    locale: str
    limit: int
    parameters: list[str]
    schemas: dict[str, str]
    extensions: dict[str, tuple[str, str | None, bool]]
    slots: list[str]


class ServerState(TypedDict):
    """What exists in PostgreSQL.

    + wal_level, libraries: as PostgreSQL has started with them; shared_preload_libraries
    + has_statements: the database postgres has pg_stat_statements, in a version that will do
    + available: the extensions whose packages are installed
    + public_storage: the privileges with which everyone can store tables, temporary tables or large
      objects in the database postgres, such as "CREATE ON SCHEMA public"
    + residents: the roles whose database is postgres, as on some adopted servers. They own it, or
      own a table in it, or have privileges on one
    + template_locale: the options of CREATE DATABASE for the encoding and the locale of template1
    + grants: privileges; `partial` has those that a role has on some tables of a schema only
    + filled: database, kind and schema for schemas that contain tables or sequences
    """

    in_recovery: bool
    wal_level: str
    libraries: str
    has_statements: bool
    available: list[str]
    public_storage: list[str]
    residents: list[str]
    template_locale: str
    roles: dict[str, RoleState]
    databases: dict[str, DatabaseState]
    grants: list[Grant]
    partial: list[Grant]
    filled: list[tuple[str, str, str]]
