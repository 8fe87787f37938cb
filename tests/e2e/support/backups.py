"""The archive and the backups of the cluster."""

import json
from collections.abc import Sequence
from typing import Any

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

PGBACKREST = "runuser -u postgres -- pgbackrest --stanza=pgha"


def info() -> Any:
    """Return what `pgbackrest info` reports for the stanza."""
    return json.loads(bed.on("pgbackrest", f"{PGBACKREST} --output=json info"))[0]


def switch_wal() -> str:
    """Write something, end the WAL segment, and return its name."""
    sql = (
        "SELECT pg_logical_emit_message(true, 'test', 'x'); SELECT pg_walfile_name(pg_switch_wal())"
    )
    output = bed.on(bed.primary(), f'runuser -u postgres -- psql -XAtq -c "{sql}"')
    return output.splitlines()[-1]


def is_archived(segment: str) -> bool:
    path = f"archive/pgha/{info()['archive'][0]['id']}/{segment[:16]}"
    return segment in bed.on("pgbackrest", f"{PGBACKREST} repo-ls {path}")


def wait_until_archived(segments: Sequence[str]) -> None:
    """Wait until all segments are in the repository."""
    bed.wait_until(
        f"archiving of {', '.join(segments)}",
        lambda: all(is_archived(segment) for segment in segments),
        deadlines.ARCHIVED,
    )


def archive_wal() -> str:
    """End a WAL segment, wait until it is archived, and return its name."""
    segment = switch_wal()
    wait_until_archived([segment])
    return segment


def has_segments(number: int, *segments: str) -> bool:
    """Say whether the repository with this number has the WAL segments."""
    archive = next(a for a in info()["archive"] if a["database"]["repo-key"] == number)
    path = f"archive/pgha/{archive['id']}/{segments[0][:16]}"
    files = bed.on("pgbackrest", f"{PGBACKREST} --repo={number} repo-ls {path}")
    return all(segment in files for segment in segments)


def fail_once(host: str, job: str) -> None:
    """Make a scheduled job fail once, as it would while the cluster is stopped."""
    folder = f"/run/systemd/system/{job}.service.d"
    bed.on(
        host,
        f"mkdir {folder} && cat >{folder}/fail.conf && systemctl daemon-reload"
        f" && ! systemctl restart {job} && rm -r {folder} && systemctl daemon-reload"
        f" && systemctl is-failed {job}",
        # Without its own first command, a backup is not marked for a repetition.
        stdin="[Service]\nExecStartPre=\nExecStartPre=/bin/false\n",
    )
