"""The states of the testbed that modules start from.

A state is built once for each version of the product, and kept as a snapshot. So a module depends
on no other one, and cleans up nothing. With --keep, it continues on the containers that run.
"""

import hashlib
import json
import os
import re
import runpy
import shutil
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cache

from tests.e2e.support import deadlines, firewalls, sites
from tests.e2e.support import testbed as bed
from tests.e2e.support.restores import replace_hosts
from tests.e2e.support.upgrading import change_settings
from tests.testbed import containers, control, image, installed, snapshots, system
from tests.testbed.hosts import STATE

# What decides about the hosts of a state, beside their image.
SOURCES = (
    "*.py", "day2/*.py", "group_data/*.py", "inventories/**/*.py", "operations/**/*.py",
    "pgha/**/*.py", "templates/*/*",
)  # fmt: skip
BUILDERS = ("states.py", "sites.py", "folder.py", "firewalls.py")
ONE_NODE = {"PGHA_NODES": "1", "PGHA_SHARED": "1"}
# With their stamps, timers would catch up on a missed backup at each start of the snapshot.
BEFORE_SNAPSHOT = """test ! -e /data/pgdata/standby.signal || systemctl stop patroni
apt-get clean; rm -f /var/lib/systemd/timers/stamp-*"""


def wait_healthy() -> None:
    """Wait until the replicas confirm commits, and clients reach the primary and the replicas."""

    def is_routed() -> bool:
        proxies, replicas = bed.TARGET.names("haproxy"), {*bed.NODES} - {bed.primary()}
        states = (bed.server_state(p, "ro_replicas", node) for p in proxies for node in replicas)
        has_address = bed.VIRTUAL_IP in "".join(bed.on(p, "ip address") for p in proxies)
        return has_address and all(state.startswith("UP") for state in states)

    for ready in (bed.TARGET.is_healthy, is_routed):
        bed.wait_until("a healthy cluster after its start", ready, deadlines.REJOIN)


@dataclass(frozen=True)
class State:
    """How a state is built from another one, or from new hosts.

    + environment: selects the hosts and their groups; see tests/testbed/hosts.py
    + wait: returns when the hosts are ready after their start
    + is_bare: the new hosts have no packages yet
    """

    name: str
    build: Callable[[], object]
    parent: "State | None" = None
    environment: Mapping[str, str] = field(default_factory=dict)
    wait: Callable[[], object] = wait_healthy
    is_bare: bool = False


def _deploy() -> None:
    """Deploy to hosts of which one has a user postgres already, which is no system user."""
    home = bed.platform().postgres_home
    replace_hosts("node3")
    bed.on("node3", f"useradd -m -u 1500 -d {home} postgres")
    bed.deploy()


def _deploy_17() -> None:
    change_settings(packages_source="distribution", postgresql_version=17)
    bed.deploy()


def _deploy_logical() -> None:
    settings = runpy.run_path(str(bed.ROOT / "inventories/group_data/docker.py"))
    parameters = json.dumps(settings["postgresql_parameters"] | {"wal_level": "logical"})
    bed.deploy("--data", f"postgresql_parameters={parameters}")


def _deploy_with_firewalls() -> None:
    firewalls.set_up()
    bed.deploy()


def deploy_with_machine(*options: str) -> bed.Run:
    """Deploy with the timing for an emulated processor, which is about 50 times slower."""
    options += ("--data=cluster_timing=relaxed", "--data=haproxy_check_ms=10000")
    return bed.deploy(*options, timeout=deadlines.EMULATED_DEPLOY)


def _deploy_17_of_pgdg() -> None:
    change_settings(packages_source="pgdg", postgresql_version=17)
    bed.deploy()


DEPLOYED = State("deployed", _deploy)
# For modules whose subject is SQL.
SINGLE = State("single", bed.deploy, None, {"PGHA_NODES": "1"})
# The repository host is also in the group monitoring.
MONITORED = State("monitored", bed.deploy, DEPLOYED, {"PGHA_MONITORING": "1"})
# The inventory lacks this parameter, so the cluster has drifted.
LOGICAL = State("logical", _deploy_logical, DEPLOYED)
# PostgreSQL 17 with nothing but Debian's packages; the same with those of PGDG.
PG17 = State("pg17", _deploy_17, None, {"PGHA_SHARED": "1"}, is_bare=True)
PG17_OF_PGDG = State("pg17-of-pgdg", _deploy_17_of_pgdg, is_bare=True)
# Each host had another firewall before, or none.
FIREWALLS = State("firewalls", _deploy_with_firewalls, None, {"PGHA_SHARED": "1"}, is_bare=True)
# node2 is a virtual machine.
WITH_VM = State("vm", deploy_with_machine, None, {**ONE_NODE, "PGHA_VM": "1"}, is_bare=True)
TWO_SITES = State("two-sites", sites.deploy_both, None, {"PGHA_NODES": "6"}, sites.roles)


