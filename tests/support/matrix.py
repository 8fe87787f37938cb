"""How users call each task, and the conditions that it can meet."""

import shlex
import shutil
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from pgha.model.tasks import (
    ADOPTION,
    IMPORT,
    NO_PRIMARY,
    NO_QUORUM,
    NONE,
    PAUSED,
    REMOVAL,
    RESTORE,
    UPGRADE,
    WAY_BACK,
    State,
)
from tests.support.clusters import READER, SOURCE
from tests.support.scripts import Run, simulate_pgha

UPGRADED: dict[str, Any] = {
    "upgrade": {"node3": "finished"}, "versions": {"node1": 19, "node2": 19}, "stopped": ["node3"],
}  # fmt: skip
UPGRADING = {"upgrade": dict.fromkeys(("node1", "node2", "node3"), "waiting"), "is_paused": True}
ADOPTING = {"adoption": {"node2": ["begun", "saved", "role.primary", "not-adopted"]}}
RESTORING = {"plans": {name: {
    "target": "latest", "stamp": "20260301T110000Z", "host": "@fake/node1", "timeline": 1,
    "source": "/data/pgdata.restored", "backups": ["20260301-010000F"], "highest": 1,
} for name in ("node1", "node2", "node3")}}  # fmt: skip


@dataclass(frozen=True)
class Condition:
    """What is unusual about the cluster.

    + cause: what the status and a refusal say
    + fields: of tests/support/simulation.py
    + down, groups: the host that is down
    """

    cause: str = ""
    state: State = NONE
    fields: dict[str, Any] = field(default_factory=dict)
    down: str = ""
    groups: frozenset[str] = frozenset()


def _down(name: str, groups: str, state: State = NONE, **fields: Any) -> Condition:
    return Condition(name, state, {"down": [name], **fields}, name, frozenset(groups.split()))


CONDITIONS = {
    "healthy": Condition(),
    "restore": Condition("a restore to latest is unfinished", RESTORE, RESTORING),
    "upgrade": Condition("the upgrade to PostgreSQL 19 is not finished", UPGRADE, UPGRADING),
    "way back": Condition("keeps PostgreSQL 18 for an undo", WAY_BACK, UPGRADED),
    "adoption": Condition("the adoption of @fake/node2 is unfinished", ADOPTION, ADOPTING),
    "removal": Condition("the removal of node4 is unfinished", REMOVAL, {"leaving": ["node4"]}),
    "import": Condition("the import of shop is open", IMPORT, {"imports": ["shop"]}),
    "backup": Condition("A backup is running on @fake/pgbackrest", NONE, {"backup_looks": 3}),
    "new CA": Condition("the rotation of the CA is unfinished", NONE, {"cas": 2}),
    "paused": Condition("paused: no automatic failover", PAUSED, {"is_paused": True}),
    "no quorum": Condition("etcd has no quorum", NO_QUORUM, {"has_quorum": False}),
    "no primary": Condition("no primary", NO_PRIMARY, {"primary": ""}),
    "replica down": _down("node1", "postgres etcd"),
    "primary down": _down("node2", "postgres etcd", NO_PRIMARY, primary=""),
    "HAProxy down": _down("haproxy", "haproxy"),
    "repository down": _down("pgbackrest", "pgbackrest"),
    "sudo password": Condition("", NONE, {"sudo_password": "s3cret word"}),
}


@dataclass(frozen=True)
class Use:
    """A command line, and the cluster in which it has something to do.

    + changes: it runs a command on a host, beside those that read
    + misses_hosts: its exit status is 1 if a host is down
    """

    line: str
    fields: dict[str, Any] = field(default_factory=dict)
    state: State = NONE
    settings: dict[str, Any] = field(default_factory=dict)
    changes: bool = True
    code: int = 0
    misses_hosts: bool = False


