"""Report the processes on which an earlier client of a pool has left something that causes errors.

Only PostgreSQL's log shows that. The HAProxy hosts listen, and renew the pools of these processes.
"""

import json
import os
import re
import subprocess
import time
from pathlib import Path

from ..common.files import GATE_SETTINGS
from . import postgres
from .model import STALE_CHANNEL, Settings

SYMPTOMS = (
    "cached plan must not change result type",  # after a migration
    "you don't own a lock of type",  # another connection keeps the advisory lock
    # The others follow pg_dump. It prepares statements, and restricts its own session.
    'prepared statement ".*" already exists',
    "access to non-system .* is restricted",
    "query would be affected by row-level security",
    # PgBouncer cannot apply a client's empty search_path.
    'syntax error at or near ";"',
)
LINE = re.compile(
    rf"^[^[\n]*\[(\d+)[]-].{{0,300}}?:  (?:\w{{5}}: )?(?:{'|'.join(SYMPTOMS)})", re.MULTILINE
)
# A process without a pool can fail for days.
AGAIN_SECONDS = 30
FOLLOW = ["journalctl", "-qfn0", "--output=cat", "_SYSTEMD_UNIT=patroni.service"]


def follow(settings: Settings) -> None:
    """Read the log until journalctl ends."""
    reported = dict[str, float]()
    with subprocess.Popen(FOLLOW, stdout=subprocess.PIPE) as journal:
        while journal.stdout and (chunk := os.read(journal.stdout.fileno(), 1 << 16)):
            now = time.monotonic()
            reported = {pid: at for pid, at in reported.items() if now - at < AGAIN_SECONDS}
            if pids := {*LINE.findall(chunk.decode(errors="replace"))} - reported.keys():
                reported |= dict.fromkeys(pids, now)
                _notify(settings, " ".join(pids))


def _notify(settings: Settings, pids: str) -> None:
    psql, login = ["psql", "-Xqc", f"NOTIFY {STALE_CHANNEL}, '{pids}'", "-d", "postgres"], {}
    if Path(settings.data_dir, "standby.signal").exists():
        gate = json.loads(Path(GATE_SETTINGS).read_text())
        primary = {"PGHOST": ",".join(gate["members"]), "PGTARGETSESSIONATTRS": "primary"}
        login = gate["remote_login"] | primary | {"PGOPTIONS": ""}
    postgres.run(settings, psql, **login)
