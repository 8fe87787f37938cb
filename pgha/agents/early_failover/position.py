"""Where this member's WAL ends, as the gate reads it: for people, and for the readiness test."""

import sys
from contextlib import suppress

from ..common.etcd import EtcdError
from ..common.keys import Keys
from ..common.wal import format_lsn
from . import gate
from .dcs import Dcs
from .settings import Settings

REPLAYED = "SELECT pg_last_wal_replay_lsn() - '0/0' WHERE pg_is_in_recovery()"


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
    print(f"{name}: timeline {end.timeline}, position {end.lsn} ({format_lsn(end.lsn)}){role}")
    return 0


def defect(settings: Settings) -> str:
    """Return why the gate would misjudge this member, which streams or is the primary; or ""."""
    postgres = settings.postgres
    # In this order, a member that moves on meanwhile has no defect.
    replayed = int(postgres.query(REPLAYED) or 0)
    end = postgres.position()
    keys = _keys(settings)
    primary = gate.primary_position(keys)
    if not (keys.is_synchronous and primary):
        return ""
    if not end or end.lsn < replayed:
        return "the gate finds less WAL on its disk than it has replayed"
    if end.timeline != primary.timeline:
        return f"its WAL ends on timeline {end.timeline}, but the primary is on {primary.timeline}"
    if gate.contradicts(keys, settings.name, end):
        return "its WAL contradicts the record of the last primary"
    return "" if postgres.remembers(end) else "it has not caught up since it was re-created"


def _keys(settings: Settings) -> Keys:
    """Return the keys; none without etcd, which another need of the readiness test covers."""
    dcs = Dcs(settings)
    while not dcs.has_tried_all:
        with suppress(EtcdError):
            return dcs.current(settings)
    return Keys()
