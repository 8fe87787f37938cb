"""States of PostgreSQL for tests, and the settings to compare them with."""

from collections.abc import Mapping
from typing import Any

from pgha.model.databases import changes, parse
from pgha.model.databases.privileges import Grant
from pgha.model.databases.server_state import DatabaseState, RoleState, ServerState
from pgha.model.settings.databases import Objects

NOTHING = Objects({}, {})
PUBLIC = {"public": "pg_database_owner"}


def page(roles: Mapping[str, Any], databases: Mapping[str, Any]) -> Objects:
    return parse({"postgresql_roles": roles, "postgresql_databases": databases})


def role(**values: Any) -> RoleState:
    """Return a role without a password."""
    defaults = RoleState(
        login=True,
        expires=None,
        superuser=False,
        replication=False,
        createdb=False,
        bypassrls=False,
        limit=-1,
        scram=None,
        sha256=None,
        parameters=[],
        owner_in=[],
        named_in=[],
    )
    return {**defaults, **values}  # type: ignore[typeddict-item]


def database(owner: str = "app", **values: Any) -> DatabaseState:
    defaults = DatabaseState(
        owner=owner,
        open=True,
        template=False,
        encoding="UTF8",
        locale="C.UTF-8",
        limit=-1,
        parameters=[],
        schemas=PUBLIC,
        extensions={},
        slots=[],
    )
    return {**defaults, **values}  # type: ignore[typeddict-item]


def server(
    roles: Mapping[str, RoleState] | None = None,
    databases: Mapping[str, DatabaseState] | None = None,
    grants: list[Grant] | None = None,
    filled: list[tuple[str, str, str]] | None = None,
    libraries: str = "",
    wal_level: str = "replica",
    partial: list[Grant] | None = None,
) -> ServerState:
    return ServerState(
        in_recovery=False,
        wal_level=wal_level,
        roles=dict(roles or {}),
        databases=dict(databases or {}),
        grants=grants or [],
        partial=partial or [],
        filled=filled or [],
        libraries=libraries,
        has_statements=True,
        available=[],
        public_storage=[],
        residents=[],
        template_locale="",
    )


def sql(wanted: Objects, state: ServerState, applied: Objects = NOTHING) -> list[str]:
    """Return the statements, without passwords."""
    return [change.text for change in changes(wanted, applied, state, {})]
