"""The progress of a restore on a database host, and where its recovery ended."""

import json
import re
import shlex
from typing import Any, NamedTuple, TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.agents.restore.intruder import REVIEW
from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.model.postgres import session
from pgha.model.procedures.restore.roles import CIPHER, SAVE

READ_KEY = "cd / && IFS= read -r PGHA_KEY && export PGHA_KEY &&"

CONTROL_DATA = {
    "system": "Database system identifier",
    "state": "Database cluster state",
    "timeline": "Latest checkpoint's TimeLineID",
}

SCRIPT = """
export LC_ALL=C; data={data}
echo "plan $(as_owner cat $data.restore/plan 2>/dev/null)"
echo "mark $(as_owner cat $data.restore/mark 2>/dev/null)"
echo "patroni $(systemctl is-active patroni 2>/dev/null)"
echo "free $(df -Pk $(dirname $data) | awk 'NR == 2 {{ print int($4 / 1024) }}')"
if as_owner mountpoint -q $data || as_owner test -L $data; then echo immovable mount
elif [ -n "$(as_owner ls -A $data/pg_tblspc/ 2>/dev/null)" ]; then echo immovable tablespace; fi
for dir in $data $data.restored $(as_owner sh -c 'ls -d "$0"*' $data.before- 2>/dev/null); do
  as_owner test -d $dir || continue
  echo "dir $dir"; as_owner {bin}/pg_controldata $dir/ 2>/dev/null | grep -E "^({lines}):"
done
echo end
""".strip()


class DataDir(TypedDict):
    """What pg_controldata prints for a directory; "" and 0 if there is no database in it."""

    system: str
    state: str
    timeline: int


class RestoreState(TypedDict):
    """The progress of a restore on a database host.

    - plan: the `RestorePlan` as a dictionary, or {}
    - mark: "restored BACKUP", "reached with BACKUP", "reached" (in an undo), "promoted", "replaced"
      (the old data was moved aside) or "", see pgha-restore
    - patroni: the state of its unit, such as "active"
    - directories: by path, the data directory, the restored database and old data
    - free_mib: free space beside the data directory
    - immovable: why the data directory cannot be renamed, "mount" or "tablespace"; "" if it can
    """

    plan: dict[str, Any]
    mark: str
    patroni: str
    directories: dict[str, DataDir]
    free_mib: int
    immovable: str


class RestoreProgress(Fact[RestoreState | None]):
    @override
    def command(self, data_dir: str, bin_dir: str) -> StringCommand:
        script = SCRIPT.format(
            data=shlex.quote(data_dir),
            bin=shlex.quote(bin_dir),
            lines="|".join(CONTROL_DATA.values()),
        )
        return StringCommand(AS_OWNER + script)

    @override
    def process(self, output: list[str]) -> RestoreState | None:
        if output[-1] != "end":
            return None
        values = dict(line.partition(" ")[::2] for line in output if not line.startswith("dir "))
        return RestoreState(
            plan=json.loads(values["plan"] or "{}"),
            mark=values["mark"],
            patroni=values["patroni"],
            directories=_directories(output),
            free_mib=int(values["free"]),
            immovable=values.get("immovable", ""),
        )


def _directories(output: list[str]) -> dict[str, DataDir]:
    values: dict[str, dict[str, str]] = {}
    path = ""
    for line in output:
        if line.startswith("dir "):
            path = line.removeprefix("dir ")
            values[path] = {}
        elif path and ":" in line:
            name, _, value = line.partition(":")
            values[path][name] = value.strip()
    return {
        path: DataDir(
            system=control_data.get(CONTROL_DATA["system"], ""),
            state=control_data.get(CONTROL_DATA["state"], ""),
            timeline=int(control_data.get(CONTROL_DATA["timeline"], 0)),
        )
        for path, control_data in values.items()
    }


LOG_PATTERNS = {
    "stopped": re.compile(r"recovery stopping (.*)$"),
    "last": re.compile(r"last completed transaction was at log time (.*)$"),
    "lsn": re.compile(r"redo done at ([0-9A-F]+/[0-9A-F]+)"),
    "timeline": re.compile(r"selected new timeline ID: (\d+)"),
    "label": re.compile(r"pgha: restored (\S+)"),
    "disabled": re.compile(r"pgha: disabled (.*)$"),
    "subscriptions": re.compile(r"pgha: subscriptions (.*)$"),
}


class RecoveryLog(Fact[dict[str, str] | None]):
    """Return where the recovery of a restore ended, according to its log; "" for what it lacks.

    .. code:: python

        {"stopped": "before commit of transaction 745, time ...", "last": "2026-03-01 ...",
         "lsn": "0/3000110", "timeline": "4", "label": "20260301-010000F"}
    """

    @override
    def command(self, work_dir: str) -> StringCommand:
        log = shlex.quote(f"{work_dir}/log")
        return StringCommand(f"{AS_OWNER}as_owner cat {log} 2>/dev/null; echo end")

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        values = dict.fromkeys(LOG_PATTERNS, "")
        for line in output:
            for name, pattern in LOG_PATTERNS.items():
                if match := pattern.search(line):
                    values[name] = match[1]  # the last attempt counts
        return values


class Finding(NamedTuple):
    """Something that a clone had, such as the detail "SUPERUSER" of the subject "role eve"."""

    subject: str
    detail: str
    is_removed: bool


class ReviewList(Fact[list[Finding] | None]):
    """Return what pgha/agents/restore/intruder.py has found in a clone, or a list like that."""

    @override
    def command(self, work_dir: str, file_name: str = REVIEW) -> StringCommand:
        file = shlex.quote(f"{work_dir}/{file_name}")
        return StringCommand(f"{AS_OWNER}as_owner cat {file} && echo end || echo unknown")

    @override
    def process(self, output: list[str]) -> list[Finding] | None:
        return [Finding(*json.loads(line)) for line in output[:-1]] if output[-1] == "end" else None


class Saved(NamedTuple):
    """The encrypted roles of a member. The greatest of several is the most current."""

    is_primary: bool
    replayed: int
    text: str


class SavedRoles(Fact[Saved | None]):
    """Return None if PostgreSQL does not answer in time. The key is a line on stdin."""

    @override
    def command(self, psql: str, port: int) -> StringCommand:
        sql = f"timeout 30 {session.psql(psql, port)} -c"
        position = "SELECT NOT pg_is_in_recovery(), coalesce(pg_last_wal_replay_lsn() - '0/0', 0)"
        # Names can have any encoding. A role whose name is not UTF-8 counts as dropped.
        return StringCommand(
            f"{READ_KEY} {sql} {shlex.quote(position)} && rows=$({sql} {shlex.quote(SAVE)}) &&",
            f'printf %s "$rows" | iconv -cf UTF-8 -t UTF-8 | {CIPHER} && echo end || true',
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Saved | None:
        if output[-1] != "end":
            return None
        is_primary, replayed = output[0].split("|")
        return Saved(is_primary == "t", int(replayed), "\n".join([*output[1:-1], ""]))
