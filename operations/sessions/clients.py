"""Keep clients out of a database that is being filled."""

from collections.abc import Iterable

from pgha.model.sql import name_of
from pgha.operations.sessions.psql import Session

END_CLIENTS = (
    "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity JOIN pg_roles r"
    " ON r.oid = usesysid WHERE datname = current_database() AND NOT rolsuper"
)


def keep_out(session: Session, database: str, roles: Iterable[str]) -> None:
    """Revoke CONNECT on the session's database, and end all sessions except those of superusers.

    A connection limit of 0 would also keep out the roles that fill it with an owner's rights.
    """
    connect = f"CONNECT ON DATABASE {name_of(database)}"
    revoked = "".join(f"REVOKE {connect} FROM {name_of(role)} CASCADE;" for role in sorted(roles))
    session.run(f"{revoked} {END_CLIENTS}")
