"""Roles that were deleted from the settings: they lose their access, and keep what they own.

The record of each host keeps their last entries until the settings name them again. It does so
whatever a run has achieved, and each deploy compares these roles with PostgreSQL. So a run that is
killed or limited forgets none, and neither does a restore to an earlier time.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, TypedDict

from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Objects, absent, present
from pgha.model.sql import array, literal, name_of
from pgha.model.text import printable, some

# This is a key among the recorded settings, since earlier releases cannot read a record with
# another field. They would not see that they are too old for the cluster.
FORMER = "former_roles"
ROLES = "postgresql_roles"
# Background workers are not sessions. Those of a subscription or of a job scheduler cannot start
# again after NOLOGIN.
IS_SESSION = "backend_type IN ('client backend', 'walsender')"
SUPERUSER = "postgres"
OPTIONS = ("admin", "inherit", "set")
TRIES, LOCK_TIMEOUT = 5, "2s"
# The transactions that have changed a role or a membership, and are still open.
_BLOCKERS = """
SELECT string_agg(DISTINCT coalesce(
    'process ' || held.pid, 'prepared transaction ' || quote_literal(gid)), ', ')
FROM pg_locks held JOIN pg_locks own USING (virtualtransaction)
LEFT JOIN pg_prepared_xacts ON transaction = own.transactionid
WHERE held.relation IN ('pg_authid'::regclass, 'pg_auth_members'::regclass)
AND held.granted AND held.mode <> 'AccessShareLock'
"""
# Any role can block its own NOLOGIN with an open ALTER ROLE, so each try first ends the sessions.
# It does not wait for that, which would give them time to reconnect. If the blocker commits, the
# error is not a lock timeout but "tuple concurrently updated".
_TRY_EACH = """
DECLARE step text; problem text; problems text[];
BEGIN
    FOREACH step IN ARRAY {steps} LOOP
        FOR try IN 1..{tries} LOOP
            PERFORM pg_terminate_backend(pid) {sessions};
            BEGIN
                EXECUTE step;
                problem := NULL;
            EXCEPTION WHEN OTHERS THEN
                problem := format('could not run "%s": %s', step, SQLERRM);
            END;
            COMMIT;
            EXIT WHEN problem IS NULL;
        END LOOP;
        problems := array_remove(problems || problem, NULL);
    END LOOP;
    PERFORM pg_terminate_backend(pid, 5000) {sessions};
    IF cardinality(problems) > 0 THEN
        RAISE '%', array_to_string(problems, '; ') USING HINT = coalesce(
            'Open changes of roles: ' || ({blockers}) || '. End them with pg_terminate_backend()'
            || ' or ROLLBACK PREPARED, then run this again.', 'Run this again.');
    END IF;
END
"""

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
    """What the roles that were deleted, or are added again, have on one member.

    + logins, locked: those that can log in, and those that exist but cannot
    + connected: those that have a session
    + databases: the owner of each database that belongs to one of them
    + subscriptions: name, database and owner of each enabled one that belongs to one of them
    + memberships: in each group that one of them is a member of
    """

    in_recovery: bool
    logins: list[str]
    locked: list[str]
    connected: list[str]
    databases: dict[str, str]
    subscriptions: list[list[str]]
    memberships: list[Membership]


def known(records: Iterable[Settings]) -> dict[str, Any]:
    """Return the last entry of each role that deploys have managed. The first record wins."""
    entries: dict[str, Any] = {}
    for settings in records:
        entries = {**settings.get(FORMER, {}), **settings.get(ROLES, {}), **entries}
    return entries


def remembered(new: Settings, records: Iterable[Settings]) -> dict[str, Any]:
    """Return the settings to record, with the roles that only earlier records name."""
    entries = known([*records, new])
    former = {name: entry for name, entry in entries.items() if name not in new.get(ROLES, {})}
    settings = {name: value for name, value in new.items() if name != FORMER}
    return {**settings, FORMER: former} if former else settings


def require_no_owner(wanted: Objects, access: Access) -> None:
    """Refuse (ClusterError) to lock out a role that will still own a database or subscription."""
    for role, databases in owners(wanted, access).items():
        raise ClusterError(
            f"the role {role} is missing in postgresql_roles, but owns the"
            f" database{'s' if databases[1:] else ''} {some(databases)}",
            f'Add "{role}" again: this setting replaces its default. To end the role\'s access,'
            " name another owner in postgresql_databases, or drop the database.",
        )
    for name, database, role in access["subscriptions"]:
        if role not in present(wanted.roles) and database not in absent(wanted.databases):
            raise ClusterError(
                f"cannot end the access of {role}: it owns the subscription {printable(name)} in"
                f" the database {printable(database)}, which would stop",
                "Keep the role in postgresql_roles, or use ALTER SUBSCRIPTION to give the"
                " subscription another owner or to disable it.",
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


def revoke(names: Collection[str], access: Access) -> list[list[str]]:
    """Return the transactions that take the login and all memberships from the roles in `names`.

    Each login has its own, so that a role that is blocked does not keep the others' access.
    """
    logins = [[f"ALTER ROLE {name_of(n)} NOLOGIN;"] for n in access["logins"] if n in names]
    statements = [*_keep_granted(names, access["memberships"])]
    for each in access["memberships"]:
        if each["member"] in names:
            by = f" GRANTED BY {name_of(each['grantor'])}" if each["grantor"] else ""
            group, member = name_of(each["group"]), name_of(each["member"])
            statements.append(f"REVOKE {group} FROM {member}{by} CASCADE;")
    return [*logins, statements] if statements else logins


def script(names: Collection[str], transactions: Iterable[list[str]]) -> list[str]:
    """Return SQL that tries each transaction a few times, and ends the sessions of `names`.

    It fails at its end if a transaction has not succeeded, and names the blockers.
    """
    steps = array(" ".join(statements) for statements in transactions)
    code = _TRY_EACH.format(steps=steps, tries=TRIES, sessions=_sessions(names), blockers=_BLOCKERS)
    return [f"SET lock_timeout = '{LOCK_TIMEOUT}';", f"DO {literal(code)};"]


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
    """Return the statement that ends the sessions of the roles in `names`, and waits for each."""
    return f"SELECT pg_terminate_backend(pid, 5000) {_sessions(names)};"


def _sessions(names: Iterable[str]) -> str:
    return f"FROM pg_stat_activity WHERE usename = ANY ({array(names)}) AND {IS_SESSION}"


def rejections(names: Iterable[str]) -> list[str]:
    """Return the lines of pg_hba.conf that reject the roles in `names`."""
    places = ("local all {} reject", "host all {} all reject")
    return [place.format(name_of(name)) for name in names for place in places]
