"""How pgha opens a session: the options that a database's owner cannot change, and psql.

An owner can give a database any parameter that users may set. Options of the connection win.
"""

import re
import shlex
from collections.abc import Mapping
from urllib.parse import quote

GROUPS = {
    # What is meant for applications must not refuse or end a session, or change its role.
    "limits": {
        "role": "none", "default_transaction_read_only": "off", "statement_timeout": "0",
        "lock_timeout": "0", "transaction_timeout": "0", "idle_session_timeout": "0",
        "idle_in_transaction_session_timeout": "0", "exit_on_error": "off",
        "default_transaction_isolation": "read committed", "local_preload_libraries": "",
    },
    # No function of a user replaces one of PostgreSQL, and quoted text stays text.
    "code": {
        "search_path": "pg_catalog", "event_triggers": "off", "standard_conforming_strings": "on",
        "array_nulls": "on", "quote_all_identifiers": "off", "client_min_messages": "warning",
    },
    # Values look the same on two servers.
    "formats": {
        "DateStyle": "ISO", "IntervalStyle": "postgres", "extra_float_digits": "3",
        "lc_monetary": "C",
    },
}  # fmt: skip
SAFE = ("limits", "code")
# An older server refuses the session.
SINCE = {"idle_session_timeout": 14, "event_triggers": 17, "transaction_timeout": 17}
OLDEST = 15
# For `psql -d`, a line for each database. An interrupted DROP DATABASE leaves the limit -2.
DATABASES = (
    "SELECT 'postgresql:///' || regexp_replace(encode(namesend(datname), 'hex'), '..', '%\\&', 'g')"
    " FROM pg_database WHERE datallowconn AND datconnlimit <> -2"
)


def options(version: int = OLDEST, *groups: str, **changes: str | None) -> str:
    """Return PGOPTIONS for a server of this version or a newer one; by default, the SAFE groups.

    + changes: other values. None leaves a parameter to the database.
    """
    values = {name: value for group in groups or SAFE for name, value in GROUPS[group].items()}
    return " ".join(
        f"-c {name}=" + value.replace(" ", "\\ ")
        for name, value in (values | changes).items()
        if value is not None and version >= SINCE.get(name, 0)
    )


def options_by_version(*groups: str) -> dict[str, str]:
    """Return PGOPTIONS for an agent, by the first version that accepts them."""
    versions = sorted({max(OLDEST, since) for since in (OLDEST, *SINCE.values())})
    return {str(version): options(version, *groups) for version in versions}


def options_in_shell(data_dir: str, *groups: str) -> str:
    """Return PGOPTIONS as a word of a script, which reads the version from a data directory."""
    old, new = (options(version, *groups) for version in (OLDEST, 17))
    added = " ".join(f"-c {word}" for word in new.split() if word not in old.split())
    is_old = f'grep -qx "1[56]" "{data_dir}/PG_VERSION"'
    return f'"$(printf %s {shlex.quote(old)}; {is_old} || echo " {added}")"'


def psql(program: str, port: int, version: int = OLDEST, **changes: str | None) -> str:
    """Return the command with which root opens a session as the superuser.

    + version: needed for a database of the users
    """
    variable = shlex.quote(options(version, client_encoding="UTF8", **changes))
    return f"env PGOPTIONS={variable} runuser -u postgres -- {shlex.quote(program)} -XAtq -p {port}"


def conninfo(values: Mapping[str, str]) -> str:
    """Return a connection string for libpq."""
    escaped = {key: re.sub(r"['\\]", r"\\\g<0>", value) for key, value in values.items()}
    return " ".join(f"{key}='{value}'" for key, value in escaped.items())


def dbname(name: str) -> str:
    """Return a database as a word for `-d` and \\connect, which interpret `=`, quotes and more."""
    is_plain = re.fullmatch(r"\w[\w.-]*", name, re.ASCII)
    return name if is_plain else f"postgresql:///{quote(name, safe='')}"
