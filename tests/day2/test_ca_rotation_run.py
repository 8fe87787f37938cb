"""rotate_certificates.py on five @fake hosts: refusals, order, and interruption at any point.

The fake hosts present no certificates, so the runs use --dry. The planned operations are then
applied to a small model of the hosts, in which all services must accept each other at any time.
"""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

from pgha.model.deploy.record import Record
from pgha.model.secrets import ca_rotation
from pgha.model.secrets.store import read_file
from pgha.model.secrets.store import text as secrets_text
from pgha.model.tls import NEW_CA_HINT, new_ca, utc_now
from pgha.operations import secrets
from tests.support import harness
from tests.support.clusters import FIVE_HOSTS, SECRETS, STAGES
from tests.support.scripts import EVERYTHING_SHOWN, FAKE, Run, pyinfra, refused

pytestmark = pytest.mark.slow

ROTATE = "day2/rotate_certificates.py"


def file_of(folder: Path, stage: str = "settled") -> Path:
    """Return a writable secrets file at a stage of the rotation."""
    file = folder / f"{stage}.yml"
    file.write_text(secrets_text(STAGES[stage]))
    file.chmod(0o600)
    return file


@pytest.fixture
def secrets_file(tmp_path: Path) -> Path:
    return file_of(tmp_path)


def rotate(*arguments: str, secrets: Path, action: str = "prepare") -> Run:
    return pyinfra(
        FAKE, ROTATE, "--data", f"ca={action}", "--data", f"secrets_file={secrets}", *arguments
    )


# --- refusals --------------------------------------------------------------------------------


@pytest.mark.parametrize("option", ["--limit", "--exclude"])
def test_refuses_to_leave_out_a_host(option: str, secrets_file: Path) -> None:
    text = refused(rotate("-y", option, "haproxy", secrets=secrets_file))
    assert "but it is not part of this run" in text
    assert read_file(secrets_file) == SECRETS


def test_refuses_an_unknown_action(secrets_file: Path) -> None:
    text = refused(rotate("-y", secrets=secrets_file, action="finish"))
    assert "ca cannot be 'finish'" in text


def test_refuses_to_prepare_a_ca_during_a_rotation(tmp_path: Path) -> None:
    text = refused(rotate("-y", secrets=file_of(tmp_path, "replaced")))
    assert "the last rotation is not finished" in text


