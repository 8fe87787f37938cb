"""What the settings need for an imported database."""

import runpy
from collections.abc import Collection
from textwrap import indent
from typing import Any

import click
from pydantic import TypeAdapter, ValidationError

from operations import run
from operations.procedures.importing import catalog
from operations.procedures.importing.catalog import Role, Server
from operations.procedures.importing.move import Move
from pgha import PROJECT
from pgha.cluster import Cluster
from pgha.settings.databases import RESERVED_ROLES
from pgha.settings.literals import literal
from pgha.settings.types import DatabaseName, RoleName
from pgha.systems.extensions import KNOWN


def show_missing(move: Move) -> None:
    """Print the lines that give the roles passwords, and let deploys manage the database."""
    roles, copy = catalog.roles(move.source.session), catalog.server(move.copy.session)
    passwords = move.primary.session.value(
        "SELECT jsonb_agg(rolname) FROM pg_authid WHERE rolpassword IS NOT NULL"
    )
    entries = missing(move.primary.cluster, move.state.database, copy, roles, passwords)
    if not (move.state.is_dump or move.primary.cluster.has_logical_replication):
        entries["postgresql_parameters"] = {"wal_level": "logical"}  # for the way back
    if entries:
        file = run.inventory_directory() / "group_data" / "all.py"
        own = runpy.run_path(str(file)) if file.exists() else {}
        click.echo("\nAdd this to the end of group_data/all.py, and run `pgha deploy`:\n")
        click.echo(indent(statements(entries, own), "    "))
    if "postgresql_roles" in entries:
        click.echo(
            "\nTo keep a role's password, first add it to the secrets file, under `roles:`."
            " The others get a new one."
        )


def statements(entries: dict[str, dict[str, object]], own: Collection[str]) -> str:
    """Return Python that adds entries to the settings.

    + own: the settings that the file has. For the others, the defaults have to be repeated.
    """
    defaults = runpy.run_path(str(PROJECT / "group_data" / "all.py"))
    lines = []
    for setting, values in entries.items():
        if setting not in own and setting != "postgresql_parameters":  # those are merged
            values = {**defaults[setting], **values}
        lines.append(f"{setting} {'|=' if setting in own else '='} {{")
        lines += [f"    {literal(name)}: {literal(value)}," for name, value in values.items()]
        lines.append("}")
    return "\n".join(lines)


def missing(
    cluster: Cluster, database: str, copy: Server, roles: list[Role], passwords: list[str]
) -> dict[str, dict[str, object]]:
    """Return the entries that the settings lack, by setting.

    + passwords: the roles that have one in the cluster
    """
    owner = copy["owner"]
    if owner in RESERVED_ROLES:  # a deploy gives the objects of postgres to the new owner
        owner = database
    wanted: dict[str, object] = {
        role["name"]: {}
        for role in roles
        if role["can_login"] and not role["is_superuser"] and role["name"] not in passwords
    }
    databases: dict[str, object] = {}
    is_valid = _is(DatabaseName, database) and _is(RoleName, owner)
    if is_valid and database not in cluster.postgresql.databases:
        is_group = any(role["name"] == owner and not role["can_login"] for role in roles)
        wanted = {owner: {"login": False} if is_group else {}, **wanted}
        extensions = [name for name in copy["extensions"] if name in KNOWN]
        databases[database] = {"owner": owner, **({"extensions": extensions} if extensions else {})}
    taken = {*cluster.postgresql.roles, *RESERVED_ROLES}
    new = {name: role for name, role in wanted.items() if name not in taken and _is(RoleName, name)}
    entries = {"postgresql_roles": new, "postgresql_databases": databases}
    return {setting: values for setting, values in entries.items() if values}


def _is(kind: Any, name: str) -> bool:
    """Return whether the settings accept a name."""
    try:
        TypeAdapter(kind).validate_python(name)
    except ValidationError:
        return False
    return True
