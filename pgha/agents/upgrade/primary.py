"""The upgrade of the primary. It ends with either the old cluster and all writes, or the new one.

States: preparing, waiting (for the pools), upgrading, upgraded, committed, started; or failed.
"""

import re
import sys
from base64 import b64decode, b64encode

from ..common.keys import CONFIG, LOCK, Key, Keys, Transaction
from ..common.wal import parse_lsn
from .member import SYSTEM, Failure, Member

POOLS_SECONDS, REPLAY_SECONDS, START_SECONDS = 120, 10, 30


def run(member: Member) -> bool:
    """Complete the upgrade, or take it back. Return whether it is complete."""
    try:
        if not member.state:
            prepare(member)
            upgrade(member)
        if member.state == "upgraded":
            commit(member)
    except Failure as failure:
        print(failure, file=sys.stderr)
    if member.state == "committed":
        if member.exists(member.settings.new_data) and not member.succeeds(*member.step("analyze")):
            print("could not collect statistics: run vacuumdb --all --analyze-only")
        member.start_new_data()
    elif member.state != "started":
        roll_back(member)
    return member.state == "started"


def prepare(member: Member) -> None:
    given = member.settings
    member.enter("preparing")
    member.create_new_data()
    member.postgres(*member.step("create"))
    member.postgres(*member.step("check"))
    if not (configuration := member.keys()[CONFIG].value):
        raise Failure("etcd lacks Patroni's configuration")
    member.write_note("configuration", b64encode(configuration.encode()).decode())
    member.postgres(*given.patronictl, "pause", "--wait")
    member.write_note("paused", str(member.keys()[CONFIG].revision))
    for name in given.rest_urls:
        if not member.rest(name, "patroni").get("pause"):
            raise Failure(f"Patroni on {name} is not paused")
    if not member.rest(given.name, "primary"):
        raise Failure("this member is not the primary any more")
    # What is on disk now need not be written while clients wait.
    member.postgres(f"{given.old_bin}/psql", "-XAtq", "-p", str(given.port), "-c", "CHECKPOINT")
    member.enter("waiting")
    pools = member.wait(lambda: member.note("pools"), POOLS_SECONDS)
    if pools is None:
        raise Failure("the run that started this upgrade has ended")
    if pools == "rows":
        raise Failure("unlogged tables would lose rows: the next run names them")
    if pools != "paused":
        raise Failure("could not pause the pools: a transaction has stayed open")


def upgrade(member: Member) -> None:
    given = member.settings
    member.enter("upgrading")
    member.root("systemctl", "disable", "--quiet", "--no-reload", "patroni")
    member.stop_postgresql()
    member.root("systemctl", "stop", "--quiet", "patroni")
    if (keys := member.keys()).leader == given.name:
        member.etcd(lambda etcd: etcd.commit(Transaction([LOCK], {LOCK: None}), keys))
    checkpoint = _control(member, given.old_bin, given.data, "Latest checkpoint location")
    if code := member.postgres(*member.step("link")).strip():
        member.write_note("code", code)
    member.postgres(*member.step("pack", checkpoint))

    def has_replayed() -> bool:
        replayed = member.rest(given.keeper, "patroni").get("xlog", {}).get("replayed_location")
        return bool((replayed or 0) > parse_lsn(checkpoint))

    if given.keeper and not member.wait(has_replayed, REPLAY_SECONDS):
        raise Failure(f"{given.keeper} has not replayed all commits, so an undo would lose some")
    member.enter("upgraded")


def commit(member: Member) -> None:
    """Fail if Patroni was resumed, or a member holds the leader lock: it may have accepted writes.

    A request without an answer may still take effect. So this repeats it until etcd has answered.
    """
    given = member.settings
    system = _control(member, given.new_bin, given.new_data, "Database system identifier")
    configuration = b64decode(member.note("configuration")).decode()
    changes = {**dict.fromkeys(given.old_keys), SYSTEM: system, CONFIG: configuration}
    expected = Keys({CONFIG: Key(revision=int(member.note("paused")))})  # and no lock

    def decide() -> str:
        member.etcd(lambda etcd: etcd.commit(Transaction([CONFIG, LOCK], changes), expected))
        return member.keys()[SYSTEM].value

    if member.wait(decide) != system:
        raise Failure("Patroni was resumed, or another member has become the primary")
    member.enter("committed")


def roll_back(member: Member) -> None:
    """Start the old data again. Only the new server could have changed the linked files."""
    if member.state == "failed":
        return
    given, control = member.settings, f"{member.settings.data}/global/pg_control"
    if member.exists(f"{given.new_data}/postmaster.pid"):
        member.succeeds(f"{given.new_bin}/pg_ctl", "stop", "-sm", "immediate", "-D", given.new_data)
    if member.exists(f"{control}.old"):
        member.as_owner("mv", "-f", f"{control}.old", control)
    member.as_owner("rm", "-rf", given.new_data)
    member.root("systemctl", "enable", "--quiet", "--now", "patroni")
    keys = member.wait(lambda: member.rest(given.name, "cluster") and member.keys()) or Keys()
    # In this pause, no replica has taken over. One that lags must not do so after it.
    if member.note("paused") == str(keys[CONFIG].revision) and keys.leader in ("", given.name):
        if not member.is_running():
            scope = given.patroni["scope"]
            member.succeeds(*given.patronictl, "restart", "--force", scope, given.name)
        member.wait(lambda: member.rest(given.name, "primary"), START_SECONDS)
    if member.note("configuration") and (member.wait(member.keys) or keys).is_paused:
        member.postgres(*given.patronictl, "resume")
    member.enter("failed")


def _control(member: Member, programs: str, data: str, name: str) -> str:
    output = member.postgres(f"{programs}/pg_controldata", data)
    if found := re.search(rf"^{name}: *(\S+)", output, re.MULTILINE):
        return found[1]
    raise Failure(f"pg_controldata does not show: {name}")
