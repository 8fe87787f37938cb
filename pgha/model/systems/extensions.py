"""The packages and libraries that PostgreSQL's extensions need."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

PRELOAD = "shared_preload_libraries"
# Every cluster loads this library, and has its extension in the database postgres.
STATEMENTS = "pg_stat_statements"


@dataclass(frozen=True)
class Extension:
    """An extension that needs more than PostgreSQL's own packages.

    + debian, el: its package, with {} for PostgreSQL's major version; "" for PostgreSQL's own
    + library: what PostgreSQL has to load at its start, "" for nothing
    """

    debian: str = ""
    el: str = ""
    library: str = ""


POSTGIS = Extension("postgresql-{}-postgis-3", "postgis36_{}")
# PostgreSQL loads the libraries in this order.
KNOWN = {
    "timescaledb": Extension("postgresql-{}-timescaledb", "timescaledb_{}", "timescaledb"),
    STATEMENTS: Extension(library=STATEMENTS),
    "pgaudit": Extension("postgresql-{}-pgaudit", "pgaudit_{}", "pgaudit"),
    "pg_cron": Extension("postgresql-{}-cron", "pg_cron_{}", "pg_cron"),
    "pg_partman": Extension("postgresql-{}-partman", "pg_partman_{}"),
    "pg_repack": Extension("postgresql-{}-repack", "pg_repack_{}"),
    "postgis": POSTGIS,
    "postgis_raster": POSTGIS,
    "postgis_tiger_geocoder": POSTGIS,
    "postgis_topology": POSTGIS,
    "vector": Extension("postgresql-{}-pgvector", "pgvector_{}"),
}
# PGDG has another release of these extensions for one major version.
OTHER_NAMES = {"pgaudit_15": "pgaudit17_15", "postgis36_19": "postgis37_19"}


def to_install(extensions: frozenset[str], packages: Iterable[str]) -> frozenset[str]:
    """Return the extensions that need their usual package. That of Timescale conflicts with it."""
    has_other = any("timescaledb" in package for package in packages)
    return extensions - {"timescaledb"} if has_other else extensions


def libraries(extensions: Iterable[str], others: str = "") -> str:
    """Return the value of shared_preload_libraries.

    + others: the libraries that the settings name; they come first, in their order
    """
    needed = (known.library for name, known in KNOWN.items() if name in {STATEMENTS, *extensions})
    return ",".join(dict.fromkeys([*split(others), *filter(None, needed)]))


def split(value: object) -> list[str]:
    """Return the names in a value of shared_preload_libraries."""
    return [name.strip() for name in str(value).split(",") if name.strip()]


def with_statements(value: str) -> str:
    """Return libraries with pg_stat_statements. Even other blanks would need a restart."""
    return value if STATEMENTS in split(value) else libraries((), value)


def only_adds_statements(parameter: str, old: object, new: object) -> bool:
    """Return whether the change of a parameter does nothing but load pg_stat_statements."""
    others = [name for name in split(new) if name != STATEMENTS]
    return parameter == PRELOAD and STATEMENTS in split(new) and others == split(old or "")


def without_new_libraries(
    parameters: Mapping[str, Any], running: Mapping[str, Any], settings: Mapping[str, Any]
) -> dict[str, Any]:
    """Return parameters that PostgreSQL can start with before new extensions are installed.

    + running: the current parameters
    + settings: postgresql_parameters, if their libraries have to be installed already
    """
    installed = {STATEMENTS, *split(running.get(PRELOAD, "")), *split(settings.get(PRELOAD, ""))}
    names = [name for name in split(parameters.get(PRELOAD, "")) if name in installed]
    return {
        **{name: value for name, value in parameters.items() if name != PRELOAD},
        **({PRELOAD: ",".join(names)} if names else {}),
    }
