"""The SQL that makes roles, databases and privileges match the settings."""

from collections.abc import Iterator, Mapping
from typing import Any

from pydantic import TypeAdapter, ValidationError

from pgha.model.databases import (
    common,
    existing_objects,
    installed_extensions,
    locales,
    ownership,
    privileges,
    slots,
)
from pgha.model.databases.server_state import DatabaseState, RoleState, ServerState
from pgha.model.secrets.scram import is_verifier_of, verifier
from pgha.model.settings.databases import (
    ATTRIBUTES,
    RESERVED_DATABASES,
    RESERVED_ROLES,
    Database,
    Databases,
    Objects,
    Role,
    Roles,
    absent,
    present,
)
from pgha.model.settings.types import RoleName, accepts
from pgha.model.sql import IMPORT_PREFIX, PUT_BACK_PREFIX, SHARED, Statement, literal, name_of
from pgha.model.systems.extensions import split

# Parameters whose values are lists of names.
LISTS = {"local_preload_libraries", "search_path", "session_preload_libraries", "temp_tablespaces"}


def parse(settings: Mapping[str, Any]) -> Objects:
    """Return the objects in recorded settings, or none if another version has written them."""
    try:
        return Objects(
            TypeAdapter(Roles).validate_python(settings.get("postgresql_roles", {})),
            TypeAdapter(Databases).validate_python(settings.get("postgresql_databases", {})),
        )
    except ValidationError:
        return Objects({}, {})


def schemas_to_read(wanted: Objects, applied: Objects) -> dict[str, set[str]]:
    """Return the databases that `changes` looks into, and the schemas in them."""
    schemas: dict[str, set[str]] = {}
    for objects in (wanted, applied):
        for name, database in objects.databases.items():
            if database.schemas or database.extensions:
                schemas.setdefault(name, set()).update(database.schemas)
    return schemas


TEMPORARY = (IMPORT_PREFIX, "pgha_psql_", PUT_BACK_PREFIX)  # the roles of pgha's commands


def changes(
    wanted: Objects, applied: Objects, state: ServerState, passwords: Mapping[str, str]
) -> list[Statement]:
    """Return the SQL that changes what exists to what the settings want.

    + applied: what they wanted at the last deploy
    """
    existing = privileges.remaining(wanted, state["grants"], state["databases"])
    closed = closed_databases(wanted, state)
    statements = [
        # First, while every object still exists.
        *privileges.revoke(wanted, applied, [*state["grants"], *state["partial"]]),
        *common.close(state),
        *_drop_databases(wanted, state),
        *_roles(wanted, applied, state, new_passwords(state, passwords)),
        *_databases(wanted, applied, state),
        *privileges.grant(wanted, existing, state["filled"], closed),
        *_drop_roles(wanted, state),
        *installed_extensions.own(state),
    ]
    return [statement for statement in statements if statement.database not in closed]


def new_passwords(state: ServerState, passwords: Mapping[str, str]) -> dict[str, str]:
    """Return the passwords that their roles do not have yet."""
    stored = {name: (role["scram"], role["sha256"]) for name, role in state["roles"].items()}
    return {
        name: password
        for name, password in passwords.items()
        if name not in stored or not is_verifier_of(password, *stored[name])
    }


def reversible_changes(wanted: Objects, applied: Objects, state: ServerState) -> list[Statement]:
    """Return the changes that PostgreSQL can try and roll back: roles, and existing databases.

    CREATE DATABASE cannot be rolled back. So the parameters of new databases are tried on another.
    """
    kept = wanted.without_absent()
    existing = {n: d for n, d in kept.databases.items() if n in state["databases"]}
    statements = changes(Objects(kept.roles, existing), applied, state, {})
    for name in sorted(kept.databases.keys() - existing.keys()):
        target = f"DATABASE {name_of(SHARED)}"
        statements += _parameters(target, kept.databases[name], None, None)
    return [statement for statement in statements if statement.database == SHARED]


def closed_databases(wanted: Objects, state: ServerState) -> list[str]:
    """Return the databases that accept no connections, or that are being filled."""
    databases = state["databases"]
    return [n for n in present(wanted.databases) if n in databases and not databases[n]["open"]]


def dropped_databases(wanted: Objects, state: ServerState) -> list[str]:
    """Return the databases that exist and should be absent."""
    return [name for name in absent(wanted.databases) if name in state["databases"]]


