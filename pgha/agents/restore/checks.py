"""The restore test's checks of a copy that has recovered to the end of the archive."""

from . import tools
from .copy import END_PREPARED, Copy
from .tools import Failure


def require_all_wal(copy: Copy, label: str, newest: str) -> None:
    """Where the archive lacks a segment, recovery has ended early without an error."""
    reached = copy.sql("-c", "SELECT substr(pg_walfile_name(pg_last_wal_replay_lsn()), 9)")
    if reached < newest:
        raise Failure(
            f"{label} recovers to segment {reached} only, but the archive goes on to {newest}"
        )


def require_no_damage(copy: Copy, label: str) -> None:
    # pg_amcheck skips a database that accepts no connections.
    copy.sql("-c", "UPDATE pg_database SET datallowconn = true WHERE datname <> 'template0'")
    for database in copy.sql("-c", copy.list_databases).split():
        copy.sql("-d", database, stdin=END_PREPARED)
        # Outside pg_catalog, a user's function could take the place of one of amcheck.
        copy.sql("-d", database, "-c", "DROP EXTENSION IF EXISTS amcheck CASCADE")
    options = ("--all", "--install-missing", "--heapallindexed")
    if not tools.succeeds("pg_amcheck", "-h", copy.work, "-U", "postgres", *options):
        raise Failure(f"pg_amcheck found damage in {label}")


def require_answer(copy: Copy) -> None:
    if not copy.query:
        return
    # Even planning a query runs functions of its tables. After SET ROLE, they could reset the role.
    copy.sql(
        "-c",
        f'ALTER ROLE "{copy.owner}" LOGIN CONNECTION LIMIT -1;'
        f' ALTER DATABASE "{copy.database}" CONNECTION LIMIT -1',
    )
    answer = copy.app_sql("-U", copy.owner, "-d", copy.database, stdin=copy.query)
    if answer != copy.expected:
        raise Failure(f"the query returned '{answer[:200]}', not '{copy.expected}'")
