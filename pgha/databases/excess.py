"""Access that the settings do not give. A drift check reports it, and no deploy revokes it."""

import json
from collections.abc import Iterator
from typing import NamedTuple

from pgha.databases.server_state import ServerState
from pgha.settings.databases import OWN_ROLES, RESERVED_ROLES, Objects
from pgha.settings.types import RoleName, accepts
from pgha.sql import IMPORT_PREFIX, name_of
from pgha.text import listed, printable


class Excess(NamedTuple):
    """Something that a role may do, although the settings do not say so.

    + access: completes a sentence about the role, such as "can log in"
    + declare: what to change in the settings to keep it
    + revoke: the statement that ends it
    """

    role: str
    access: str
    declare: str
    revoke: str

    @property
    def text(self) -> str:
        return printable(
            f"role {self.role} {self.access}, but the settings do not say so."
            f" To declare it, {self.declare}. To revoke it: {self.revoke}"
        )


def find(wanted: Objects, state: ServerState) -> Iterator[Excess]:
    """Yield the roles that the settings do not name, and that can log in or are superusers."""
    for name in sorted(state["roles"].keys() - wanted.roles.keys() - OWN_ROLES):
        role = state["roles"][name]
        attributes = {"LOGIN": "can log in"} if role["login"] else {}
        attributes |= {"SUPERUSER": "is a superuser"} if role["superuser"] else {}
        # An import has a role for its way back, which `pgha import --finish` drops.
        if attributes and (role["superuser"] or not name.startswith(IMPORT_PREFIX)):
            revoke = f"ALTER ROLE {name_of(name)} {' '.join(f'NO{each}' for each in attributes)};"
            access = listed([*attributes.values()])
            yield Excess(name, access, _declaration(name, role["login"]), revoke)


def _declaration(name: str, can_log_in: bool) -> str:
    """Return how to add a role to the settings, so that a deploy leaves it as it is."""
    entry = '{"keep_password": True}' if can_log_in else '{"login": False}'
    if name in RESERVED_ROLES or not accepts(RoleName, name):
        return f"give it a name that postgresql_roles accepts, and add it there with {entry}"
    return f"add {json.dumps(name)}: {entry} to postgresql_roles"