def _drop_databases(wanted: Objects, state: ServerState) -> Iterator[Statement]:
    for name in dropped_databases(wanted, state):
        if state["databases"][name]["template"]:
            yield Statement(SHARED, f"ALTER DATABASE {name_of(name)} IS_TEMPLATE false;")
        yield Statement(SHARED, f"DROP DATABASE {name_of(name)} WITH (FORCE);")


def undeclared(wanted: Objects, state: ServerState) -> list[str]:
    """Return the roles and databases that exist and that the settings could name, and do not.

    Also replication slots, if a deploy has created them: they retain WAL.
    """
    roles = state["roles"].keys() - wanted.roles.keys() - RESERVED_ROLES
    roles = {r for r in roles if accepts(RoleName, r) and not r.startswith(TEMPORARY)}
    databases = state["databases"].keys() - wanted.databases.keys() - RESERVED_DATABASES
    left_over = [
        f"replication slot {slot} in {name}"
        for name, database in present(wanted.databases).items()
        for slot in sorted(set.intersection(*map(set, _slots(state["databases"].get(name)))))
        if slot not in database.slots
    ]
    return [
        *(f"role {name}" for name in sorted(roles)),
        *(f"database {name}" for name in sorted(databases)),
        *left_over,
    ]


def _roles(
    wanted: Objects, applied: Objects, state: ServerState, passwords: Mapping[str, str]
) -> Iterator[Statement]:
    for name, role in present(wanted.roles).items():
        target, current = f"ROLE {name_of(name)}", state["roles"].get(name)
        options = []
        if current is None or current["login"] != role.login:
            options.append("LOGIN" if role.login else "NOLOGIN")
        options += _attributes(role, applied.roles.get(name), current)
        options += _expiry(role, applied.roles.get(name), current)
        limit = _limit(role, applied.roles.get(name), current)
        if limit is not None:
            options.append(f"CONNECTION LIMIT {limit}")
        if name in passwords:
            options.append(f"PASSWORD '{verifier(passwords[name])}'")
        if options or current is None:
            yield Statement(
                SHARED, f"{'ALTER' if current else 'CREATE'} {target} {' '.join(options)};"
            )
        yield from _parameters(target, role, applied.roles.get(name), current)


def _limit(
    item: Role | Database,
    applied: Role | Database | None,
    current: RoleState | DatabaseState | None,
) -> int | None:
    """Return the new limit of connections, or None to keep it. If it was set by hand, it stays."""
    limit = item.connection_limit
    if limit is None and applied and applied.connection_limit is not None:
        limit = -1
    return None if limit == (current["limit"] if current else -1) else limit


def _attributes(role: Role, applied: Role | None, current: RoleState | None) -> Iterator[str]:
    """Return the attributes that change. One that was set by hand stays."""
    for name in ATTRIBUTES:
        is_wanted, is_set = getattr(role, name), current is not None and current.get(name)
        if is_wanted and not is_set:
            yield name.upper()
        elif is_set and not is_wanted and getattr(applied, name, False):
            yield f"NO{name.upper()}"


def _expiry(role: Role, applied: Role | None, current: RoleState | None) -> Iterator[str]:
    """Return VALID UNTIL if it changes. One that was set by hand stays, unless the role has one."""
    expires = current["expires"] if current else None
    if role.expires and expires != role.valid_until:
        yield f"VALID UNTIL '{role.valid_until}+00'"
    elif expires and not role.expires and applied and applied.expires:
        yield "VALID UNTIL 'infinity'"


def _databases(wanted: Objects, applied: Objects, state: ServerState) -> Iterator[Statement]:
    for name, database in present(wanted.databases).items():
        target, current = f"DATABASE {name_of(name)}", state["databases"].get(name)
        schemas = current["schemas"] if current else {}
        if current is None:
            template = locales.options(database, state)
            yield Statement(SHARED, f"CREATE {target} OWNER {name_of(database.owner)}{template};")
        elif current["open"] and (old := current["owner"]) != database.owner:
            # First: if this fails because a table is in use, the next deploy tries again.
            yield from ownership.give_database(name, old, database.owner)
            yield Statement(SHARED, f"ALTER {target} OWNER TO {name_of(database.owner)};")
            schemas = {n: database.owner if o == old else o for n, o in schemas.items()}
        if current is None or privileges.open_to_everyone(name) in state["grants"]:
            if name not in applied.databases:
                yield from privileges.let_connect(
                    name, existing_objects.users(name, database, state)
                )
            yield from privileges.close_to_everyone(name)
        limit = _limit(database, applied.databases.get(name), current)
        if limit is not None:
            yield Statement(SHARED, f"ALTER {target} CONNECTION LIMIT {limit};")
        yield from _parameters(target, database, applied.databases.get(name), current)
        yield from _schemas(name, database, schemas)
        yield from installed_extensions.changes(name, database, current, state["libraries"])
        if state["wal_level"] == "logical" and (current is None or current["open"]):
            yield from slots.changes(name, database, *_slots(current))


