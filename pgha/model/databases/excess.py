"""Access that the settings do not give. A drift check reports it."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypedDict

from pgha.model.databases import privileges
from pgha.model.databases.privileges import EVERYONE
from pgha.model.settings.databases import (
    ATTRIBUTES,
    OWN_ROLES,
    RESERVED_ROLES,
    Objects,
    absent,
    present,
)
from pgha.model.settings.literals import literal
from pgha.model.settings.types import RoleName, accepts
from pgha.model.sql import IMPORT_PREFIX, SHARED
from pgha.model.text import printable

SETTING = "postgresql_manual_grants"
NOT_DECLARABLE = "It cannot be declared, since deploys reset the cluster's own roles"
ManualGrants = Mapping[str, Sequence[str]]
# By privilege: its entry in the setting, and the end of a sentence about the role.
WORDS = {
    "LOGIN": ("LOGIN", "can log in"),
    "SUPERUSER": ("SUPERUSER", "is a superuser"),
    "MEMBER": ("MEMBER OF {name}", "is a member of {name}"),
    "ADMIN": ("ADMIN OF {name}", "can grant the role {name}"),
    "OWNER": ("OWNER OF SCHEMA {name} IN {database}", "owns the schema {name} in {database}"),
}
# For all other privileges, by the kind of their object.
ENTRIES = {
    "": "{privilege}",
    "DATABASE": "{privilege} ON DATABASE {name}",
    "SCHEMA": "{privilege} ON SCHEMA {name} IN {database}",
}


class Right(TypedDict):
    """Something that a role may do. pgha/facts/rights.py reads these.

    + privilege: an attribute such as CREATEDB, a privilege such as USAGE, or a key of WORDS
    + kind, name: ROLE, DATABASE or SCHEMA and its name; "" for an attribute
    + database: where the object is; SHARED for databases and roles themselves
    + revoke: the SQL that ends it
    """

    role: str
    privilege: str
    kind: str
    name: str
    database: str
    revoke: str


class Excess(NamedTuple):
    """A right that the settings do not give.

    + access: completes a sentence about the role, such as "can log in"
    + entry: how postgresql_manual_grants names it
    + declare: what to change in the settings to keep it; "" if deploys revoke it
    + revoke, database: the SQL that ends it, and where to run that
    """

    role: str
    access: str
    entry: str
    declare: str
    revoke: str
    database: str

    @property
    def text(self) -> str:
        subject = "every role" if self.role == EVERYONE else f"role {self.role}"
        place = "" if self.database == SHARED else f" in {self.database}"
        keep = f"To declare it, {self.declare}" if self.declare else NOT_DECLARABLE
        return printable(
            f"{subject} {self.access}, but the settings do not say so."
            f" {keep}. To revoke it{place}: {self.revoke}"
        )


def find(
    wanted: Objects, manual: ManualGrants, rights: Collection[Right], exempt: Collection[str] = ()
) -> list[Excess]:
    """Return the rights that neither the roles and databases nor the manual grants declare.

    + exempt: the roles that were deleted from the settings, and those of running commands
    """
    superusers = {right["role"] for right in rights if right["privilege"] == "SUPERUSER"}
    given, active = {*_given(wanted)}, _active_roles(wanted, rights, exempt)
    ignored, databases = {"postgres", *absent(wanted.roles)}, present(wanted.databases)
    excess = []
    for right in rights:
        role, privilege, name = right["role"], right["privilege"], right["name"]
        if role in ignored or (role, privilege, right["kind"], name, right["database"]) in given:
            continue
        if right["kind"] == "SCHEMA":
            # An import adds a schema to its source. Other roles could choose such a name, too.
            is_trusted = privilege == "OWNER" and role in superusers
            is_of_import = is_trusted and name.startswith(IMPORT_PREFIX)
            counts = right["database"] in databases and not is_of_import
        else:
            counts = right["kind"] != "DATABASE" or name in databases
        entry, access = _words(right)
        is_usable = role in active or privilege == "SUPERUSER"
        if counts and is_usable and entry not in manual.get(role, ()):
            by_hand = f"add {literal(entry)} to the list of {literal(role)} in {SETTING}"
            declare = "" if _is_reset(right) else _managed(right, wanted) or by_hand
            excess.append(Excess(role, access, entry, declare, right["revoke"], right["database"]))
    return sorted(excess)


def as_setting(excess: Iterable[Excess], manual: ManualGrants) -> dict[str, list[str]]:
    """Return the items of postgresql_manual_grants that have to change to declare these rights."""
    entries: dict[str, list[str]] = {}
    for each in excess:
        entries.setdefault(each.role, [*manual.get(each.role, ())]).append(each.entry)
    return entries


def _given(wanted: Objects) -> Iterator[tuple[str, ...]]:
    """Yield role, privilege, kind, name and database of the rights that deploys manage."""
    yield "replicator", "REPLICATION", "", "", SHARED
    yield "monitoring", "MEMBER", "ROLE", "pg_monitor", SHARED
    for name in OWN_ROLES:
        yield name, "LOGIN", "", "", SHARED
        yield name, "MEMBER", "ROLE", "pg_use_reserved_connections", SHARED
    for grant in privileges.declared(wanted):
        yield grant.role, grant.privilege or "MEMBER", grant.kind, grant.name, grant.database
    for name, role in present(wanted.roles).items():
        for attribute in ("login", *(each for each in ATTRIBUTES if getattr(role, each))):
            yield name, attribute.upper(), "", "", SHARED
    for name, database in present(wanted.databases).items():
        for schema_name, schema in database.schemas.items():
            yield schema.owner, "OWNER", "SCHEMA", schema_name, name


def _active_roles(
    wanted: Objects, rights: Collection[Right], exempt: Collection[str]
) -> Collection[str]:
    """Return the roles of the settings, those that can log in, and the groups of both.

    No session has the rights of any other role, such as one that was deleted from the settings.
    """
    groups = defaultdict[str, set[str]](set)
    for right in rights:
        if right["kind"] == "ROLE":
            groups[right["role"]].add(right["name"])
    logins = {right["role"] for right in rights if right["privilege"] == "LOGIN"} - {*exempt}
    active, added = set[str](), {EVERYONE, "pg_database_owner", *present(wanted.roles), *logins}
    while added:
        active |= added
        added = {group for name in added for group in groups[name]} - active
    return active


def _words(right: Right) -> tuple[str, str]:
    """Return a right as an entry of the setting, and as the end of a sentence about its role."""
    if words := WORDS.get(right["privilege"]):
        return words[0].format_map(right), words[1].format_map(right)
    entry = ENTRIES[right["kind"]].format_map(right)
    return entry, f"has {entry}"


def _is_reset(right: Right) -> bool:
    """Return whether deploys revoke a right, as RoleAdditions in pgha/facts/postgresql.py does."""
    if right["kind"] == "ROLE" and right["name"] in OWN_ROLES - {"postgres", "monitoring"}:
        return True
    return right["role"] in OWN_ROLES and right["kind"] in ("", "ROLE")


def _managed(right: Right, wanted: Objects) -> str:
    """Return how to let deploys manage a right; "" if roles and databases have no key for it."""
    role, privilege, name = right["role"], right["privilege"], right["name"]
    if role not in wanted.roles:
        is_valid = accepts(RoleName, role) and role not in RESERVED_ROLES
        entry = f'{literal(role)}: {{"keep_password": True}}'
        return f"add {entry} to postgresql_roles" if privilege == "LOGIN" and is_valid else ""
    if privilege.lower() in ATTRIBUTES:
        return f'add "{privilege.lower()}": True to postgresql_roles.{role}'
    if privilege == "MEMBER" and (name in present(wanted.roles) or name.startswith("pg_")):
        return f'add "{name}" to "member_of" in postgresql_roles.{role}'
    if privilege == "CONNECT":
        return f'add "{role}" to "connect" in postgresql_databases.{name}'
    return ""
