"""The privileges that the settings want, compared as sets with those that exist.

What the settings want and does not exist is granted. What they wanted at the last deploy, and no
longer do, is revoked. So privileges that were granted by hand stay.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

from pgha.model.settings.databases import Objects, present
from pgha.model.sql import SHARED, Statement, literal, name_of

READ = {"TABLES": ("SELECT",), "SEQUENCES": ("SELECT",)}
WRITE = {"TABLES": ("SELECT", "INSERT", "UPDATE", "DELETE"), "SEQUENCES": ("SELECT", "USAGE")}
EVERYONE = "public"


class Grant(NamedTuple):
    """A privilege on an object, or the membership in a role.

    + database: where the object is; SHARED for databases and roles themselves
    + kind, name: DATABASE, SCHEMA or ROLE and its name; TABLES or SEQUENCES, and their schema
    + creator: the role that creates the objects, for those that do not exist yet. For a membership,
      the role that has granted it, "" for the superuser.
    + privilege: such as SELECT; "" for a membership
    """

    database: str
    kind: str
    name: str
    role: str
    creator: str
    privilege: str


def revoke(wanted: Objects, applied: Objects, existing: Collection[Grant]) -> Iterator[Statement]:
    """Revoke what the settings have dropped, except with a whole role or database.

    + applied: what the settings wanted at the last deploy
    """
    databases = {
        name: applied.databases[name]
        for name in present(wanted.databases)
        if name in applied.databases
    }
    roles = {name: applied.roles[name] for name in present(wanted.roles) if name in applied.roles}
    dropped = {*declared(Objects(roles, databases))} - {*declared(wanted)}
    # A role that has become the owner meanwhile has these privileges as such, and must keep them.
    revoked = {
        g for g in existing if _by_superuser(g) in dropped and g.role != _owner(wanted, applied, g)
    }
    yield from _statements("REVOKE", "FROM", revoked)
    on_all = {grant[:4] for grant in revoked if grant.kind in READ and not grant.creator}
    yield from (_restore_owner(*target) for target in sorted(on_all))


def _restore_owner(database: str, kind: str, schema: str, role: str) -> Statement:
    """Return a statement that lets a role use its own tables or sequences again.

    REVOKE ... ON ALL TABLES also revokes what an owner may do with its own.
    """
    relation = kind.removesuffix("S")
    kinds = "'S'" if relation == "SEQUENCE" else "'r', 'p', 'v', 'm', 'f'"
    sql = (
        # With another search_path, the database's owner could replace PostgreSQL's functions.
        "DO $$ DECLARE own regclass; BEGIN SET LOCAL search_path = pg_catalog;"  # noqa: S608
        " FOR own IN SELECT oid FROM pg_class"
        f" WHERE relkind IN ({kinds}) AND relnamespace = {literal(name_of(schema))}::regnamespace"
        f" AND relowner = {literal(name_of(role))}::regrole LOOP"
        f" EXECUTE format('GRANT ALL ON {relation} %s TO %I', own, {literal(role)});"
        " END LOOP; END $$;"
    )
    return Statement(database, sql)


def _owner(wanted: Objects, applied: Objects, grant: Grant) -> str:
    """Return the owner of the database or schema that a privilege is for; "" for a membership."""
    if grant.kind == "ROLE":
        return ""
    if grant.kind == "DATABASE":
        return wanted.databases[grant.name].owner
    database = wanted.databases[grant.database]
    # A schema that the settings no longer name keeps its owner.
    schemas = applied.databases[grant.database].schemas | database.schemas
    return schemas[grant.name].owner or database.owner


def grant(
    wanted: Objects, existing: Collection[Grant], filled: Collection[tuple[str, str, str]],
    closed: Collection[str],
) -> Iterator[Statement]:  # fmt: skip
    """Grant what is missing.

    + filled: database, kind and schema for schemas that contain tables or sequences. Without any,
      there is nothing to grant on all of them.
    + closed: the databases to which no further role may connect yet
    """
    missing = {g for g in declared(wanted) if g.kind != "DATABASE" or g.name not in closed}
    missing -= {*existing}
    yield from _statements(
        "GRANT", "TO", (g for g in missing if g.creator or g.kind not in READ or g[:3] in filled)
    )


def _by_superuser(grant: Grant) -> Grant:
    """Return a membership as if the superuser had granted it, like a deploy."""
    return grant._replace(creator="") if grant.kind == "ROLE" else grant


def remaining(
    wanted: Objects, existing: Collection[Grant], databases: Mapping[str, Any]
) -> list[Grant]:
    """Return the privileges that exist when databases and schemas have their new owners.

    PostgreSQL gives the privileges of the old owner to the new one.

    + databases: the state of each one, with its owner and those of its schemas
    """
    lost = set[tuple[str, ...]]()
    for name, database in present(wanted.databases).items():
        if current := databases.get(name):
            old = current["owner"]
            if old != database.owner:
                lost.add((SHARED, "DATABASE", name, old))
                lost |= {(name, kind, schema, old) for kind in READ for schema in database.schemas}
            for schema_name, schema in present(database.schemas).items():
                owner = current["schemas"].get(schema_name, "")
                if schema.owner not in ("", owner):
                    lost |= {(name, kind, schema_name, owner) for kind in ("SCHEMA", *READ)}
    return [grant for grant in existing if grant[:4] not in lost]


def close_to_everyone(database: str) -> Iterator[Statement]:
    """Let only roles with the privilege connect. PostgreSQL grants it to everyone at first."""
    yield from _statements("REVOKE", "FROM", [open_to_everyone(database)])


def let_connect(database: str, roles: Iterable[str]) -> Iterator[Statement]:
    grants = [Grant(SHARED, "DATABASE", database, role, "", "CONNECT") for role in roles]
    yield from _statements("GRANT", "TO", grants)


def open_to_everyone(database: str) -> Grant:
    return Grant(SHARED, "DATABASE", database, EVERYONE, "", "CONNECT")


def declared(objects: Objects) -> Iterator[Grant]:
    """Return the privileges that some settings want."""
    for name, role in present(objects.roles).items():
        for group in role.member_of:
            yield Grant(SHARED, "ROLE", group, name, "", "")
    for name, database in present(objects.databases).items():
        for role_name in database.roles - {database.owner}:
            yield Grant(SHARED, "DATABASE", name, role_name, "", "CONNECT")
        for schema_name, schema in present(database.schemas).items():
            creators = {database.owner, schema.owner or database.owner}
            for role_name in {*schema.read, *schema.write}:
                yield Grant(name, "SCHEMA", schema_name, role_name, "", "USAGE")
                privileges = WRITE if role_name in schema.write else READ
                for kind, words in privileges.items():
                    for creator, word in product(("", *(creators - {role_name})), words):
                        yield Grant(name, kind, schema_name, role_name, creator, word)


def _statements(verb: str, preposition: str, grants: Iterable[Grant]) -> Iterator[Statement]:
    """Return one statement for all roles that get the same privileges on an object."""
    privileges = defaultdict[tuple[str, ...], list[str]](list)
    for grant in sorted(grants):
        privileges[grant[:-1]].append(grant.privilege)
    roles = defaultdict[tuple[str, ...], list[str]](list)
    for (database, kind, name, role, creator), words in privileges.items():
        grantee = "PUBLIC" if role == EVERYONE else name_of(role)
        roles[database, kind, name, creator, ", ".join(words)].append(grantee)
    for (database, kind, name, creator, granted), grantees in roles.items():
        target, who = name_of(name), f"{preposition} {', '.join(grantees)};"
        if kind == "ROLE":
            # Each grantor has a grant of its own, and a member may have passed it on.
            by = f" GRANTED BY {name_of(creator)}" if creator else ""
            cascade = " CASCADE" if verb == "REVOKE" else ""
            sql = f"{verb} {target} {who.removesuffix(';')}{by}{cascade};"
        elif creator:
            sql = (
                f"ALTER DEFAULT PRIVILEGES FOR ROLE {name_of(creator)} IN SCHEMA {target}"
                f" {verb} {granted} ON {kind} {who}"
            )
        else:
            where = f"ALL {kind} IN SCHEMA" if kind in READ else kind
            sql = f"{verb} {granted} ON {where} {target} {who}"
        yield Statement(database, sql)
