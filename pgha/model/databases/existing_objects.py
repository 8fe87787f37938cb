"""Roles and databases that existed before the settings named them: adopt them, or refuse."""

import hashlib
import json
from collections.abc import Mapping

from pgha.model.databases.server_state import DatabaseState, RoleState, ServerState
from pgha.model.errors import ClusterError
from pgha.model.secrets.scram import is_verifier_of
from pgha.model.settings.databases import (
    RESERVED_ROLES,
    Database,
    Objects,
    Role,
    Schema,
    absent,
    present,
)
from pgha.model.sql import name_of
from pgha.model.text import printable


def check(
    wanted: Objects, applied: Objects, state: ServerState, passwords: Mapping[str, str]
) -> None:
    """Raise ClusterError if a deploy would change who can log in as an existing role.

    + applied: what the settings wanted at the last deploy
    + passwords: those in the secrets; roles that are missing there would get a new one
    """
    for name, role in present(wanted.roles).items():
        current, old = state["roles"].get(name), applied.roles.get(name)
        if current and role.login and not (old and old.is_present and old.login):
            _check_login(name, role, current)
        if current and role.has_secret and not (old and old.has_secret):
            _check_password(name, current, passwords.get(name))
    for name, database in present(wanted.databases).items():
        if name in state["databases"]:
            _check_owners(name, database, applied.databases.get(name), state["databases"][name])


def _check_owners(
    name: str, database: Database, applied: Database | None, current: DatabaseState
) -> None:
    if applied is None:
        _check_owner(f"database {name}", database, current["owner"])
    for schema_name, schema in present(database.schemas).items():
        owner = current["schemas"].get(schema_name, "")
        is_new = applied is None or schema_name not in applied.schemas
        if is_new and owner not in ("", current["owner"]):
            _check_owner(f"schema {schema_name} in {name}", schema, owner)


def _check_owner(what: str, item: Database | Schema, current: str) -> None:
    """Refuse to replace an owner only because the settings name none."""
    if current not in (item.owner or current, "postgres") and "owner" not in item.model_fields_set:
        raise ClusterError(
            f"the {what} exists and belongs to {printable(current)}, not to {item.owner}",
            f'Add "owner": {json.dumps(current)} to it in the settings. With another owner, its'
            " tables change hands, too.",
        )


def users(name: str, database: Database, state: ServerState) -> list[str]:
    """Return the roles that have privileges in an existing database, besides those it names.

    They may connect because everyone could until now, which a deploy ends.
    """
    names = state["roles"].keys() - RESERVED_ROLES - database.roles
    return sorted(role for role in names if name in state["roles"][role]["named_in"])


def locked_out_owners(wanted: Objects, state: ServerState) -> list[str]:
    """Return the roles that a new owner replaces, and that cannot connect to the database then."""
    return [
        f"{old} to {name}"
        for name, database in present(wanted.databases).items()
        if (current := state["databases"].get(name))
        and (old := current["owner"]) not in ("postgres", *database.roles)
        and old not in absent(wanted.roles)
    ]


def _check_login(name: str, role: Role, current: RoleState) -> None:
    if not current["login"] and "login" not in role.model_fields_set:
        raise ClusterError(
            f"the role {name} exists and cannot log in, but postgresql_roles.{name} lets it",
            'Add "login": False to keep it as it is, or "login": True to let it log in.',
        )


def _check_password(name: str, current: RoleState, password: str | None) -> None:
    """Refuse to replace a password that applications use."""
    if current["sha256"] is None or (
        password is not None
        and (
            is_verifier_of(password, current["scram"], current["sha256"])
            or _md5_verifier_hash(name, password) == current["sha256"]
        )
    ):
        return
    problem, hint = "the secrets do not contain its password", f"Add `{name}: …` to"
    if password is not None:
        problem, hint = "the one in the secrets is not its current password", "Correct it in"
    raise ClusterError(
        f"the role {name} exists, and {problem}",
        f'{hint} the secrets file, under `roles:`, or give the role "keep_password": True. For a'
        f" new password, first run `ALTER ROLE {name_of(name)} PASSWORD NULL` on the primary.",
    )


def _md5_verifier_hash(name: str, password: str) -> str:
    """Return the hash of a verifier in the format that PostgreSQL used before version 14."""
    md5 = hashlib.md5(f"{password}{name}".encode(), usedforsecurity=False).hexdigest()
    return hashlib.sha256(f"md5{md5}".encode()).hexdigest()
