"""The upgrade of a replica, which serves reads until the primary has committed the upgrade.

States: committed, unpacked, started. The keeper of the way back only stops: committed, kept.
"""

from .member import SYSTEM, Member

NO_ANSWER = 2  # the exit status of psql


def run(member: Member) -> None:
    given = member.settings
    if not member.state:
        member.wait(lambda: member.keys()[SYSTEM].value not in ("", given.old_system))
        member.enter("committed")
    if member.state == "committed":
        member.root("systemctl", "disable", "--quiet", "--no-reload", "--now", "patroni")
        member.execute("systemctl", "reset-failed", "--quiet", "patroni")
        member.stop_postgresql()
        if given.name != given.keeper:
            member.wait(lambda: _unpack(member))
        member.enter("kept" if given.name == given.keeper else "unpacked")
    if member.state == "unpacked":
        # This replica must not win the first election: it lacks the statistics.
        member.wait(lambda: member.rest(given.primary, "leader"))
        member.start_new_data()
        if given.wal_script:
            member.postgres(given.wal_script, "remove", given.old_data)
        member.as_owner("rm", "-rf", given.old_data)


def _unpack(member: Member) -> bool:
    """Get the new catalogs, and link this replica's own tables. Return False without a primary."""
    login = member.settings.primary_login
    if not member.succeeds(f"{member.settings.new_bin}/pg_isready", "-q", "-d", login):
        return False
    member.create_new_data()
    status, _ = member.execute(*member.as_postgres(*member.step("unpack", login)))
    if status not in (0, NO_ANSWER):
        print("could not use the data of this replica, so Patroni re-creates it")
        member.create_new_data()
    return status != NO_ANSWER
