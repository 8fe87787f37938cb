"""The databases postgres and template1, which all teams have in common."""

from collections.abc import Iterator

from pgha.model.databases import privileges
from pgha.model.databases.server_state import ServerState
from pgha.model.settings.databases import OWN_ROLES
from pgha.model.sql import SHARED, Statement, name_of

TEMPLATE = "template1"


def close(state: ServerState) -> Iterator[Statement]:
    """Close template1, and let only the applications whose database is postgres store data there.

    Everyone can still connect to postgres, as createdb, `psql -l` and many other tools do.
    CREATE DATABASE needs no privilege on its template.
    """
    if privileges.open_to_everyone(TEMPLATE) in state["grants"]:
        yield from privileges.close_to_everyone(TEMPLATE)
    residents = ", ".join(name_of(name) for name in state["residents"] if name not in OWN_ROLES)
    for privilege in state["public_storage"]:
        if residents:
            yield Statement(SHARED, f"GRANT {privilege} TO {residents};")
        yield Statement(SHARED, f"REVOKE {privilege} FROM PUBLIC;")


def owners_in_template(state: ServerState) -> list[str]:
    """Return the roles, other than superusers, whose objects a copy of template1 would get."""
    return sorted(
        name
        for name, role in state["roles"].items()
        if TEMPLATE in role["owner_in"] and not role["superuser"]
    )


def template_options(state: ServerState) -> str:
    """Return what CREATE DATABASE needs in order to copy no object of an application."""
    return f" TEMPLATE template0 {state['template_locale']}" if owners_in_template(state) else ""
