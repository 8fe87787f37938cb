"""The service on each member that guards promotions, and replaces a lost primary early.

If commits do not wait for replicas, Patroni does not call it, and it only reports what hangs.
"""

import json
import re
from pathlib import Path
from typing import Any

from pgha.agents import early_failover
from pgha.agents.early_failover import fence, settings, status
from pgha.agents.early_failover.settings import ARCHIVE_OUTAGE, PRE_PROMOTE, TIMELINES, Settings
from pgha.facts import sites
from pgha.facts.gate import GateState
from pgha.facts.postgresql import SUSPENDED_TIMEOUT
from pgha.model.cluster import ARCHIVE_PUSH, SOCKET_DIR, Node
from pgha.model.secrets import Secrets
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import Commands, operation, run
from pgha.operations.migrations import old_programs
from pgha.operations.util import files, programs, services, textfiles
from pgha.operations.util.files import File
from pgha.operations.util.reading import read_if_up

UNIT = status.UNIT
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
PROGRAM = "/usr/local/bin/pgha-early-failover"
STATE = str(Path(fence.FILE).parent)
RUNTIME = str(Path(status.METRICS).parent)
BLOCKED_HINT = 'Bring that member back, or see "No member is promoted" in docs/failover.md.'
FAILING_HINT = 'Run `pgha deploy`. If that lasts, see "The gate is failing" in docs/failover.md.'


@operation("Install the gate for promotions")
def install(node: Node, secrets: Secrets) -> Commands:
    """Write the service, and run it beside a running Patroni. Otherwise, it starts with Patroni.

    Call this before Patroni's configuration names the gate: a candidate needs the service on the
    other members, too.
    """
    if files.is_active(files.read([], ["patroni.service"]), "patroni.service"):
        yield from _apply(node, secrets)
    else:
        yield from files.update(_desired_files(node, secrets), "already installed")


@operation("Start the gate for promotions")
def start(node: Node, secrets: Secrets) -> Commands:
    yield from _apply(node, secrets)


@operation("Export the state of the gate")
def export_metrics(node: Node) -> Commands:
    yield from textfiles.link(node, "gate", status.METRICS)


def obstacle(node: Node) -> str:
    """Return why no member is promoted, as the first member that can tell reports it, or ""."""
    members = [m.name for m in node.cluster.postgres_members if m.name in run.active_hosts()]
    gates = (read_if_up(GateState, name, **node.server) for name in members)
    return next((gate.obstacle for gate in gates if gate and gate.obstacle), "")


def etcd_access(node: Node, secrets: Secrets) -> dict[str, Any]:
    """Return the part of Patroni's configuration with which an agent connects to etcd."""
    cluster, identity = node.cluster, ServiceIdentity("postgres", node.name)
    etcd = {
        "hosts": cluster.etcd_endpoints.replace("https://", "").split(","),
        "cacert": CA_FILE, "cert": identity.certificate, "key": identity.key,
        "username": secrets.etcd_patroni_user, "password": secrets.etcd_patroni,
    }  # fmt: skip
    return {"namespace": cluster.patroni.namespace, "scope": cluster.general.name, "etcd3": etcd}


def _apply(node: Node, secrets: Secrets) -> Commands:
    """Write the files. The running service reads its settings again by itself."""
    desired = _desired_files(node, secrets)
    restart_for = [file.path for file in desired if file.path != settings.FILE]
    then = programs.remove_others(early_failover, old_programs.EARLY_FAILOVER)
    yield from services.apply(UNIT, desired, restart_for, reload="true", then=then)


def _settings(node: Node, secrets: Secrets) -> Settings:
    cluster, verification = node.cluster, node.cluster.server_verification
    return Settings(
        node.name, node.host.address, cluster.patroni.rest_port, cluster.postgresql.port,
        members=[member.address for member in cluster.postgres_members],
        proxies=[proxy.address for proxy in cluster.haproxy_hosts],
        dedicated=[member.name for member in cluster.postgres_members if member.is_dedicated],
        has_gate=cluster.has_gate, bin_dir=node.platform.postgresql_bin,
        data_dir=cluster.postgresql.data_dir, socket_dir=SOCKET_DIR,
        dynamic={"ttl": cluster.patroni.ttl, "synchronous_mode": cluster.has_gate and "quorum"},
        patroni=etcd_access(node, secrets),
        remote_login={
            "PGUSER": "rewind_user", "PGPASSWORD": secrets.rewind,
            "PGSSLMODE": verification.mode, "PGSSLROOTCERT": verification.ca_file,
        },
    )  # fmt: skip


def _desired_files(node: Node, secrets: Secrets) -> list[File]:
    content = json.dumps(_settings(node, secrets)._asdict(), indent=2)
    unit = files.render(
        "patroni/pgha-early-failover.service.j2",
        program=PROGRAM,
        is_early=node.cluster.general.early_failover,
        replaces_hanging=node.cluster.general.replace_hanging,
    )
    site_guard = sites.PROGRAM if node.cluster.other else ""
    script = files.render(
        "patroni/pgha-pre-promote.j2", program=PROGRAM, site_guard=site_guard, timelines=TIMELINES
    )
    outage = files.render(
        "pgbackrest/pgha-archive-outage.j2", data_dir=node.cluster.postgresql.data_dir,
        push=ARCHIVE_PUSH, socket_dir=SOCKET_DIR, suspended=SUSPENDED_TIMEOUT,
        bin=re.sub(r"\d+", "$(cat PG_VERSION)", node.platform.postgresql_bin),  # for upgrades
        port=node.cluster.postgresql.port,
    )  # fmt: skip
    return [
        File(ARCHIVE_OUTAGE, outage, mode="755"),
        File(settings.FILE, f"{content}\n", "root", "postgres", "640"),
        *programs.of(early_failover, PROGRAM),
        File(PRE_PROMOTE, script, mode="755"),
        File(UNIT_FILE, unit),
    ]
