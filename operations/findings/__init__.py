"""The program on each member that finds what stops applications, and verifies its pages."""

import json
from collections import Counter
from typing import Any

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.agents import findings as agent
from pgha.agents.early_failover.settings import PRE_PROMOTE
from pgha.agents.findings.model import (
    PROGRAM,
    SETTINGS,
    STATE,
    VERIFICATION,
    Finding,
    Report,
    Settings,
)
from pgha.facts.findings import ClientAddresses, MemberFindings, Scope
from pgha.model.cluster import ARCHIVE_PUSH, SOCKET_DIR, Cluster, Node
from pgha.model.settings.databases import present
from pgha.model.text import some
from pgha.operations import Commands, operation, run
from pgha.operations.migrations import old_programs
from pgha.operations.pgbackrest.hosts import SPOOL, push_configs
from pgha.operations.util import files, programs, services
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read, read_if_up

OF_SERVER = ("connections", "locks", "transactions", "logins", "configuration", "replication")
OF_DATABASE = ("sequences", "tables")
UNIT = "pgha-findings.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
TIMER = f"{VERIFICATION}.timer"
TIMER_FILE = f"/etc/systemd/system/{TIMER}"
SERVICE_FILE = f"/etc/systemd/system/{VERIFICATION}.service"


@operation("Install the checks of sessions, tables and pages")
def install(node: Node) -> Commands:
    """Write the program, and schedule the verification of pages."""
    schedule = node.cluster.postgresql.verify_schedule
    service = files.render("findings/pgha-verify-pages.service.j2", program=PROGRAM)
    state = Directory(STATE, "postgres", "postgres")
    desired: list[File | Directory] = [state, *program_files(node), File(SERVICE_FILE, service)]
    then = f"{programs.remove_others(agent, old_programs.FINDINGS)} && systemctl daemon-reload"
    if schedule:
        timer = files.render("findings/pgha-verify-pages.timer.j2", schedule=schedule)
        desired.append(File(TIMER_FILE, timer, check=files.CALENDAR_CHECK))
        then += f" && systemctl enable {TIMER} && systemctl restart {TIMER}"
    current = files.read(desired, [TIMER], also=[TIMER_FILE])
    changed = files.differing(desired, current)
    is_dropped = not schedule and TIMER_FILE in current["paths"]
    if is_dropped:
        yield StringCommand(f"systemctl disable --now {TIMER} && rm -f {TIMER_FILE}")
    if changed or (schedule and not files.is_running(current, TIMER)):
        yield from files.write_and_run(changed, then)
    elif not is_dropped:
        host.noop("already installed")


@operation("Start the checks of this member")
def start(node: Node) -> Commands:
    unit = File(UNIT_FILE, files.render("findings/pgha-findings.service.j2", program=PROGRAM))
    desired = [*program_files(node), unit]
    yield from services.apply(UNIT, desired, [file.path for file in desired])


def program_files(node: Node) -> list[File]:
    postgresql, purpose = node.cluster.postgresql, node.host.purpose
    settings = Settings(
        postgresql.data_dir,
        SOCKET_DIR,
        postgresql.port,
        postgresql.verify_schedule,
        postgresql.verify_mib_per_second,
        _declared(node.cluster) | ({"purpose": purpose} if purpose else {}),
        server={name: files.render(f"findings/{name}.sql.j2") for name in OF_SERVER},
        database={name: files.render(f"findings/{name}.sql.j2") for name in OF_DATABASE},
        has_metrics=bool(node.cluster.monitors),
        failover=_failover(node),
    )
    return [
        File(SETTINGS, json.dumps(settings._asdict(), indent=2) + "\n"),
        *programs.of(agent, PROGRAM),
    ]


def _failover(node: Node) -> dict[str, Any]:
    cluster, members = node.cluster, node.cluster.promotable_members
    return {
        "is_tested": node.host in members and len(members) > 1,
        "patroni_config": node.platform.patroni_config,
        "pre_promote": PRE_PROMOTE if cluster.has_gate else None,
        "query": files.render("findings/readiness.sql.j2", push=ARCHIVE_PUSH),
        "stanza": cluster.stanza,
        "push": ARCHIVE_PUSH,
        "push_configs": push_configs(cluster),
        "directories": [SPOOL, "/tmp/pgbackrest"],  # noqa: S108  # it has the locks
    }


def _declared(cluster: Cluster) -> dict[str, Any]:
    """Return the logins that have to work, and the parameters that are intended."""
    roles, databases = present(cluster.postgresql.roles), cluster.databases
    logins = {name for name, role in roles.items() if role.login and role.connection_limit != 0}
    parameters = {
        "the server": cluster.postgresql.parameters,
        **{f"role {name}": role.parameters for name, role in roles.items()},
        **{f"database {name}": database.parameters for name, database in databases.items()},
    }
    return {
        "roles": sorted({*logins, "replicator", "rewind_user", "pgbouncer"}),
        "expiring": {
            name: f"{role.valid_until}+00" for name, role in roles.items() if role.expires
        },
        "databases": {
            name: sorted(database.roles & logins)
            for name, database in databases.items()
            if database.connection_limit != 0
        },
        "parameters": sorted(
            f"{name} of {scope}" for scope, names in parameters.items() for name in names
        ),
    }


def read_report(node: Node, scope: Scope) -> Report | None:
    """Return what this member finds, or None if it lacks the program."""
    report = read(MemberFindings, scope=scope)
    if report is None:
        return None
    found = [_with_clients(node.cluster, each, report.is_primary) for each in report.findings]
    return report._replace(findings=found)


def _with_clients(cluster: Cluster, finding: Finding, is_primary: bool) -> Finding:
    """Add the addresses of the applications, since PostgreSQL only sees those of HAProxy."""
    port = cluster.haproxy.rw_port if is_primary else cluster.haproxy.ro_port
    clients = Counter[str]()
    for proxy in cluster.haproxy_hosts:
        if proxy.name in run.active_hosts() and proxy.address in finding.addresses.split():
            clients.update(read_if_up(ClientAddresses, proxy.name, ports=[port]))
    if not clients:
        return finding
    names = [
        f"{'PgBouncer' if address == '127.0.0.1' else address} ({number})"
        for address, number in clients.most_common()
    ]
    return finding._replace(problem=f"{finding.problem}. HAProxy's clients: {some(names, 3)}")
