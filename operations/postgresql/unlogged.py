"""Name the unlogged tables before a planned step empties them.

PostgreSQL empties them at the end of each recovery. So a promoted replica has no rows, and neither
has a primary after a start of Patroni, which starts every member as a standby.
"""

from pgha.facts.unlogged import UnloggedTables
from pgha.model.cluster import Node
from pgha.model.text import some
from pgha.operations.util.reading import read_if_up

MOST_NAMES = 20


def loss(node: Node, primary: str) -> str:
    """Return a sentence without its full stop, or "" if there is no primary or nothing to lose."""
    tables = read_if_up(UnloggedTables, primary, **node.server) if primary else []
    if tables is None:
        return f"Unlogged tables lose their rows, and {primary} could not list them"
    return f"These unlogged tables lose their rows: {some(tables, MOST_NAMES)}" if tables else ""


def warnings(node: Node, primary: str) -> list[str]:
    """Return the lines to add to a plan."""
    return [f"Warning: {text}."] if (text := loss(node, primary)) else []
