"""A read-only session on the cluster as it was."""

import shlex
import shutil
import signal
import subprocess

from pgha.model.postgres import psql_command
from pgha.model.postgres.session import OLDEST, options
from pgha.model.procedures.restore.targets import Target
from pgha.model.text import some
from pgha.operations import sessions
from pgha.operations.procedures.restore.source import BackupSource
from pgha.operations.sessions import login
from pgha.operations.sessions.copies import server, tunnel
from pgha.operations.util.screen import tell

UNLOGGED = """SELECT regexp_replace(oid::regclass::text, '^public[.]', '') AS name FROM pg_class
WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY 1"""


def psql(source: BackupSource, target: Target, given: psql_command.Options) -> int:
    """Run psql on a copy, and return its exit status."""
    name = dict(given).get("-d", "postgres")
    chosen = [("-v", "PROMPT1=%/ (copy)%R%x%# "), *(each for each in given if each[0] != "-d")]
    read_only = options(OLDEST, "limits", default_transaction_read_only="on")
    with server.running(source, target, name) as copy:
        tell(f"This is a read-only copy ({target}). It is removed when the session ends.")
        if unlogged := [row["name"] for row in copy.session.rows(UNLOGGED)]:
            tell(f"Warning: unlogged tables are empty on a copy: {some(unlogged, 20)}.")
        signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C only cancels a query
        if shutil.which("psql"):
            with tunnel.listen() as listener, tunnel.serving(copy, listener):
                variables = tunnel.admit(copy, "postgres", listener.getsockname()[1])
                words = ["psql", *psql_command.words(chosen)]
                return subprocess.call(words, env=variables | {"PGOPTIONS": read_only})
        tell(f"This machine has no psql, so the files of \\copy and -f are on {source.host}.")
        place = [f"PGHOST={copy.folder}", f"PGPORT={copy.port}", f"PGDATABASE={name}"]
        export = shlex.join(["export", f"PGOPTIONS={read_only}", *place])
        script = f"{export}\n{psql_command.script(chosen)}"
        with login.unlisted(source.host, script, copy.folder) as command:
            return sessions.call(source.host, command)