SITE = {"cluster_standby": "../lyon"}
MONITORED = {"monitoring_networks": ["10.2.0.0/24"]}
USES = {
    "status": Use("status", changes=False, misses_hosts=True),
    "check": Use("check", changes=False, misses_hosts=True),
    "drift": Use("drift", changes=False, code=3),
    "logs": Use("logs @fake/node3"),
    "why": Use("why"),
    "history": Use("history"),
    "positions": Use("positions", changes=False),
    "top": Use("top @fake/node3 --queries"),
    "live": Use("live", changes=False, code=1),
    "psql": Use("psql -c SELECT"),
    "psql --at": Use("psql --at 2h app"),
    "try": Use("try -- true"),
    "patronictl": Use("patronictl list"),
    "pgbackrest": Use("pgbackrest info"),
    "password": Use("password app", changes=False),
    "client-certificate": Use("client-certificate app", changes=False),
    "export-monitoring": Use("export-monitoring", settings=MONITORED, changes=False),
    "reconnect": Use("reconnect app"),
    "deploy": Use("deploy -y"),
    "rotate passwords": Use("rotate passwords app"),
    "rotate passphrase": Use("rotate passphrase"),
    "rotate certificates": Use("rotate certificates", misses_hosts=True),
    "rotate ca": Use("rotate ca prepare"),
    "switchover": Use("switchover"),
    "switchover --force": Use("switchover --force"),
    "failover": Use("failover --confirm pgha", {"primary": ""}, NO_PRIMARY),
    "restart": Use("restart @fake/node3"),
    "reinit": Use("reinit @fake/node3"),
    "reboot": Use("reboot @fake/node3 -y"),
    "drill": Use("drill patroni-killed --confirm pgha"),
    "site switch": Use("site switch", {"site": "follows"}, settings=SITE),
    "site promote": Use("site promote --confirm pgha", {"site": "alone"}, settings=SITE),
    "backup": Use("backup"),
    "test-backup": Use("test-backup"),
    "restore-table": Use("restore-table public.orders --at latest"),
    "restore-table --load": Use("restore-table public.orders --at latest --load"),
    "restore-table --put-back": Use("restore-table public.orders --at latest --put-back"),
    "accidents": Use("accidents"),
    "restore": Use("restore latest --confirm pgha"),
    "restore --undo": Use("restore --undo 20260201T000000Z --confirm pgha", {"was_restored": True}),
    "clone": Use("clone latest --confirm pgha", settings={"clone_source": SOURCE}),
    "quarantine": Use("quarantine --confirm pgha", settings={"clone_readers": [READER]}),
    "upgrade": Use("upgrade -y", {"updates": ["patroni", "haproxy"]}),
    "upgrade --test": Use("upgrade --major 19 --test"),
    "upgrade --major": Use("upgrade --major 19 --confirm pgha"),
    "upgrade --keep": Use("upgrade --keep -y", UPGRADED, WAY_BACK),
    "upgrade --undo": Use("upgrade --undo --confirm pgha", UPGRADED, WAY_BACK),
    "import --status": Use("import --status"),
    "import": Use("import postgresql://admin@192.0.2.1/shop -y"),
    "import --switch": Use("import --switch -y"),
    "import --back": Use("import --back -y"),
    "import --finish": Use("import --finish -y"),
    "import --cancel": Use("import --cancel -y"),
    "adopt": Use("adopt --confirm pgha", {"adoption": {}}),
    "adopt --undo": Use("adopt --undo --confirm pgha", {"adoption": {
        "node2": ["run", "begun", "saved", "role.primary", "replicated"],
        **{name: ["run", "saved", "role.new"] for name in ("node1", "node3")},
        **{name: ["run", "saved", "role.none"] for name in ("haproxy", "pgbackrest")},
    }}),
    "remove": Use("remove @fake/node3 --from postgres -y"),
    "destroy": Use("destroy --confirm pgha", misses_hosts=True),
}  # fmt: skip
# By task and condition: the refusals that depend on the command's arguments, or on its procedure.
OWN_REFUSALS = {
    ("psql", "no primary"): "there is no primary",
    ("psql", "primary down"): "there is no primary; could not log in to @fake/node2",
    ("positions", "replica down"): "could not read the WAL of @fake/node1",
    ("positions", "primary down"): "could not read the WAL of @fake/node2",
    ("switchover --force", "no primary"): "cannot switch over: no primary is running",
    ("switchover --force", "primary down"): "cannot switch over: no primary is running",
    ("restart", "way back"): "Patroni on @fake/node3 does not answer",
    ("reinit", "way back"): "Patroni on @fake/node3 does not answer",
    ("reconnect", "HAProxy down"): "PgBouncer on @fake/haproxy does not answer",  # the only one
    ("reboot", "replica down"): "cannot reboot @fake/node3 while @fake/node1 is down",
    ("site switch", "no primary"): "follows, but has no leader",
    ("site switch", "primary down"): "follows, but has no leader",
    ("restore --undo", "no quorum"): "etcd has no quorum",
    ("upgrade --undo", "upgrade"): "@fake/node2 is still working on the upgrade",
    ("adopt", "no primary"): "no host of the group postgres runs a primary",
    ("adopt --undo", "no primary"): "was the primary before it, and is not now",
}


def run_cell(use: Use, given: Condition, secrets: Path, folder: Path) -> tuple[Run, list[str]]:
    """Return the result of a command, and what it has run on the hosts to change them."""
    shutil.copy(secrets, folder / "secrets.yml")
    fields = {**use.fields, **given.fields}
    run = simulate_pgha(*shlex.split(use.line), folder=folder, settings=use.settings, **fields)
    log = folder / "changes"
    return run, log.read_text().splitlines() if log.exists() else []
