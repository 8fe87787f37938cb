"""Values as Python, for the settings that commands write."""

import json

from pgha.model.text import printable

ON_ONE_LINE = 60


def literal(value: object) -> str:
    """Return a value on one line, with double quotes as in the other settings."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{literal(k)}: {literal(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(literal, value)) + "]"
    if isinstance(value, str):
        return printable(json.dumps(value, ensure_ascii=False))
    return repr(value)


def wrapped(value: object) -> str:
    """Return a value with a line for each of its items, if it is long."""
    text = literal(value)
    if len(text) <= ON_ONE_LINE or not isinstance(value, list | dict):
        return text
    items = [{k: v} for k, v in value.items()] if isinstance(value, dict) else [[v] for v in value]
    return "\n".join([text[0], *(f"    {literal(item)[1:-1]}," for item in items), text[-1]])
