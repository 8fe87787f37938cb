"""The guard's own file, which only deploys write. No edit of Patroni's file can stop a failover."""

import json
from pathlib import Path
from typing import NamedTuple

FILE = "/etc/pgha/site.json"


class Settings(NamedTuple):
    """The contents of FILE.

    + endpoint, members: the REST API of this member, and of all members of its site
    + login: user and password for that API, with a colon between them
    """

    name: str
    endpoint: str
    members: list[str]
    login: str
    ca_file: str
    certificate: str
    key: str
    bin_dir: str
    data_dir: str


def load() -> Settings:
    """Return the settings. Raises OSError or ValueError, whose text has no value of the file."""
    try:
        return Settings(**json.loads(Path(FILE).read_text()))
    except (TypeError, ValueError):
        raise ValueError(f"{FILE} is not valid") from None
