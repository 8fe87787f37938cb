"""Compare owners, privileges and roles of both sides, except what deploys change in the copy."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby

from pgha.model.databases.privileges import READ, WRITE
from pgha.model.settings import databases as declared
from pgha.model.settings.databases import RESERVED_ROLES, Database
from pgha.model.sql import IMPORT_PREFIX
from pgha.model.text import some
from pgha.operations.sessions.importing import catalog
from pgha.operations.sessions.importing.catalog import Protected, Role, Server
from pgha.operations.sessions.importing.move import Move
from pgha.operations.sessions.importing.owners import role_of
from pgha.operations.sessions.importing.roles import CLOSED_GROUPS

ATTRIBUTES = {"LOGIN", "BYPASSRLS", "CREATEDB", "CREATEROLE"}
Held = tuple[str, str, str]  # an object, a role, and its privilege


def differences(move: Move) -> Iterator[str]:
    sessions, settings = (move.source.session, move.copy.session), move.primary.cluster.postgresql
    database = settings.databases.get(move.state.database, Database())
    source, copy = map(catalog.server, sessions)
    database = database.model_copy(update={"owner": copy["owner"]})  # also before a deploy
    before, after = map(catalog.privileges, sessions)
    yield from of_objects(before, after, source, database)
    source_session, copy_session = sessions
    old = {role["name"]: role for role in catalog.roles(source_session, move.state.new_roles)}
    new = {role["name"]: role for role in catalog.roles(copy_session, old)}
    yield from _of_database(source, copy, {*old, *move.state.new_roles} - database.roles)
    shared = {*source["roles"]} & {*copy["roles"]} - {role_of(move.state.name)}
    for name in sorted((old.keys() & new.keys()) - RESERVED_ROLES):
        is_new = name in move.state.new_roles
        yield from of_role(old[name], new[name], shared, settings.roles.get(name), is_new)


def of_objects(
    source: Sequence[Protected], copy: Sequence[Protected], server: Server, database: Database
) -> Iterator[str]:
    """Yield the owners and privileges that differ.

    + server: the source
    + database: as the settings describe it
    """
    heirs = _Heirs(source, server["owner"], database)
    old, new = (
        {o["name"]: o["owner"] for o in side if not o["is_default"]} for side in (source, copy)
    )
    # If only one side has an object, the definitions differ, or the versions of an extension.
    owners = {name: {old[name], new[name]} for name in old.keys() & new.keys()}
    for item in source:
        name = item["name"]
        if len({heirs.of(owner, item) for owner in owners.get(name, ())}) > 1:
            yield (
                f"The {some([name])} belongs to {old[name]} in the source, and to {new[name]} in"
                " the cluster"
            )

    def held(item: Protected) -> Iterator[Held]:
        name, owner = item["name"], heirs.of(item["owner"], item)
        if item["is_default"]:
            name, exempt = f"{name} of {owner}", {owner}
        elif name not in owners:
            return
        elif not owner:  # postgres owns all extensions in the cluster
            exempt = {"postgres"}
        else:
            # The old owner's privileges pass to the new owner.
            exempt = owners[name] if len(owners[name]) > 1 else set()
        for role, privilege in item["privileges"]:
            is_unknown = server["version"] < 17 and "MAINTAIN" in privilege
            is_exempt = exempt & {role, heirs.of(role, item)} or role.startswith(IMPORT_PREFIX)
            if not (is_unknown or is_exempt or _is_declared(item, role, privilege, database)):
                yield name, heirs.of(role, item), privilege

    if server["owner"] in RESERVED_ROLES and database.owner != "postgres":
        # The owner has got the default privileges of postgres, and only its own matter.
        copy = [item for item in copy if not (item["is_default"] and item["owner"] == "postgres")]
    before, after = ({each for item in side for each in held(item)} for side in (source, copy))
    yield from _lines("source", before - after)
    yield from _lines("cluster", after - before)


class _Heirs:
    """The owners in the settings. A deploy gives them what the owners at the source have."""

    def __init__(self, source: Sequence[Protected], owner: str, database: Database) -> None:
        self._old = "postgres" if owner in RESERVED_ROLES else owner
        self._database = database
        self._schemas = {o["schema"]: o["owner"] for o in source if o["kind"] == "SCHEMA"}

    def of(self, role: str, item: Protected) -> str:
        schema = self._database.schemas.get(item["schema"])
        former = self._schemas.get(item["schema"], "")
        if (
            schema
            and schema.owner
            and role
            and self._in_database(role) == self._in_database(former)
        ):
            return schema.owner
        return self._in_database(role)

    def _in_database(self, role: str) -> str:
        return self._database.owner if role == self._old else role


def _is_declared(item: Protected, role: str, privilege: str, database: Database) -> bool:
    schema = database.schemas.get(item["schema"])
    if schema is None or role not in (*schema.read, *schema.write):
        return False
    granted: Mapping[str, Sequence[str]] = WRITE if role in schema.write else READ
    return privilege in {"SCHEMA": ("USAGE",), **granted}.get(item["kind"], ())


def _lines(side: str, held: Collection[Held]) -> Iterator[str]:
    for (name, role), group in groupby(sorted(held), key=lambda each: each[:2]):
        privileges = ", ".join(privilege for _, _, privilege in group)
        yield f"Only in the {side}: {privileges} on {some([name])} for {some([role])}"


def _of_database(source: Server, copy: Server, roles: Collection[str]) -> Iterator[str]:
    """Yield the privileges on the database itself that these roles have lost at the source."""
    kept = {(role, "CONNECT") for role in source["connect"]}
    kept |= {(role, privilege) for role, privilege in source["privileges"] if role}
    return _lines("cluster", [
        ("the database", role, privilege)
        for role, privilege in copy["privileges"]
        if role and role in roles and role != copy["owner"] and (role, privilege) not in kept
    ])  # fmt: skip


def of_role(
    source: Role, copy: Role, shared: Collection[str], wanted: declared.Role | None, is_new: bool
) -> Iterator[str]:
    """Yield the groups and attributes that a role has on one side only.

    + shared: the roles that exist on both sides
    + is_new: the import has created it. The others keep their attributes.
    """
    groups = {*shared} - CLOSED_GROUPS - {*(wanted.member_of if wanted else ())}
    attributes = ATTRIBUTES - {"LOGIN"} if wanted else ATTRIBUTES
    old, new = (
        {f"is a member of {group['name']}" for group in role["groups"] if group["name"] in groups}
        | {f"has {option}" for option in role["options"] if is_new and option in attributes}
        for role in (source, copy)
    )
    for side, only in (("source", old - new), ("cluster", new - old)):
        yield from (f"Only in the {side}: the role {source['name']} {x}" for x in sorted(only))