def slot_differences(wanted: Objects, state: ServerState) -> slots.Differences:
    """Return which logical replication slots of all databases differ from the settings."""
    total = slots.Differences([], [], [])
    if state["wal_level"] == "logical":
        closed = closed_databases(wanted, state)
        for name, database in present(wanted.databases).items():
            if name in closed:
                continue
            own = slots.differences(database, *_slots(state["databases"].get(name)))
            for names, others in zip(total, own, strict=True):
                names += others
    return total


def _slots(database: DatabaseState | None) -> tuple[list[str], list[str]]:
    """Return the slots that exist, and those that deploys have created."""
    if database is None:
        return [], []
    created = dict(line.split("=", 1) for line in database["parameters"]).get(slots.CREATED, "")
    return database["slots"], split(created)


def _schemas(database: str, wanted: Database, current: Mapping[str, str]) -> Iterator[Statement]:
    for name, schema in wanted.schemas.items():
        target, owner = f"SCHEMA {name_of(name)}", name_of(schema.owner)
        if not schema.is_present:
            if name in current:  # PostgreSQL refuses to drop a schema that contains something
                yield Statement(database, f"DROP {target};")
        elif name not in current and name != "public":
            yield Statement(database, f"CREATE {target} AUTHORIZATION {owner};")
        elif schema.owner and current.get(name) != schema.owner:
            if name in current:
                yield ownership.give(database, current[name], schema.owner, name)
            yield Statement(database, f"ALTER {target} OWNER TO {owner};")


def _parameters(
    target: str,
    item: Role | Database,
    applied: Role | Database | None,
    current: RoleState | DatabaseState | None,
) -> Iterator[Statement]:
    """Set the parameters of a role or database, and reset those that the settings have dropped."""
    existing = dict(line.split("=", 1) for line in current["parameters"]) if current else {}
    existing = {name.lower(): value for name, value in existing.items()}
    wanted = {name.lower(): value for name, value in item.parameters.items()}
    for name, value in wanted.items():
        if name not in existing or _items(name, existing[name]) != _items(name, value):
            values = ", ".join(literal(word) for word in _items(name, value))
            yield Statement(SHARED, f"ALTER {target} SET {name} = {values};")
    dropped = {name.lower() for name in applied.parameters} if applied else set()
    for name in sorted(dropped & existing.keys() - wanted.keys()):
        yield Statement(SHARED, f"ALTER {target} RESET {name};")


def _items(name: str, value: object) -> list[str]:
    """Return the value of a parameter, or the items of one that is a list."""
    if isinstance(value, bool):
        return ["on" if value else "off"]
    if name not in LISTS:
        return [str(value)]
    return [word.strip().strip('"') for word in str(value).split(",")]


def _drop_roles(wanted: Objects, state: ServerState) -> Iterator[Statement]:
    """Drop roles that own nothing, and their privileges.

    REASSIGN OWNED keeps DROP OWNED from dropping an object that the role has created since then.
    """
    dropped = {*dropped_databases(wanted, state)}
    for name in absent(wanted.roles):
        if role := state["roles"].get(name):
            for database in sorted({*role["named_in"]} - dropped) or [SHARED]:
                owner = name_of(state["databases"][database]["owner"])
                yield Statement(database, f"REASSIGN OWNED BY {name_of(name)} TO {owner};")
                yield Statement(database, f"DROP OWNED BY {name_of(name)};")
            yield Statement(SHARED, f"DROP ROLE {name_of(name)};")


def owned_objects(wanted: Objects, state: ServerState) -> dict[str, list[str]]:
    """Return the absent roles that cannot be dropped yet, and the databases with their objects."""
    owners = {}
    for name in absent(wanted.roles):
        if role := state["roles"].get(name):
            databases = {n for n, d in state["databases"].items() if d["owner"] == name}
            # Databases in the settings are dropped, or get another owner.
            databases -= wanted.databases.keys()
            databases |= {*role["owner_in"]} - {*dropped_databases(wanted, state)}
            if databases:
                owners[name] = sorted(databases)
    return owners
