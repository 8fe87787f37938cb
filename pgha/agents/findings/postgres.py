"""Sessions with the local PostgreSQL, through its own programs."""

import csv
import io
import json
import re
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from .model import Finding, Settings

# No parameter, function or login trigger of a database's owner applies to this superuser. The
# timeouts keep it from joining a queue for a lock that it should report.
OPTIONS = {
    "role": "none", "search_path": "pg_catalog", "lock_timeout": "1s", "statement_timeout": "20s",
    "idle_session_timeout": "0", "exit_on_error": "off", "client_min_messages": "warning",
    "default_transaction_isolation": r"read\ committed", "standard_conforming_strings": "on",
    "DateStyle": "ISO", "IntervalStyle": "postgres", "TimeZone": "UTC", "lc_messages": "C",
    "jit": "off", "max_parallel_workers_per_gather": "0", "timescaledb.disable_load": "on",
    "log_statement": "none", "log_min_duration_statement": "-1", "pg_stat_statements.track": "none",
    "default_transaction_read_only": "off", "idle_in_transaction_session_timeout": "0",
    "local_preload_libraries": "", "array_nulls": "on", "quote_all_identifiers": "off",
}  # fmt: skip
SINCE_17 = {"event_triggers": "off", "transaction_timeout": "0"}
CONNECT_SECONDS, SCRIPT_SECONDS = 5, 60


class NoAnswer(Exception):
    """PostgreSQL has refused a session, or did not finish a query."""


def run(
    settings: Settings,
    command: Sequence[str],
    script: str = "",
    seconds: float | None = SCRIPT_SECONDS,
    **variables: str,
) -> subprocess.CompletedProcess[str]:
    """Run a client with these environment variables; raises NoAnswer without its result."""
    environment = {
        "PGHOST": settings.socket_dir,
        "PGPORT": str(settings.port),
        "PGAPPNAME": "pgha-findings",
        "PGCLIENTENCODING": "UTF8",
        "PGCONNECT_TIMEOUT": str(CONNECT_SECONDS),
    }
    try:
        # The running server's directory, which a major upgrade changes before the next deploy.
        server = Path(settings.data_dir, "postmaster.opts").read_text().partition(" ")[0]
        version = int(Path(settings.data_dir, "PG_VERSION").read_text())
        options = OPTIONS | (SINCE_17 if version >= 17 else {})
        environment["PGOPTIONS"] = " ".join(f"-c {name}={value}" for name, value in options.items())
        return subprocess.run(
            [Path(server).with_name(command[0]), "-w", *command[1:]], env=environment | variables,
            input=script, capture_output=True, encoding="utf-8", errors="replace", timeout=seconds,
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        raise NoAnswer("timeout expired") from None
    except OSError as error:
        raise NoAnswer(str(error)) from None


def reason(messages: str) -> str:
    """Return the first error that a client has printed."""
    error = re.search(r"(?:ERROR|FATAL):  (.*)", messages) or re.search("failed: (.*)", messages)
    return error[1] if error else messages.strip().partition("\n")[0] or "no error message"


def value(
    settings: Settings,
    query: str,
    database: str = "postgres",
    seconds: float | None = SCRIPT_SECONDS,
) -> Any:
    """Return the JSON result of a query, or None without one (NoAnswer)."""
    psql = ["psql", "-XAtq", "--set=ON_ERROR_STOP=1"]
    done = run(settings, psql, query, seconds, PGDATABASE=database)
    if done.returncode:
        raise NoAnswer(reason(done.stderr))
    return json.loads(done.stdout.strip() or "null")


def findings(settings: Settings, scripts: Mapping[str, str], database: str = "") -> list[Finding]:
    """Run the scripts of some checks in one session. A query that fails is a finding itself."""
    script = "".join(f"\\echo {name}\n\\warn @@\n{text}" for name, text in scripts.items())
    psql = ["psql", "-Xtq", "--csv", f"--set=declared={json.dumps(settings.declared)}"]
    try:
        done = run(settings, psql, script, PGDATABASE=database or "postgres")
    except NoAnswer as error:
        return [unreadable(name, database, str(error)) for name in scripts]
    if done.returncode:
        return [unreadable(name, database, reason(done.stderr)) for name in scripts]
    found = []
    for row in csv.reader(io.StringIO(done.stdout)):
        if len(row) == 1:
            check = row[0]
        else:
            fields = [check, *row[:6], database, *row[6:]]
            found.append(Finding(*fields))
    messages = zip(scripts, done.stderr.split("@@\n")[1:], strict=False)
    return found + [unreadable(n, database, reason(m)) for n, m in messages if "ERROR:" in m]


def unreadable(check: str, database: str, error: str) -> Finding:
    return Finding(
        check, "unreadable", "warning", check, f"could not be checked: {error}",
        'Look at the checks "locks" and "pages", and at `pgha logs`.', database=database,
    )  # fmt: skip
