"""Try what this member needs in the next failover. docs/readiness.md lists the needs.

They follow Patroni's steps: `is_healthiest_node`, `follow` and `recover` in its ha.py, its
rewind.py, and libpq_source.c of pg_rewind.
"""

import os
import shlex
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from ..common import origin, patroni
from ..common.keys import integer
from . import postgres, trial
from .member import SECONDS, Member, error_of, output_of
from .model import ARCHIVE, DEPLOY, FOLLOW, RETURN, TAKE_OVER, Unmet

Found = Iterator[Unmet]
GATE = "/usr/local/bin/pgha-early-failover"
ETCD = "See docs/etcd.md. A deploy starts a stopped member of etcd."
NETWORK = f"{DEPLOY} If that lasts, look at the firewalls between the hosts."
# A promotion copies a segment and begins the next. 1 GiB takes about half a minute to replay.
FREE_BYTES, REPLAY_BYTES = 64 << 20, 1 << 30
PROGRAMS = {"pg_ctl": [TAKE_OVER, FOLLOW], "pg_controldata": [RETURN], "pg_rewind": [RETURN]}
NOTHING = r"\echo"  # PostgreSQL would log a command of the replication protocol
# The functions that pg_rewind calls on its source.
REWIND = (
    "SELECT pg_ls_dir('pg_tblspc', true, false), pg_stat_file('PG_VERSION', true),"
    " pg_read_binary_file('PG_VERSION'), pg_read_binary_file('PG_VERSION', 0, 1, true)"
)


def election(member: Member) -> Found:
    status, tags = member.status, member.status.get("tags", {})
    is_excluded = {
        "nofailover": tags.get("nofailover"),
        "failover_priority: 0": integer(tags.get("failover_priority"), 1) <= 0,
        "nosync": tags.get("nosync") and member.gate["has_gate"],
        "sync_priority: 0": integer(tags.get("sync_priority"), 1) <= 0 and member.gate["has_gate"],
    }
    for tag in filter(is_excluded.get, is_excluded):
        yield Unmet("tags", TAKE_OVER, f"Patroni has the tag {tag}")
    roles = {each["name"]: each["role"] for each in member.members}
    if "sync_standby" in roles.values() and roles.get(member.name) == "replica":
        problem = "synchronous_mode is not quorum, so Patroni promotes only its synchronous standby"
        yield Unmet("mode", TAKE_OVER, problem)
    if status.get("watchdog_failed"):
        yield Unmet("watchdog", TAKE_OVER, "Patroni requires a watchdog that it cannot open")
    if time.time() - status.get("dcs_last_seen", 0) > member.gate["dynamic"]["ttl"] + 2 * SECONDS:
        yield Unmet("etcd", TAKE_OVER, "Patroni gets no answer from etcd", NETWORK)
    for name, address in member.successors.items():
        if not member.api("/patroni", address):
            yield Unmet(
                "peers", TAKE_OVER, f"it gets no answer from Patroni on {name}", NETWORK, name
            )


def quorum(member: Member) -> Found:
    lost = [each["host"] for each in member.members if each["role"].endswith("leader")]
    left = [each for each in member.etcd["hosts"] if each.partition(":")[0] not in lost]
    answers = {each: patroni.get(each, "/health", member.tls, SECONDS) for each in left}
    silent = [each for each in left if answers[each].get("health") != "true"]
    if 2 * (len(left) - len(silent)) <= len(member.etcd["hosts"]):
        cause = "".join(f", and {each} is not healthy" for each in silent)
        yield Unmet(
            "quorum", TAKE_OVER, f"etcd needs the primary's host for its quorum{cause}", ETCD
        )


def programs(member: Member) -> Found:
    for name, stages in PROGRAMS.items():
        if error := error_of(member.program(name), "--version"):
            repair = f"{DEPLOY} If that lasts, reinstall PostgreSQL's package."
            for stage in stages:
                yield Unmet("programs", stage, f"{name} fails: {error}", repair)
    hook = member.expected["pre_promote"]
    if hook and member.config and member.config.get("pre_promote") != hook:
        yield Unmet("gate", TAKE_OVER, "pre_promote in Patroni's file is not the promotion gate")
    elif hook and (error := error_of(hook, "test")):
        yield Unmet("gate", TAKE_OVER, f"{hook} fails: {error}")


def files(member: Member) -> Found:
    data, wal = member.data, member.data / "pg_wal"
    if min(shutil.disk_usage(each).free for each in (data, wal)) < FREE_BYTES:
        repair = 'See "A disk fills up" in docs/troubleshooting.md.'
        yield Unmet(
            "space", TAKE_OVER, f"less than {FREE_BYTES >> 20} MiB of its disk are free", repair
        )
    # People leave their files near the top. The tables below may have millions.
    paths = [data, *data.glob("*"), *data.glob("*/*")]
    if closed := [each for each in paths if not each.is_symlink() and _is_closed(each)]:
        path = closed[0]
        stage = TAKE_OVER if path in (data, wal, wal / "archive_status") else RETURN
        yield Unmet("files", stage, f"postgres cannot read and write {path}", _opening(path))
    if "pgpass" in member.config and _is_closed(path := Path(member.config["pgpass"])):
        yield Unmet("files", FOLLOW, f"Patroni cannot write {path}", _opening(path))


