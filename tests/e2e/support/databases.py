"""Roles and databases for a deploy, and queries as these roles."""

import json
from collections.abc import Mapping
from typing import Any

from tests.e2e.support import testbed as bed

GROUP = {"login": False}
# 20 roles and 10 databases.
ROLES: dict[str, Any] = {
    "app": {},
    "analysts": GROUP,
    "reporting": {"connection_limit": 5, "parameters": {"statement_timeout": "5min"}},
    "importer": {},
    **{f"person{number}": {"member_of": ["analysts", "pg_monitor"]} for number in range(1, 8)},
    **{f"team{number}": {} for number in range(1, 10)},
}
DATABASES: dict[str, Any] = {
    "app": {},
    **{f"team{number}": {} for number in range(1, 9)},
    "shop": {
        "owner": "app",
        "connection_limit": 50,
        "parameters": {"search_path": "sales, public"},
        "schemas": {
            "public": {"read": ["reporting", "analysts"], "write": ["importer"]},
            "sales": {"read": ["analysts"]},
        },
    },
}


def page(roles: Mapping[str, Any], databases: Mapping[str, Any]) -> list[str]:
    """Return the options that replace the testbed's roles and databases."""
    return [
        "--data", f"postgresql_roles={json.dumps(roles)}",
        "--data", f"postgresql_databases={json.dumps(databases)}",
    ]  # fmt: skip


def query(role: str, sql: str, database: str = "shop") -> str:
    """Return the first value that a role reads or writes through HAProxy."""
    password = bed.secrets()[role]
    with bed.connect(bed.RW, user=role, dbname=database, password=password) as connection:
        cursor = connection.execute(sql.encode())
        row = cursor.fetchone() if cursor.description else None
        return str(row[0]) if row else ""
