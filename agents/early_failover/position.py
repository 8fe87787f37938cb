"""Where this member's WAL ends, for a person who has to choose the primary without etcd."""

import sys

from ..common.origin import lsn_text
from .settings import Settings


def main(settings: Settings) -> int:
    postgres, name = settings.postgres, settings.name
    try:
        end = postgres.position()
        if not (end and postgres.remembers(end)):
            raise OSError("it has no data, is being re-created, or is being rewound")
    except OSError as error:
        print(f"could not find the end of the WAL on {name}: {error}", file=sys.stderr)
        return 1
    role = ", running as the primary" if postgres.is_primary() else ""
    print(f"{name}: timeline {end.timeline}, position {end.lsn} ({lsn_text(end.lsn)}){role}")
    return 0
