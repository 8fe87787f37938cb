"""Settings with any number of access rules, in several shapes. Each rule has a role of its own."""

from collections.abc import Callable
from typing import Any


def _own(number: int) -> str:
    return f"10.{64 + number // 256}.{number % 256}.0/24"


def _nested(number: int) -> list[str]:
    return [(_own(number), f"10.{64 + number // 256}.0.0/16", "10.0.0.0/8")[number % 3]]


# The networks of a rule, by its number.
SHAPES: dict[str, Callable[[int], list[str]]] = {
    "own network": lambda number: [_own(number)],
    "shared network": lambda _: [_own(0)],
    "three networks": lambda number: [_own(3 * number + each) for each in range(3)],
    "nested networks": _nested,
    "no network": lambda _: [],
    "groups": lambda number: [_own(number)],
}


def settings(shape: str, count: int) -> dict[str, Any]:
    roles: dict[str, Any] = {"app": {}}
    rules: list[dict[str, Any]] = [{}]
    for number in range(count):
        role, group = f"role_{number:04}", f"team_{number:04}"
        if shape == "groups":
            roles |= {group: {"login": False}, role: {"member_of": [group]}}
        else:
            roles[role] = {}
        name = group if shape == "groups" else role
        rules.append({"role": name, "database": "app", "networks": SHAPES[shape](number)})
    return {"postgresql_roles": roles, "postgresql_access_rules": rules}
