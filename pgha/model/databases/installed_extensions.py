"""Create and update extensions in databases. systems/extensions.py has their packages."""

from collections.abc import Collection, Iterator

from pgha.model.databases.server_state import DatabaseState, ServerState
from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Database, Objects, present
from pgha.model.sql import SHARED, Statement, name_of
from pgha.model.systems.extensions import KNOWN, STATEMENTS, split

# Hardening guides drop the schema public.
CREATE_STATEMENTS = (
    "CREATE SCHEMA IF NOT EXISTS public;"
    f" CREATE EXTENSION IF NOT EXISTS {STATEMENTS} SCHEMA public;"
    f" ALTER EXTENSION {STATEMENTS} UPDATE;"
)


def changes(
    name: str, database: Database, current: DatabaseState | None, libraries: str
) -> Iterator[Statement]:
    installed = current["extensions"] if current else {}
    for extension in database.extensions:
        if extension in postponed(database, libraries):
            continue
        if extension not in installed:
            yield Statement(name, f"CREATE EXTENSION {name_of(extension)} CASCADE;", "", extension)
            continue
        _, _, can_update = installed[extension]
        if can_update:
            yield Statement(name, f"ALTER EXTENSION {name_of(extension)} UPDATE;", "", extension)


def own(state: ServerState) -> Iterator[Statement]:
    """Create pg_stat_statements. That needs no library, so it works after the next restart.

    After an upgrade from PostgreSQL 15 or 16, this updates it: the metrics need a later version.
    """
    if not state["has_statements"]:
        yield Statement(SHARED, CREATE_STATEMENTS, f"CREATE EXTENSION {STATEMENTS};", STATEMENTS)


def kept(wanted: Objects, state: ServerState) -> list[str]:
    """Return the extensions that PostgreSQL cannot update to the version of their package.

    For example, a primary may have an older package than the member that has updated them.
    """
    return [
        f"{extension} {version} in {name} (the package has {packaged})"
        for name, database in present(wanted.databases).items()
        if (current := state["databases"].get(name))
        for extension, (version, packaged, can_update) in current["extensions"].items()
        if extension in database.extensions and packaged not in (None, version) and not can_update
    ]


def postponed(database: Database, libraries: str) -> list[str]:
    """Return the extensions that need a restart of PostgreSQL first, to load their library."""
    loaded = {"", *split(libraries)}
    return [
        name for name in database.extensions if name in KNOWN and KNOWN[name].library not in loaded
    ]


def require_packages(wanted: Objects, state: ServerState, coming: Collection[str] = ()) -> None:
    """Raise ClusterError for a new extension that PostgreSQL does not know.

    + coming: the extensions whose packages this run installs later
    """
    for name, database in present(wanted.databases).items():
        current = state["databases"].get(name)
        known = {*state["available"], *coming, *(current["extensions"] if current else ())}
        for extension in database.extensions:
            if extension not in known:
                raise ClusterError(
                    f"there is no extension {extension}, which postgresql_databases.{name} needs",
                    "Correct its name, or add its package to postgresql_packages.",
                )