def test_refuses_to_add_a_ca_if_the_secrets_come_from_a_command(
    secrets_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PGHA_SECRETS_COMMAND", f"cat {secrets_file}")
    text = refused(rotate("-y", secrets=secrets_file))
    assert "cannot add the next CA" in text
    assert ca_rotation.ROTATION_HINT in text


@pytest.mark.parametrize("stage", ["prepared", "replaced"])
def test_deploys_the_ca_that_a_command_prints(
    stage: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = file_of(tmp_path, stage)
    monkeypatch.setenv("PGHA_SECRETS_COMMAND", f"cat {file}")
    names = planned(rotate("--dry", "--json", secrets=file, action="replace"))
    assert names.count("== certificates ==") == 1
    assert WRITE not in names


EXPIRED = new_ca("pgha", 30, utc_now().replace(year=utc_now().year - 1))


@pytest.mark.parametrize("script", ["deploy.py", ROTATE])
def test_refuses_an_expired_ca(script: str, tmp_path: Path) -> None:
    file = tmp_path / "secrets.yml"
    file.write_text(secrets_text(SECRETS.with_ca(EXPIRED)))
    file.chmod(0o600)
    text = refused(pyinfra(FAKE, script, "-y", "--data", f"secrets_file={file}"))
    assert "the CA expired on " in text
    assert NEW_CA_HINT in text


def test_the_health_check_fails_for_an_expired_ca(tmp_path: Path) -> None:
    file = tmp_path / "secrets.yml"
    file.write_text(secrets_text(SECRETS.with_ca(EXPIRED)))
    file.chmod(0o600)
    run = pyinfra(FAKE, "verify.py", "-y", "--data", "verify_format=json",
                  "--data", f"secrets_file={file}")  # fmt: skip
    checks = {check["name"]: check["status"] for check in json.loads(run.stdout)["checks"]}
    assert checks["ca"] == "failed"


def test_a_dry_run_changes_no_secrets_and_prints_no_key(secrets_file: Path) -> None:
    run = rotate("--dry", *EVERYTHING_SHOWN, secrets=secrets_file)
    assert run.code == 0, run.stderr
    assert read_file(secrets_file) == SECRETS
    assert "PRIVATE KEY" not in run.output


# --- order ------------------------------------------------------------------------------------


WRITE = "Write new secrets to the secrets file"


def planned(run: Run) -> list[str]:
    """Return the names of the operations of a dry run, in their order."""
    assert run.code == 0, run.stderr
    plan = json.loads(run.stdout)["plan"]
    return [operation["name"].removeprefix("deploy.py | ") for operation in plan]


@cache
def plan_of(folder: Path, action: str, stage: str) -> list[str]:
    """Return the operations of an action if the secrets file is at a stage."""
    return planned(rotate("--dry", "--json", secrets=file_of(folder, stage), action=action))


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("stages")


def test_certificates_change_one_host_at_a_time_and_the_primary_last(folder: Path) -> None:
    names = plan_of(folder, "prepare", "settled")
    turns = [name for name in names if name.startswith("== certificates: ")]
    hosts = [name.split()[-2].removeprefix("@fake/") for name in turns if "HAProxy" not in name]
    assert hosts == ["node1", "node3", "haproxy", "pgbackrest", "node2"]
    first = names[names.index(turns[0]) : names.index(turns[2])]
    assert [name for name in first if not name.startswith("==")] == [
        "Issue certificates",
        "Reload services with new certificates",
        "Wait until this member is healthy",
        "Wait for HAProxy's health checks",
    ]


def test_a_renewal_changes_nothing_but_certificates(secrets_file: Path) -> None:
    names = planned(
        pyinfra(FAKE, ROTATE, "--dry", "--json", "--data", f"secrets_file={secrets_file}")
    )
    assert names[:4] == [
        "== certificates ==",
        "== certificates: @fake/node1 ==",
        "Issue certificates",
        "Reload services with new certificates",
    ]
    assert {name for name in names if not name.startswith("==")} == {
        *names[2:4],
        "Wait until this member is healthy",
        "Wait for HAProxy's health checks",
        "Print the cluster status",
    }


def test_a_step_is_saved_only_if_all_hosts_use_the_previous_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    case = {"arguments": {"old": "prepared", "new": "replaced"}}
    all_hosts = {name: Record(secrets=STAGES["prepared"].generation) for name in FIVE_HOSTS}
    for applied, is_saved in (
        (all_hosts, True),
        (all_hosts | {"haproxy": Record(secrets=STAGES["settled"].generation)}, False),
        ({name: record for name, record in all_hosts.items() if name != "node3"}, False),
    ):
        monkeypatch.setattr("pgha.operations.record.applied", applied)
        outcome = harness.run(secrets.replace_file, case)
        assert (outcome.refusal is None) == is_saved
        assert bool(outcome.commands) == is_saved


# --- interruption at any point ----------------------------------------------------------------

# By the stage of the secrets file: the CA that signs, and the CAs that are trusted.
CAS = {
    "settled": ("old", frozenset({"old"})),
    "prepared": ("old", frozenset({"old", "new"})),
    "replaced": ("new", frozenset({"old", "new"})),
    "finished": ("new", frozenset({"new"})),
}
NEXT = dict(zip(CAS, list(CAS)[1:], strict=False))
NODES = ("node1", "node2")
HOSTS = (*NODES, "haproxy")  # further hosts would only multiply the states
SERVICES = dict.fromkeys(NODES, ("etcd", "postgres")) | {"haproxy": ("pgbouncer",)}


class HostState(NamedTuple):
    """The files of a host, and what its services have read of them.

    + etcd, postgres, pgbouncer: the CA that signed the certificate on disk
    + stale: services whose certificate is older than the CA file
    """

    trusted: frozenset[str] = CAS["settled"][1]
    etcd: str = "old"
    postgres: str = "old"
    pgbouncer: str = "old"
    stale: frozenset[str] = frozenset()
    etcd_trusts: frozenset[str] = CAS["settled"][1]
    patroni_trusts: frozenset[str] = CAS["settled"][1]
    patroni_presents: str = "old"
    haproxy_trusts: frozenset[str] = CAS["settled"][1]
    pgbouncer_trusts: frozenset[str] = CAS["settled"][1]


class ClusterState(NamedTuple):
    """The stage of the secrets file, and the state of each of HOSTS."""

    stage: str = "settled"
    hosts: tuple[HostState, ...] = (HostState(),) * len(HOSTS)

    def host(self, name: str) -> HostState:
        return self.hosts[HOSTS.index(name)]

    def change(self, name: str, **values: object) -> "ClusterState":
        hosts = list(self.hosts)
        hosts[HOSTS.index(name)] = self.host(name)._replace(**values)  # type: ignore[arg-type]
        return self._replace(hosts=tuple(hosts))

    def is_connected(self) -> bool:
        """Return whether every service trusts the certificates of all services it talks to."""
        nodes, proxy = [self.host(name) for name in NODES], self.host("haproxy")
        for node, peer in product(nodes, repeat=2):
            if not (
                {peer.etcd, peer.postgres} <= node.etcd_trusts
                and peer.postgres in node.patroni_trusts
                and {peer.etcd, peer.patroni_presents} <= node.trusted
            ):
                return False
        patroni = {node.patroni_presents for node in nodes}
        servers = patroni | {node.postgres for node in nodes}
        return (
            patroni <= proxy.haproxy_trusts & proxy.trusted
            and servers <= proxy.pgbouncer_trusts & proxy.trusted
            and all(proxy.pgbouncer in node.patroni_trusts & node.trusted for node in nodes)
        )

    def is_rotated(self) -> bool:
        """Return whether all hosts use the new CA, and none the old one."""
        new = CAS["finished"][1]
        node = HostState(new, etcd="new", postgres="new", etcd_trusts=new, patroni_trusts=new,
                         patroni_presents="new")  # fmt: skip
        proxy = HostState(new, pgbouncer="new", haproxy_trusts=new, pgbouncer_trusts=new)
        return self == ClusterState("finished", (*[node] * len(NODES), proxy))


def issue(cluster: ClusterState, name: str) -> Iterator[ClusterState]:
    signer, trusted = CAS[cluster.stage]
    if cluster.host(name).trusted != trusted:
        cluster = cluster.change(name, trusted=trusted, stale=frozenset(SERVICES[name]))
        yield cluster
    for service in SERVICES[name]:
        host = cluster.host(name)
        if getattr(host, service) != signer or service in host.stale:
            cluster = cluster.change(name, **{service: signer, "stale": host.stale - {service}})
            yield cluster


def reload(cluster: ClusterState, name: str) -> Iterator[ClusterState]:
    host = cluster.host(name)
    # Patroni reads the CA file again only together with a new certificate, and PgBouncer is
    # reloaded only for a new one.
    if name in NODES and "postgres" not in host.stale:
        yield cluster.change(name, patroni_presents=host.postgres, patroni_trusts=host.trusted)
    if name not in NODES and "pgbouncer" not in host.stale:
        yield cluster.change(name, pgbouncer_trusts=host.trusted)


def restart_etcd(cluster: ClusterState, name: str) -> Iterator[ClusterState]:
    if name in NODES:
        yield cluster.change(name, etcd_trusts=cluster.host(name).trusted)


def reload_haproxy(cluster: ClusterState, name: str) -> Iterator[ClusterState]:
    if name not in NODES:
        yield cluster.change(name, haproxy_trusts=cluster.host(name).trusted)


def save_step(cluster: ClusterState, _: str) -> Iterator[ClusterState]:
    yield cluster._replace(stage=NEXT[cluster.stage])


# The operations that change something. Each yields the states after which a run can be interrupted.
EFFECTS = {
    WRITE: save_step,
    "Issue certificates": issue,
    "Reload services with new certificates": reload,
    "Join or restart etcd members, one at a time": restart_etcd,
    "Configure HAProxy": reload_haproxy,
}
Plan = Sequence[tuple[str, str]]  # names of operations, each with its host


def effective(names: Sequence[str]) -> Plan:
    """Return the operations of a run that have an effect, each with the hosts where it runs."""
    plan: list[tuple[str, str]] = []
    hosts: Sequence[str] = HOSTS
    for name in names:
        if name.startswith("=="):  # one host after the other, or all of them
            turn = re.search("certificates: @fake/([a-z0-9]+)", name)
            hosts = [host for host in HOSTS if turn is None or host == turn[1]]
        elif name in EFFECTS:
            plan += [(name, host) for host in (HOSTS[:1] if name == WRITE else hosts)]
    return plan


def states(cluster: ClusterState, plan: Plan) -> Iterator[ClusterState]:
    """Yield every state that a run goes through, and in which it can be interrupted."""
    for name, host in plan:
        for cluster in EFFECTS[name](cluster, host):  # noqa: B020  # continue from the last state
            yield cluster


def final_state(cluster: ClusterState, plan: Plan) -> ClusterState:
    return [cluster, *states(cluster, plan)][-1]


RUNS = [("prepare", "settled"), ("prepare", "prepared"), ("replace", "prepared"),
        ("replace", "replaced"), ("replace", "finished")]  # fmt: skip


@pytest.fixture(scope="module")
def plans(folder: Path) -> Mapping[str, Plan]:
    """The plan of each run, by its action and the stage of the secrets file."""
    rotations = {
        f"{action} {stage}": effective(plan_of(folder, action, stage)) for action, stage in RUNS
    }
    data = ("--data", f"secrets_file={file_of(folder)}")
    deploy = effective(planned(pyinfra(FAKE, "deploy.py", "--dry", "--json", *data)))
    return rotations | {f"deploy {stage}": deploy for stage in CAS}


def test_interrupted_runs_never_break_a_connection(plans: Mapping[str, Plan]) -> None:
    """Interrupt rotations and deploys at every point, any number of times and in any order."""
    seen, queue = {ClusterState()}, [ClusterState()]
    while queue:
        cluster = queue.pop()
        assert cluster.is_connected(), cluster
        for action in ("prepare", "replace", "deploy"):
            new = {*states(cluster, plans.get(f"{action} {cluster.stage}", []))} - seen
            seen |= new
            queue += new
    assert len(seen) > 60
    assert {cluster.stage for cluster in seen} == set(CAS)
    for cluster in seen:
        prepared = final_state(cluster, plans.get(f"prepare {cluster.stage}", []))
        replaced = final_state(prepared, plans[f"replace {prepared.stage}"])
        assert replaced.is_rotated(), cluster
        assert final_state(replaced, plans["deploy finished"]).is_rotated()
        if cluster.stage == "finished":
            assert final_state(cluster, plans["deploy finished"]).is_rotated()


def test_the_model_detects_a_wrong_order(plans: Mapping[str, Plan]) -> None:
    """If the new CA signs before all services trust it, connections break."""
    correct = [*plans["prepare settled"], *plans["replace prepared"]]
    without_haproxy = [turn for turn in correct if turn[0] != "Configure HAProxy"]
    assert all(cluster.is_connected() for cluster in states(ClusterState(), correct))
    assert not all(cluster.is_connected() for cluster in states(ClusterState(), without_haproxy))
    two_steps = [(WRITE, "node1")] * 2
    at_once = [*two_steps, *plans["prepare prepared"]]
    assert not all(cluster.is_connected() for cluster in states(ClusterState(), at_once))
