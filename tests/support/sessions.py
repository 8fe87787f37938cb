"""The options of sessions, which would make up most of each command in a test case."""

from pgha.model.postgres import session


def shortened(command: str) -> str:
    """Return a command with a word in the place of the usual options."""
    for word, version in (("SAFE", session.OLDEST), ("SAFE_17", 17)):
        for suffix, changes in (("", {}), ("_READING", {"lock_timeout": "10s"})):
            usual = session.options(version, client_encoding="UTF8", **changes)
            command = command.replace(f"'{usual}'", word).replace(usual, word + suffix)
    return command