def data(member: Member) -> Found:
    reinit = f"Run `pgha reinit {member.name}`."
    if origin.is_half_rewound(member.data):
        yield Unmet("data", TAKE_OVER, "its last pg_rewind was interrupted", reinit)
    elif member.gate["has_gate"] and origin.goal_of(member.data) is None:
        problem = "its data was restored while pgha-early-failover was not running"
        yield Unmet("data", TAKE_OVER, problem)
    elif member.is_healthy and (defect := output_of(GATE, "position", "test")):
        repair = f"If that lasts, run `pgha reinit {member.name}` while it is a replica."
        yield Unmet("data", TAKE_OVER, defect, repair)


def _is_closed(path: Path) -> bool:
    return not os.access(path, os.R_OK | os.W_OK) and os.access(path, os.F_OK)


def _opening(path: Path) -> str:
    word = shlex.quote(str(path))
    return f"Run `sudo chown -h postgres: {word} && sudo -u postgres chmod u+rw {word}` there."


def server(member: Member) -> Found:
    if member.status.get("state") == "running":
        for row in postgres.value(member.settings, member.expected["query"]) or ():
            yield Unmet(*row)
    wal = member.status.get("xlog", {})
    if (wal.get("received_location") or 0) - (wal.get("replayed_location") or 0) > REPLAY_BYTES:
        repair = "`pgha check` says if a query or a pause holds the replay up."
        yield Unmet("replay", TAKE_OVER, "it would first have to replay over 1 GiB of WAL", repair)
    lines = (member.data / "pg_hba.conf").read_text(errors="replace").splitlines()
    rules = [line for line in lines if line.strip() and not line.startswith("#")]
    wanted = member.config.get("pg_hba", rules)
    if {*wanted} - {*rules} or any("reject" in line.split() for line in {*rules} - {*wanted}):
        yield Unmet("access", TAKE_OVER, "pg_hba.conf lacks or overrides a rule of the settings")


def logins(member: Member) -> Found:
    if member.config:
        for name, address in member.successors.items():
            if error := member.log_in("replication", address, "replication=true", NOTHING):
                yield Unmet(
                    "replication", FOLLOW, f"it cannot stream from {name}: {error}", NETWORK, name
                )
            elif error := member.log_in("rewind", address, "postgres", REWIND):
                yield Unmet(
                    "rewind", RETURN, f"pg_rewind cannot read {name}: {error}", DEPLOY, name
                )
    shared = member.api("/config").get("postgresql")
    if shared and not (shared | member.config).get("use_pg_rewind"):
        yield Unmet("rewind", RETURN, "use_pg_rewind is off")


def start(member: Member) -> Found:
    if not member.config:
        yield Unmet("start", RETURN, f"Patroni cannot read {member.expected['patroni_config']}")
    if error := error_of("systemctl", "is-enabled", "patroni"):
        yield Unmet("start", RETURN, f"Patroni would not start after a reboot: {error}")
    error = trial.error(member.settings)
    if error.startswith(trial.UNDECIDED):
        problem = f"it is unknown whether PostgreSQL would start: {error}"
        yield Unmet("test", RETURN, problem, f"Look at `pgha logs {member.name}`.")
    elif error:
        yield Unmet("start", RETURN, f"PostgreSQL would not start: {error}", trial.REPAIR)


def archive(member: Member) -> Found:
    expected = member.expected
    pgbackrest = ["pgbackrest", f"--stanza={expected['stanza']}"]
    if not os.access(expected["push"], os.X_OK):
        yield Unmet("archive", ARCHIVE, f"postgres cannot run {expected['push']}")
    for folder in map(Path, expected["directories"]):
        for path in filter(_is_closed, (folder, *folder.glob("*"))):
            yield Unmet("archive", ARCHIVE, f"pgBackRest cannot write {path}", _opening(path))
        for path in folder.glob("*.stop"):
            yield Unmet("archive", ARCHIVE, "`pgbackrest stop` was run", f"Remove {path} there.")
    # This logs in, and compares the archive with this database. No timeline has the number 0.
    # pgha-ssh-filter limits the time of a call with this ID.
    get = ["--exec-id=pgha-readiness", "--no-archive-async", "--log-level-file=off"]
    get += ["archive-get", "00000000.history", "/none"]
    for config in expected["push_configs"]:
        if error := error_of(*pgbackrest, f"--config={config}", *get, success=1):
            repair = f'{DEPLOY} If that lasts, see "WAL is not archived" in docs/backups.md.'
            yield Unmet("archive", ARCHIVE, f"it cannot reach a repository: {error}", repair)


TESTS = (election, quorum, programs, files, data, server, logins, start, archive)
