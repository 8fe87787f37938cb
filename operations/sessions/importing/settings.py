"""What the settings need for an imported database."""

import runpy
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

import click

from pgha import PROJECT
from pgha.facts.rights import OF_DATABASE, OF_SERVER
from pgha.model.cluster import Cluster
from pgha.model.databases import excess, parse
from pgha.model.databases.excess import Right
from pgha.model.deploy import record
from pgha.model.secrets import SHORTEST
from pgha.model.settings.databases import RESERVED_ROLES, Extension
from pgha.model.settings.literals import literal
from pgha.model.settings.types import DatabaseName, RoleName, accepts
from pgha.model.text import every
from pgha.operations import run
from pgha.operations.sessions.importing import catalog
from pgha.operations.sessions.importing.catalog import Role, Server
from pgha.operations.sessions.importing.move import Move
from pgha.operations.sessions.importing.roles import search_path_of_postgres
from pgha.operations.util.screen import show


def show_missing(move: Move) -> None:
    """Print the lines that give the roles passwords, and let deploys manage the database."""
    roles, copy = catalog.roles(move.source.session), catalog.server(move.copy.session)
    passwords = move.primary.session.value(
        "SELECT jsonb_object_agg(rolname, rolpassword IS NOT NULL) FROM pg_authid WHERE rolcanlogin"
    )
    path = search_path_of_postgres(catalog.server(move.source.session), move.state.database)
    roles = [role for role in roles if role["name"] in copy["roles"]]
    entries = missing(move.primary.cluster, move.state.database, copy, roles, passwords, path)
    rights = _rights(move, {role["name"] for role in roles})
    inherited = move.state.database if copy["owner"] == "postgres" else ""
    entries |= manual_grants(move.primary.cluster, entries, rights, inherited)
    if not (move.state.is_dump or move.primary.cluster.has_logical_replication):
        entries["postgresql_parameters"] = {"wal_level": "logical"}  # for the way back
    if entries:
        files = [each / "all.py" for each in run.settings_folders() if (each / "all.py").exists()]
        own = runpy.run_path(str(files[-1])) if files else {}
        click.echo("\nAdd this to the end of group_data/all.py, and run `pgha deploy`:\n")
        click.echo(statements(entries, own))  # not indented: Python would refuse the pasted lines
    show("Passwords:", _of_passwords(entries.get("postgresql_roles", {}), passwords))


def _rights(move: Move, roles: Collection[str]) -> list[Right]:
    """Return the rights of an import's roles, and those on its database and schemas."""
    of_server = [
        right
        for right in move.primary.session.rows(OF_SERVER)
        if (right["kind"], right["name"]) == ("DATABASE", move.state.database)
        or (right["kind"] != "DATABASE" and right["role"] in roles)
    ]
    of_schemas = move.copy.session.rows(OF_DATABASE)
    return [*of_server, *(right for right in of_schemas if right["name"] != move.state.name)]


def manual_grants(
    cluster: Cluster, entries: Mapping[str, Mapping[str, object]], rights: Collection[Right],
    inherited: str = "",
) -> dict[str, dict[str, object]]:  # fmt: skip
    """Return the entries for the rights that the settings would lack even with `entries`.

    + inherited: a database in which the next deploy gives the privileges of postgres to the owner
    """
    settings, manual = record.settings(cluster), cluster.postgresql.manual_grants
    wanted = parse(settings | {name: settings[name] | entries[name] for name in entries})
    if database := wanted.databases.get(inherited):
        of_postgres = [r for r in rights if (r["role"], r["kind"]) == ("postgres", "SCHEMA")]
        rights = [*rights, *(right | {"role": database.owner} for right in of_postgres)]
    grants = excess.as_setting(excess.find(wanted, manual, rights), manual)
    return {excess.SETTING: {**grants}} if grants else {}


def _of_passwords(roles: Mapping[str, Any], passwords: Mapping[str, bool]) -> Iterator[str]:
    if copied := [name for name in roles if passwords.get(name)]:
        yield f"These roles have their password already, and keep it: {every(copied)}."
    if new := [name for name, role in roles.items() if not {"login", "keep_password"} & {*role}]:
        yield (
            f"The deploy creates one for {every(new)}: `pgha password` prints it. To choose it"
            f" yourself, first add it to the secrets file under `roles:`, with {SHORTEST} or more"
            " characters."
        )


def statements(entries: dict[str, dict[str, object]], own: Collection[str]) -> str:
    """Return Python that adds entries to the settings.

    + own: the settings that the file has. For the others, the defaults have to be repeated.
    """
    defaults = runpy.run_path(str(PROJECT / "group_data" / "all.py"))
    lines = []
    for setting, values in entries.items():
        # The parameters are merged with their defaults, so they need no copy of them.
        if setting not in own and setting != "postgresql_parameters":
            values = {**defaults[setting], **values}
        lines.append(f"{setting} {'|=' if setting in own else '='} {{")
        lines += [f"    {literal(name)}: {literal(value)}," for name, value in values.items()]
        lines.append("}")
    return "\n".join(lines)


def missing(
    cluster: Cluster, database: str, copy: Server, roles: Sequence[Role],
    passwords: Mapping[str, bool], path: Sequence[str] = (),
) -> dict[str, dict[str, object]]:  # fmt: skip
    """Return the entries that the settings lack, by setting.

    + passwords: the roles that can log in to the cluster, and whether each has a password there
    + path: the search_path of postgres at the source
    """
    # A deploy gives the objects of postgres to the new owner.
    owner = database if copy["owner"] in RESERVED_ROLES else copy["owner"]
    if owner in RESERVED_ROLES:
        owner += "_owner"

    def entry(name: str, is_unused: bool = False) -> dict[str, object]:
        if name in copy["roles"] and name not in passwords:
            return {"login": False}
        return {"keep_password": True} if passwords.get(name) or is_unused else {}

    # The superusers of a provider get no password here.
    wanted: dict[str, object] = {r["name"]: entry(r["name"], r["is_superuser"]) for r in roles}
    databases: dict[str, object] = {}
    extensions = [name for name in copy["extensions"] if accepts(Extension, name)]
    if declared := cluster.postgresql.databases.get(database):
        if {*extensions} - {*declared.extensions}:
            databases[database] = {
                **declared.model_dump(mode="json", exclude_defaults=True),
                "extensions": [*dict.fromkeys([*declared.extensions, *extensions])],
            }
    elif accepts(DatabaseName, database) and accepts(RoleName, owner):
        inherited = {"parameters": {"search_path": ", ".join(path)}}
        wanted[owner] = entry(owner) | (inherited if path and owner != copy["owner"] else {})
        databases[database] = {"owner": owner, **({"extensions": extensions} if extensions else {})}
    taken = {*cluster.postgresql.roles, *RESERVED_ROLES}
    new = {
        name: role for name, role in wanted.items() if name not in taken and accepts(RoleName, name)
    }
    entries = {"postgresql_roles": new, "postgresql_databases": databases}
    return {setting: values for setting, values in entries.items() if values}
