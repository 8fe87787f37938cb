"""Access that the settings do not give. A drift check reports it, and no deploy revokes it."""

import json
from collections.abc import Collection, Iterator
from typing import NamedTuple

from pgha.model.databases.server_state import ServerState
from pgha.model.settings.databases import OWN_ROLES, RESERVED_ROLES, Objects, absent
from pgha.model.settings.types import RoleName, accepts
from pgha.model.sql import name_of
from pgha.model.text import listed, printable


class Excess(NamedTuple):
    """Something that a role may do, although the settings do not say so.

    + access: completes a sentence about the role, such as "can log in"
    + declare: what to change in the settings to keep it; empty for a superuser, which they cannot
      declare
    + revoke: the statement that ends it
    """

    role: str
    access: str
    declare: str
    revoke: str

    @property
    def text(self) -> str:
        declare = f" To declare it, {self.declare}." if self.declare else ""
        return printable(
            f"role {self.role} {self.access}, but the settings do not say so."
            f"{declare} To revoke it: {self.revoke}"
        )


def find(wanted: Objects, state: ServerState, exempt: Collection[str] = ()) -> Iterator[Excess]:
    """Yield the superusers, and the roles that can log in although the settings do not name them.

    + exempt: roles whose login is no finding
    """
    for name in sorted(state["roles"].keys() - OWN_ROLES - {*absent(wanted.roles)}):
        role = state["roles"][name]
        is_known = name in wanted.roles or name in exempt
        attributes = {"LOGIN": "can log in"} if role["login"] and not is_known else {}
        attributes |= {"SUPERUSER": "is a superuser"} if role["superuser"] else {}
        if attributes:
            revoke = f"ALTER ROLE {name_of(name)} {' '.join(f'NO{each}' for each in attributes)};"
            declare = "" if role["superuser"] else _declaration(name)
            yield Excess(name, listed([*attributes.values()]), declare, revoke)


def _declaration(name: str) -> str:
    """Return how to add a login to the settings, so that a deploy leaves it as it is."""
    entry = '{"keep_password": True}'
    if name in RESERVED_ROLES or not accepts(RoleName, name):
        return f"give it a name that postgresql_roles accepts, and add it there with {entry}"
    return f"add {json.dumps(name)}: {entry} to postgresql_roles"
