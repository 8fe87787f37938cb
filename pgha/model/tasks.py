"""The table of tasks: what each command needs, and in which states of the cluster it may run.

A row allows nothing unless it says so. `preflight.enter` enforces it, and docs/what-can-run-when.md
is written from it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Flag, auto
from shlex import quote
from typing import Literal

from pgha.model.hosts import GROUPS


class State(Flag):
    """What is unusual about a cluster. procedures/states.py recognizes each of them."""

    RESTORE = auto()
    UPGRADE = auto()
    WAY_BACK = auto()
    ADOPTION = auto()
    REMOVAL = auto()
    IMPORT = auto()
    PAUSED = auto()
    NO_QUORUM = auto()
    NO_PRIMARY = auto()


RESTORE, UPGRADE, WAY_BACK, ADOPTION, REMOVAL, IMPORT, PAUSED, NO_QUORUM, NO_PRIMARY = State
NONE, ANY = State(0), ~State(0)
OUTAGES = PAUSED | NO_QUORUM | NO_PRIMARY
MEMBERS, REPOSITORY = ("postgres", "etcd"), ("pgbackrest",)
SERVERS = (*MEMBERS, *REPOSITORY)
WITH_POOLS = (*MEMBERS, "haproxy")
DATA = ("postgres", "pgbackrest")


@dataclass(frozen=True)
class Task:
    """What a command runs.

    + name: the words after `pgha`
    + script: for pyinfra; without one, the task runs its commands over ssh
    + options: of the script, for `--data`, separated by blanks
    + argument: the option that `pgha` takes without its name
    + when: the option that selects this row instead of an earlier one with the same script
    + uses: the groups that it connects to
    + needs: the groups whose hosts must all answer. It continues without other hosts.
    + may_exclude: `--limit` and `--exclude` may leave out hosts that it needs
    + is_partial: it continues after a host has failed, and then exits with status 1
    + answers: its output is what the user has asked for, so no line follows it
    + locks: it holds the cluster's lock, so no other run can change the cluster
    + runs_in: the states that do not prevent it
    + finishes: the procedure that it completes or takes back, which may have stopped the primary
    + site: "writing" if what it changes is replicated, "single" if no other site could follow
    + backup: what it does while a backup is running. It "spares" it; it "warns" that it may end it,
      after which the backup starts again; a deploy "plans" that warning only if it restarts
      something; or it "waits", since it takes longer than a backup is repeated for.
    + history: when the hosts record its beginning. If it asks a question while it runs, it calls
      `history.begin` "itself" after the answer.
    """

    name: str
    script: str = ""
    options: str = ""
    argument: str = ""
    when: str = ""
    uses: tuple[str, ...] = GROUPS
    needs: tuple[str, ...] = GROUPS
    may_exclude: bool = False
    is_partial: bool = False
    answers: bool = False
    locks: bool = True
    runs_in: State = NONE
    finishes: State = NONE
    site: Literal["any", "writing", "single"] = "any"
    backup: Literal["spares", "warns", "plans", "waits"] = "warns"
    history: Literal["at once", "itself", "never"] = "at once"

    @property
    def writes_settings(self) -> bool:
        """A change of roles writes none, so a doubt about the settings does not stop it."""
        return self.locks and not self.name.startswith(("switchover", "failover", "reboot", "site"))

    def obstacles(self, present: State) -> State:
        """Return which of the present states prevent this task."""
        allowed = self.runs_in | self.finishes
        if present & self.finishes:
            # Two unfinished procedures must not block each other's way out.
            allowed |= ~OUTAGES | NO_PRIMARY if self.name.endswith("--undo") else NO_PRIMARY
        return present & ~allowed


def _harmless(name: str, script: str = "", options: str = "", **more: object) -> Task:
    """Return a task that changes nothing that another one depends on."""
    row = {"needs": (), "locks": False, "runs_in": ANY, "backup": "spares", **more}
    return Task(name, script, options, **row)  # type: ignore[arg-type]


def _query(name: str, script: str = "", options: str = "", **more: object) -> Task:
    """Return a harmless task that prints an answer."""
    return _harmless(name, script, options, answers=True, **{"history": "never", **more})


DEPLOYS = "phases replaced_hosts new_repository restarts new_data drop bootstrap rotate ca renew"
TABLES = "target repository as_of timeline tables database load anyway"
USUAL = REMOVAL | IMPORT
# The members may be in any role, so these prevent no work on a single one.
ROLES_ARE_FREE = USUAL | RESTORE | WAY_BACK | ADOPTION
TASKS = {task.name: task for task in (
    _query("status", "day2/status.py", is_partial=True),
    _query("check", "verify.py", is_partial=True),
    _query("drift", "day2/drift.py", DEPLOYS, is_partial=True, runs_in=USUAL | OUTAGES),
    _query("logs"),
    _query("why"),
    _query("history"),
    _query("top"),
    _query("positions", uses=("postgres",)),
    _query("live", uses=()),
    _query("psql", history="itself"),
    _query("patronictl", history="itself"),
    _query("pgbackrest", uses=REPOSITORY, needs=REPOSITORY, history="itself"),
    _query("password", "day2/show_secrets.py", "secret", argument="secret", uses=()),
    _harmless("client-certificate", "day2/client_certificate.py", "role", argument="role", uses=()),
    _harmless("export-monitoring", "day2/export_monitoring.py", "into", history="never"),

    Task("deploy", "deploy.py", f"{DEPLOYS} as_of anyway", may_exclude=True,
         runs_in=USUAL | OUTAGES, backup="plans"),
    Task("rotate passwords", "day2/rotate_passwords.py", f"secrets {DEPLOYS}", "secrets",
         may_exclude=True, runs_in=USUAL | PAUSED, backup="plans"),
    Task("rotate passphrase", "day2/rotate_passphrase.py", f"new_passphrase {DEPLOYS}",
         runs_in=USUAL | PAUSED, backup="waits"),
    Task("rotate certificates", "day2/rotate_certificates.py", DEPLOYS,
         needs=(), is_partial=True, runs_in=ANY, backup="plans"),
    Task("rotate ca", "day2/rotate_certificates.py", DEPLOYS, "ca", when="ca",
         runs_in=USUAL | PAUSED, backup="plans"),

    Task("switchover", "day2/switchover.py", "candidate anyway", "candidate",
         needs=(), runs_in=ROLES_ARE_FREE),
    Task("switchover --force", "day2/switchover.py", "candidate force anyway", "candidate",
         when="force", needs=(), runs_in=ROLES_ARE_FREE | NO_PRIMARY),
    Task("failover", "day2/failover.py", "candidate confirm", "candidate",
         needs=(), runs_in=ROLES_ARE_FREE | PAUSED | NO_PRIMARY),
    Task("restart", options="anyway", uses=SERVERS, needs=(), history="itself",
         runs_in=ROLES_ARE_FREE | PAUSED | NO_PRIMARY),
    _harmless("reconnect", uses=WITH_POOLS, runs_in=~NO_PRIMARY),
    Task("reinit", uses=SERVERS, needs=(), locks=False, runs_in=ROLES_ARE_FREE | PAUSED,
         history="itself"),
    Task("reboot", "day2/reboot.py", "reboot_host max_transaction_seconds anyway", "reboot_host",
         needs=(), runs_in=USUAL | WAY_BACK, backup="waits"),
    Task("drill", "day2/drill.py", "fault confirm", "fault", runs_in=USUAL, site="writing",
         backup="waits"),
    Task("site switch", "day2/site_switch.py", needs=(), runs_in=USUAL | NO_PRIMARY),
    Task("site promote", "day2/site_promote.py", "confirm",
         needs=(), runs_in=~(PAUSED | NO_QUORUM)),

    _harmless("backup", uses=DATA, needs=REPOSITORY, runs_in=~(UPGRADE | NO_PRIMARY)),
    _harmless("test-backup", "day2/restore_test.py", "repository",
              uses=REPOSITORY, needs=REPOSITORY),
    _harmless("restore-table", "day2/restore_table.py", TABLES,
              argument="tables", uses=DATA, needs=REPOSITORY),
    Task("restore-table --load", "day2/restore_table.py", TABLES,
         "tables", when="load", uses=DATA, needs=REPOSITORY, runs_in=~(UPGRADE | NO_PRIMARY),
         backup="spares"),
    Task("restore-table --put-back", options="anyway", uses=DATA, needs=REPOSITORY,
         runs_in=~(UPGRADE | NO_PRIMARY), site="writing", backup="spares"),
    _query("accidents", uses=DATA, needs=REPOSITORY, runs_in=~UPGRADE),
    _query("psql --at", uses=DATA, needs=REPOSITORY, runs_in=~UPGRADE),
    _query("try", uses=DATA, needs=REPOSITORY, runs_in=~UPGRADE),
    Task("restore", "day2/restore.py", "target repository as_of timeline confirm anyway", "target",
         needs=DATA, runs_in=USUAL | WAY_BACK | NO_PRIMARY, finishes=RESTORE, site="writing"),
    # Without a quorum, it can only cancel a restore that has stopped no member.
    Task("restore --undo", "day2/restore_undo.py", "target confirm", "target", needs=DATA,
         runs_in=USUAL | WAY_BACK | NO_PRIMARY | NO_QUORUM, finishes=RESTORE, site="writing"),
    Task("clone", "day2/clone.py", "target as_of timeline confirm anyway", "target", needs=DATA,
         runs_in=USUAL | NO_PRIMARY, finishes=RESTORE, site="single"),
    # The lock is on the etcd hosts, which an intruder may have.
    Task("quarantine", "day2/quarantine.py", "confirm", uses=REPOSITORY, needs=REPOSITORY,
         locks=False, runs_in=ANY),

    Task("upgrade", "day2/upgrade.py", "reboot max_transaction_seconds anyway",
         needs=SERVERS, runs_in=USUAL, backup="waits"),
    Task("upgrade --test", "day2/upgrade_trial.py", "major anyway",
         uses=DATA, needs=REPOSITORY, runs_in=~(UPGRADE | ADOPTION | NO_PRIMARY), backup="spares"),
    Task("upgrade --major", "day2/upgrade_major.py",
         "major confirm max_transaction_seconds anyway lose_unlogged_rows", "major",
         runs_in=WAY_BACK | IMPORT, finishes=UPGRADE, site="single", backup="waits"),
    Task("upgrade --keep", "day2/upgrade_keep.py", needs=DATA, runs_in=USUAL | WAY_BACK | PAUSED,
         backup="spares"),
    Task("upgrade --undo", "day2/upgrade_undo.py", "confirm",
         needs=(), runs_in=USUAL | WAY_BACK | PAUSED | NO_PRIMARY, finishes=UPGRADE),

    _query("import --status", options="anyway", uses=MEMBERS, runs_in=~NO_PRIMARY),
    Task("import", options="anyway", uses=WITH_POOLS, needs=(), locks=False, history="itself",
         runs_in=USUAL | WAY_BACK | PAUSED | NO_QUORUM, site="writing", backup="spares"),
    Task("import --switch", options="anyway", uses=WITH_POOLS, needs=(), history="itself",
         runs_in=USUAL | WAY_BACK | PAUSED | NO_QUORUM, site="writing", backup="spares"),
    Task("import --back", options="anyway", uses=WITH_POOLS, needs=(), runs_in=~NO_PRIMARY,
         site="writing", backup="spares", history="itself"),
    _harmless("import --finish", uses=WITH_POOLS, runs_in=~NO_PRIMARY, site="writing",
              history="itself"),
    _harmless("import --cancel", uses=MEMBERS, runs_in=~NO_PRIMARY, site="writing",
              history="itself"),
    Task("adopt", "day2/adopt.py", "confirm",
         runs_in=IMPORT | OUTAGES, finishes=ADOPTION, site="single"),
    Task("adopt --undo", "day2/adopt_undo.py", "confirm",
         runs_in=IMPORT | OUTAGES, finishes=ADOPTION),
    Task("remove", "day2/remove.py", "leaving leaving_group", "leaving", runs_in=USUAL,
         backup="waits", history="itself"),
    Task("destroy", "day2/destroy.py", "delete_backups confirm", needs=(), runs_in=ANY,
         backup="waits", history="itself"),
)}  # fmt: skip
RENEWAL = TASKS["rotate certificates"]
# etcd does not depend on the version of PostgreSQL, and may need a repair beside the old replica.
ETCD_REPAIR = replace(TASKS["deploy"], runs_in=TASKS["deploy"].runs_in | WAY_BACK)


def of_script(script: str, data: Mapping[str, str]) -> Task:
    """Return the task of a script with these options. One without a row needs everything."""
    if script == "deploy.py" and data.get("phases") == "certificates":
        return RENEWAL
    if script == "deploy.py" and data.get("phases") == "etcd":
        return ETCD_REPAIR
    rows = [t for t in TASKS.values() if t.script == script and t.when in ("", *data)]
    return rows[-1] if rows else Task(script, script)


# --- in messages ------------------------------------------------------------------------------

has_own_commands = False
"""Whether `pgha` has started this process, and not pyinfra."""

own_script = ""
"""The user's script that deploys the cluster in this run. Such a project has no other of ours."""


def command(name: str, **options: object) -> str:
    """Return a task with options, as this user would type it."""
    task = TASKS.get(name, Task(name, name))
    is_for_pgha = has_own_commands or bool(own_script and task.script != "deploy.py")
    if task.script and not is_for_pgha:
        start = own_script or task.script
    else:
        argument = options.pop(task.argument, None)
        start = f"pgha {name}" + ("" if argument is None else f" {quote(str(argument))}")
    words = (_option(key, value, is_for_pgha) for key, value in options.items() if value)
    return " ".join([start, *words])


def option(name: str, value: object = "") -> str:
    """Return an option of the scripts, as this user would type it."""
    return _option(name, value, has_own_commands)


def _option(name: str, value: object, is_for_pgha: bool) -> str:
    text = quote(str(value)) if value else ""
    if name == "preview":
        return "--preview" if is_for_pgha else "--dry"
    if not is_for_pgha:
        return f"--data {name}={text}" if value else f"{name}="
    flag = "--from" if name == "leaving_group" else f"--{name.replace('_', '-')}"
    return flag if text in ("", "yes") else f"{flag} {text}"
