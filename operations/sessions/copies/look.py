"""A read-only session on the cluster as it was."""

import shutil
import signal
import subprocess
from collections.abc import Sequence

from pgha.model.postgres.session import OLDEST, options
from pgha.model.procedures.restore.targets import Target
from pgha.model.text import some
from pgha.operations import sessions
from pgha.operations.procedures.restore.source import BackupSource
from pgha.operations.sessions.copies import server, tunnel
from pgha.operations.util.screen import tell

UNLOGGED = """SELECT regexp_replace(oid::regclass::text, '^public[.]', '') AS name FROM pg_class
WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY 1"""


def psql(source: BackupSource, target: Target, name: str, arguments: Sequence[str]) -> int:
    """Run psql on a copy, and return its exit status."""
    words = ["psql", "-v", "PROMPT1=%/ (copy)%R%x%# ", *arguments]
    read_only = options(OLDEST, "limits", default_transaction_read_only="on")
    with server.running(source, target, name) as copy:
        tell(f"This is a read-only copy ({target}). It is removed when the session ends.")
        if unlogged := [row["name"] for row in copy.session.rows(UNLOGGED)]:
            tell(f"Warning: unlogged tables are empty on a copy: {some(unlogged, 20)}.")
        signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C only cancels a query
        if shutil.which("psql"):
            with tunnel.listen() as listener, tunnel.serving(copy, listener):
                variables = tunnel.admit(copy, "postgres", listener.getsockname()[1])
                return subprocess.call(words, env=variables | {"PGOPTIONS": read_only})
        tell(f"This machine has no psql, so the files of \\copy and -f are on {source.host}.")
        env = ["env", "PSQL_HISTORY=/dev/null", f"PGOPTIONS={read_only}", f"PGDATABASE={name}"]
        login = [f"PGHOST={copy.folder}", f"PGPORT={copy.port}"]
        return sessions.call(source.host, [*env, *login, *words])