def base() -> str:
    """Return what the hosts run."""
    return os.environ.get("PGHA_BASE") or system.DEFAULT_BASE


def is_kept() -> bool:
    return os.environ.get("PGHA_KEEP") == "1"


def enter_bare(is_hardened: bool = True, **environment: str) -> None:
    """Start new hosts without any deploy, and one host outside the cluster."""
    bed.select(environment)
    if not is_kept():
        _remove_hosts()
    bed.up() if is_hardened else bed.testbed("up")


def enter_installed(**environment: str) -> None:
    """Do the same with hosts that have their packages already, which saves a minute."""
    bed.select(environment)
    if is_kept() or base() != system.DEFAULT_BASE or os.environ.get("PGHA_RELEASE"):
        enter_bare(True, **environment)
        return
    chosen, hosts = system.choose(base()), [*bed.HOSTS.values()]
    if not installed.exist(chosen, hosts):
        enter_bare(True, **environment | {"PGHA_NODES": "1", "PGHA_MONITORING": "0"})
        bed.deploy("--data=phases=packages")
        installed.save(chosen, [*bed.HOSTS.values()])
        bed.select(environment)
    _remove_hosts()
    containers.ensure_network(bed.NAME)
    containers.ensure_running(bed.NAME, hosts, installed.name)
    bed.up()


def _remove_hosts() -> None:
    bed.testbed("down")
    shutil.rmtree(STATE / bed.NAME, ignore_errors=True)


def enter(state: State) -> None:
    """Start the hosts of a state; build it first if this version has no snapshot of it."""
    bed.select(state.environment)
    if is_kept():
        bed.up()
        if state is not TWO_SITES:
            bed.deploy()
        return
    parts = (state.name, base(), str(len(bed.NODES)), os.environ.get("PGHA_RELEASE"))
    name, hosts = (
        re.sub(r"\W", "-", "-".join(filter(None, parts))),
        [*bed.HOSTS.values(), bed.OUTSIDER],
    )
    version = _version(base())
    if not snapshots.exists(bed.NAME, name, version):
        if state.parent:
            enter(state.parent)
        elif state.is_bare:
            enter_bare(True, **state.environment)
        else:
            enter_installed(**state.environment)
        bed.select(state.environment)
        state.build()
        _settle()
        snapshots.take(bed.NAME, name, version, hosts)
    snapshots.start(bed.NAME, name, hosts)
    state.wait()


def wait_for_first_checks() -> None:
    """Wait for the checks of the backups that a first deploy starts. They have a low priority."""
    jobs = "systemctl list-jobs --no-legend 'pgha-*'"
    bed.wait_until(
        "the end of the first checks", lambda: not any(bed.on(host, jobs) for host in bed.HOSTS),
        deadlines.DEPLOY,
    )  # fmt: skip


def _settle() -> None:
    wait_for_first_checks()  # a shutdown would record them as failed
    with ThreadPoolExecutor() as pool:  # the primary stops last, so that it stays the primary
        [*pool.map(lambda host: bed.on(host, BEFORE_SNAPSHOT, check=False), bed.HOSTS)]


@cache
def _version(base: str) -> str:
    """Return a hash of everything that the hosts of a state depend on."""
    files = [path for pattern in SOURCES for path in sorted(control.product().glob(pattern))]
    files += [bed.ROOT / "tests/e2e/support" / name for name in BUILDERS]
    files.append(bed.ROOT / "tests/testbed/snapshots.py")
    files += sorted(path for path in image.VM.rglob("*") if path.is_file())
    contents = b"\0".join(path.read_bytes() for path in files)
    return hashlib.sha256(contents + image.version(system.choose(base)).encode()).hexdigest()
