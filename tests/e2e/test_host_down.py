"""Each task with a host down that it would use. tests/day2/test_matrix.py has all combinations."""

import re
import shlex
import subprocess
from dataclasses import dataclass

import pytest

from pgha.chaos.catalogue import CUT_POWER
from pgha.model.tasks import NONE, TASKS
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal
from tests.e2e.support.moving import start_small_source
from tests.e2e.support.sampling import one_of
from tests.e2e.support.upgrading import pgha
from tests.support.matrix import CONDITIONS, OWN_REFUSALS, USES, Condition

pytestmark = pytest.mark.long

# These come last and in this order, because each leaves what the next one needs.
LAST = (
    "import", "import --status", "import --switch", "import --back", "import --cancel",
    "import --finish", "restore", "restore --undo", "failover", "quarantine", "destroy",
)  # fmt: skip
# These pass the gate, and then find nothing to do in this cluster.
NOTHING_TO_DO = {
    "live": "has no monitoring",
    "site switch": "has no other site",
    "site promote": "has no other site",
    "clone": "clone_source",
    "upgrade --test": "have no PostgreSQL 19",
    "upgrade --keep": "takes part in a major upgrade",
    "upgrade --undo": "takes part in a major upgrade",
}


@dataclass
class Outage:
    """A host that has lost its power, and what commands need to know meanwhile."""

    name: str
    given: Condition
    host: str
    source: str
    stamp: str = ""

    def words(self, task: str) -> list[str]:
        """Return the command of the matrix for this cluster."""
        line = re.sub(r"postgresql://\S+", self.source, USES[task].line)
        line = line.replace("-- true", "-- psql -c SELECT")
        line = line.replace("20260201T000000Z", self.stamp).replace("SELECT", "'TABLE pg_am'")
        line = line.replace("2h app", "latest app -c 'TABLE orders'")
        return shlex.split(line.replace("@fake/node3", self.replica()))

    def replica(self) -> str:
        others = [node for node in bed.NODES if node != self.host]
        return next(n for n in others if bed.on(n, "ls /data/pgdata/standby.signal", check=False))


def outages_of(name: str) -> list[str]:
    """Prefer an outage in which the task has to do without a host, to one that stops it."""
    task = TASKS[name.split()[0] if name in LAST else name]
    if name == "failover":
        return ["primary down"]
    possible = [
        outage
        for outage, given in OUTAGES.items()
        if given.groups.isdisjoint(task.needs) and task.obstacles(given.state) == NONE
    ]
    felt = [outage for outage in possible if OUTAGES[outage].groups & {*task.uses}]
    return one_of(felt or possible or [*OUTAGES], name.split()[0])


OUTAGES = {name: each for name, each in CONDITIONS.items() if each.down}
ORDER = [*(name for name in TASKS if name not in LAST), *LAST]
CELLS = [(outage, name) for outage in OUTAGES for name in ORDER if outage in outages_of(name)]


@pytest.fixture(scope="module")
def outage(request: pytest.FixtureRequest) -> Outage:
    states.enter(states.LOGICAL)
    primary, given = bed.primary(), CONDITIONS[request.param]
    replicas = [node for node in bed.NODES if node != primary]
    bed.sql(primary, "\\c app\nCREATE TABLE orders AS SELECT 7 AS id")
    archive_wal()
    host = {"replica down": replicas[0], "primary down": primary}.get(request.param, given.down)
    source = start_small_source(replicas[1])
    if host == primary:  # it loses its voters first, so that no member is promoted
        [bed.on(node, "systemctl stop patroni") for node in replicas]
        bed.wait_without_voters(host)
    CUT_POWER(bed.TARGET, [host])
    if host == primary:
        [bed.on(node, "systemctl start patroni") for node in replicas]
        reason = "no member is promoted"
        bed.wait_until("no primary", lambda: reason in pgha("status", status=1), deadlines.FAILOVER)
    return Outage(request.param, given, host, source)


@pytest.mark.parametrize(("outage", "name"), CELLS, indirect=["outage"], scope="module")
def test_a_task_works_or_is_refused(outage: Outage, name: str) -> None:
    task, use, given = TASKS[name], USES[name], outage.given
    is_needed = not given.groups.isdisjoint(task.needs)
    own = OWN_REFUSALS.get((name, outage.name), "").replace(given.down, "").split("@")[0]
    if is_needed or task.obstacles(given.state) != NONE:
        assert outage.host in refusal(outage, name)
    elif name in NOTHING_TO_DO:
        assert NOTHING_TO_DO[name] in pgha(*outage.words(name), status=1)
    elif own and name != "reconnect":  # unlike the matrix, this has a second HAProxy host
        assert own in refusal(outage, name)
    elif name == "failover" and given.state == NONE:
        assert "is the primary" in refusal(outage, name)
    else:
        if name == "import --finish":
            pgha(*outage.words("import"))
            pgha(*outage.words("import --switch"))
        output = pgha(*outage.words(name), status=1 if use.misses_hosts else use.code)
        if given.groups & {*task.uses} and (task.script or task.runs_in != ~NONE):
            assert outage.host in output, "it names the host that it does without"
        if name in ("restart", "reinit", "switchover"):
            assert ("no second copy" in output) == (outage.name == "replica down")
        if name in ("restart", "reinit", "switchover", "restore", "restore --undo", "failover"):
            assert bed.is_strict(outage.replica())
        outage.stamp = next(iter(re.findall(r"--undo (\d{8}T\d{6}Z)", output)), outage.stamp)
        wait_until_settled(outage, name)


def refusal(outage: Outage, name: str) -> str:
    """Return the message of a command that changes no file of the cluster, and restarts nothing."""
    hosts = [host for host in bed.HOSTS if host != outage.host]
    look = (
        "find /etc/pgha /etc/patroni /etc/haproxy /etc/pgbackrest -type f -printf '%p %T@\\n';"
        " pgrep -ox postgres; systemctl show -p MainPID patroni etcd haproxy pgbouncer"
    )
    before = [bed.on(host, look, check=False) for host in hosts]
    output = pgha(*outage.words(name), status=1)
    assert [bed.on(host, look, check=False) for host in hosts] == before
    assert "HINT: " in output
    assert "Traceback" not in output
    return output


def wait_until_settled(outage: Outage, name: str) -> None:
    """Remove what commands write beside the inventory, and wait until the members are healthy."""
    subprocess.run(["rm", "-rf", "app.key", "app.crt", "prometheus"], cwd=bed.ROOT)
    if name == "destroy" or (outage.given.state != NONE and name != "failover"):
        return
    replicas = len({*bed.NODES} - {outage.host}) - 1

    def is_settled() -> bool:
        left = (member for node, member in bed.members().items() if node != outage.host)
        return sorted(member["state"] for member in left) == ["running", *["streaming"] * replicas]

    bed.wait_until("healthy members", is_settled, deadlines.REJOIN)
