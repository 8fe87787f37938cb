"""Run the checks of this member."""

import os
import re
import subprocess
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from . import damage, journal, postgres, trial
from .damage import Database
from .model import Finding, Report, Settings

FIRST_USER_OID = 16384
# A session in a template would make CREATE DATABASE wait. An import reports its own problems.
SERVER = """SELECT json_build_array(
    NOT pg_is_in_recovery(), extract(epoch FROM pg_postmaster_start_time()),
    json_agg(json_build_array(
        datid, coalesce(d.datname, 'postgres'),
        datallowconn AND NOT datistemplate AND datconnlimit <> -2
        AND NOT d.datname ^@ 'pgha_import' AND NOT EXISTS (
            SELECT FROM pg_subscription WHERE subdbid = datid AND subname ^@ 'pgha_import'),
        coalesce(extract(epoch FROM checksum_last_failure), 0))))
FROM pg_stat_database LEFT JOIN pg_database d ON d.oid = datid"""


def report(settings: Settings, has_databases: bool) -> Report:
    """Return the findings. `has_databases` adds the next start, and a primary's databases."""
    try:
        is_primary, started, rows = postgres.value(settings, SERVER)
    except postgres.NoAnswer as error:
        found = _refusal(str(error))
        return Report([each.check for each in found], found)
    now, databases = time.time(), [Database(*row) for row in rows]
    checks = [*settings.server, "pages", "errors"]
    found = [
        *postgres.findings(settings, settings.server),
        *damage.findings(settings, databases),
        *journal.errors(journal.read(max(started, now - journal.SECONDS), now)),
    ]
    if has_databases and all(each.kind != "invalid_file" for each in found):
        found += trial.findings(settings)
    if has_databases and is_primary:
        checks += settings.database
        for each in databases:
            if each.is_checked and _has_tables(Path(settings.data_dir), each.oid):
                found += postgres.findings(settings, settings.database, each.name)
    return Report(checks, found, is_primary)


def _has_tables(data: Path, oid: str) -> bool:
    """Return False if a database has only the files of its catalogs. A session costs far more."""
    try:
        folders = [data / f"base/{oid}", *data.glob(f"pg_tblspc/*/*/{oid}")]
        names = [name for folder in folders for name in os.listdir(folder)]  # noqa: PTH208
    except OSError:
        return True
    return any(name.isdecimal() and int(name) >= FIRST_USER_OID for name in names)


def _refusal(error: str) -> list[Finding]:
    """Return why even the superuser gets no session. Other checks report a member that is down."""
    if "too many clients" in error:
        ps = ["ps", "-ww", "-u", "postgres", "-o", "pid=,args="]
        return [used_up(subprocess.check_output(ps, text=True, errors="replace").splitlines())]
    if re.search("No such file|Connection refused|the database system is|terminating", error):
        return []
    problem = f"PostgreSQL runs, but does not answer: {error}"
    advice = "Look for a disk that hangs (`journalctl -k`), and for a lock on a system catalog."
    return [Finding("connections", "no_answer", "failed", "", problem, advice)]


def used_up(processes: Sequence[str]) -> Finding:
    """Name the sessions by the titles of their processes."""
    title = re.compile(r" *(\d+) postgres: (?:\S+: )?(?!walsender)(\S+) (\S+) (\[local]|\S+(?=\())")
    sessions = {
        match[1]: (f"role {match[2]} in {match[3]} from {match[4]}", match[4])
        for match in map(title.match, processes)
        if match
    }
    clients = Counter(sessions.values()).most_common(1)
    (client, address), number = clients[0] if clients else (("unknown clients", ""), 0)
    pids = [pid for pid, each in sessions.items() if each == (client, address)][-3:]
    return Finding(
        "connections", "connections", "failed", "max_connections",
        f"all connections are used up, even those for superusers: {number} by {client}",
        f"End some with `sudo kill {' '.join(pids)}` there, never with -9. Then check again.",
        addresses=address,
    )  # fmt: skip
