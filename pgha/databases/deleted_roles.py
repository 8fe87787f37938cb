"""Roles that were deleted from the settings: they lose their access, and keep what they own.

The record of each host keeps their last entries until the settings name them again. It does so
whatever a run has achieved, and each deploy compares these roles with PostgreSQL. So a run that is
killed or limited forgets none, and neither does a restore to an earlier time.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, TypedDict

from pgha.errors import ClusterError
from pgha.settings.databases import Objects
from pgha.sql import array, name_of
from pgha.text import some

# This is a key among the recorded settings, since earlier releases cannot read a record with
# another field. They would not see that they are too old for the cluster.
FORMER = "former_roles"
ROLES = "postgresql_roles"
# The workers of a role's subscriptions are no sessions, and PostgreSQL would start them again.
IS_SESSION = "backend_type IN ('client backend', 'walsender')"
SUPERUSER = "postgres"
OPTIONS = ("admin", "inherit", "set")

Settings = Mapping[str, Any]


class Membership(TypedDict):
    """A row of pg_auth_members. PostgreSQL 15 keeps no grants per grantor, so that is None there.

    + options: those of OPTIONS that it has
    """

    group: str
    member: str
    grantor: str | None
    options: list[str]


class Access(TypedDict):
    """What some roles have on one member.

    + logins, connected: those that can log in, and those that have a session
    + databases: the owner of each database that belongs to one of them
    + memberships: in each group that one of them is a member of
    """

    in_recovery: bool
    logins: list[str]
    connected: list[str]
    databases: dict[str, str]
    memberships: list[Membership]


def known(records: Iterable[Settings]) -> dict[str, Any]:
    """Return the last entry of each role that deploys have managed. The first record wins."""
    entries: dict[str, Any] = {}
    for settings in records:
        entries = {**settings.get(FORMER, {}), **settings.get(ROLES, {}), **entries}
    return {name: entry for name, entry in entries.items() if entry.get("state") != "absent"}


def remembered(new: Settings, records: Iterable[Settings]) -> dict[str, Any]:
    """Return the settings to record, with the roles that only earlier records name."""
    entries = known([*records, new])
    former = {name: entry for name, entry in entries.items() if name not in new.get(ROLES, {})}
    settings = {name: value for name, value in new.items() if name != FORMER}
    return {**settings, FORMER: former} if former else settings


def require_no_owner(wanted: Objects, access: Access) -> None:
    """Refuse (ClusterError) to lock out the owner of a database, unless the settings replace it."""
    for role, databases in owners(wanted, access).items():
        raise ClusterError(
            f"the role {role} is missing in postgresql_roles, but owns the"
            f" database{'s' if databases[1:] else ''} {some(databases)}",
            f'Add "{role}" again: this setting replaces its default. To end the role\'s access,'
            ' name another owner in postgresql_databases, or give the role "login": False.',
        )


def owners(wanted: Objects, access: Access) -> dict[str, list[str]]:
    """Return by role the databases that it still owns after a deploy."""
    databases: dict[str, list[str]] = {}
    for name, owner in sorted(access["databases"].items()):
        if name not in wanted.databases and owner not in wanted.roles:
            databases.setdefault(owner, []).append(name)
    return databases


def with_access(names: Iterable[str], access: Access) -> list[str]:
    """Return the roles that still have a login, a session or a membership."""
    members = (each["member"] for each in access["memberships"])
    return sorted({*access["logins"], *access["connected"], *members}.intersection(names))


def revoke(names: Collection[str], access: Access) -> list[str]:
    """Return the statements that take the login and all memberships from some roles."""
    statements = [f"ALTER ROLE {name_of(n)} NOLOGIN;" for n in access["logins"] if n in names]
    statements += _keep_granted(names, access["memberships"])
    for each in access["memberships"]:
        if each["member"] in names:
            by = f" GRANTED BY {name_of(each['grantor'])}" if each["grantor"] else ""
            group, member = name_of(each["group"]), name_of(each["member"])
            statements.append(f"REVOKE {group} FROM {member}{by} CASCADE;")
    return statements


def _keep_granted(names: Collection[str], memberships: Collection[Membership]) -> Iterator[str]:
    """Let the superuser grant what these roles have granted to others.

    PostgreSQL revokes that with their own membership, which could lock out an application.
    """
    for each in memberships:
        if each["grantor"] not in names or each["member"] in names:
            continue
        # The statement replaces the options of an earlier grant by the superuser.
        held = {
            option
            for other in memberships
            if (other["group"], other["member"]) == (each["group"], each["member"])
            and other["grantor"] in (SUPERUSER, *names)
            for option in other["options"]
        }
        options = ", ".join(f"{option} {option in held}".upper() for option in OPTIONS)
        yield f"GRANT {name_of(each['group'])} TO {name_of(each['member'])} WITH {options};"


def end_sessions(names: Iterable[str]) -> str:
    """Return the statement that ends the sessions of some roles, and waits for each one."""
    return (
        "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity"  # noqa: S608
        f" WHERE usename = ANY ({array(names)}) AND {IS_SESSION};"
    )


def rejections(names: Iterable[str]) -> list[str]:
    """Return the lines of pg_hba.conf that refuse some roles."""
    places = ("local all {} reject", "host all {} all reject")
    return [place.format(name_of(name)) for name in names for place in places]
