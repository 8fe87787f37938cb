"""HAProxy: route writes to the primary and reads to the replicas, as Patroni reports them."""

from io import StringIO

from pyinfra import host

from pgha.agents.early_failover.ports import READER_PORTS
from pgha.facts.haproxy import HaproxyChecks, HaproxySessions, HaproxySwitches
from pgha.facts.network import RoutedSessions, Session
from pgha.facts.patroni import PatroniStatus
from pgha.model.cluster import Node
from pgha.model.hosts import Host, unique
from pgha.model.metrics import PORTS
from pgha.model.secrets import Secrets
from pgha.model.systems.versions import Feature
from pgha.model.tasks import command
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import Commands, operation, packages, run
from pgha.operations.util import files, selinux, services
from pgha.operations.util.files import File
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.wait import Seen, wait_until

UNIT = "haproxy.service"
CONFIG = "/etc/haproxy/haproxy.cfg"
LOST_PRIMARY = "/etc/haproxy/pgha-lost-primary.lua"
FIRST_CHECKS = "/etc/haproxy/pgha-first-checks.lua"
SCRIPTS = (LOST_PRIMARY, FIRST_CHECKS)
DROP_IN = f"/etc/systemd/system/{UNIT}.d/pgha.conf"
LOG = "/var/lib/haproxy/dev/log"
# Older versions reject the keywords of these features.
FEATURES = (Feature.ERROR_STATUS, Feature.METRICS, Feature.INIT_STATE)
# HAProxy can close sessions after three failed health checks (`fall` in haproxy.cfg). Three good
# ones in a row show that it accepts a member's certificate.
GOOD_CHECKS, MAX_CHECKS = 3, 60
# Much longer than a failover takes.
WRITES_SECONDS = 300.0


def deploy(node: Node) -> None:
    if selinux.is_on(node.platform):
        selinux.set_booleans(booleans=selinux.HAPROXY_BOOLEANS)
    configure(node=node)


@operation("Configure HAProxy")
def configure(node: Node) -> Commands:
    """Configure and start HAProxy.

    A reload keeps established connections. A changed drop-in needs a restart, which closes them.
    """
    supports = {each.name.lower(): packages.supports(node, each) for each in FEATURES}
    timing = _health_checks(node.cluster.haproxy.check_ms, supports["error_status"])
    content = files.render(
        "haproxy/haproxy.cfg.j2",
        cluster=node.cluster,
        ca_file=CA_FILE,
        supports=supports,
        metrics_port=PORTS["haproxy"],
        exporter=ServiceIdentity("prometheus", node.name),
        scripts=SCRIPTS,
        reader_source=f"{node.host.address}:{READER_PORTS}",
        twins=node.cluster.vrrp_peers(node.host),
        **timing,
    )
    # The drop-in comes last, in one command with the restart: an interrupted run cannot leave
    # HAProxy running without it.
    has_selinux = not node.platform.is_debian
    drop_in = files.render("haproxy/service.conf.j2", has_selinux=has_selinux)
    desired = [
        File(LOST_PRIMARY, files.render("haproxy/lost-primary.lua.j2", **timing)),
        File(FIRST_CHECKS, files.render("haproxy/first-checks.lua.j2", **timing)),
        File(CONFIG, content, check="haproxy -c -f {}"),
        File(DROP_IN, drop_in),
    ]
    # SELinux does not let systemd create the mount point.
    if has_selinux:
        desired.insert(0, File(LOG, "The system's log is mounted here.\n", "haproxy", "haproxy"))
    # A reload starts new workers, which also read the CA file again.
    trusted = unique((CA_FILE, node.cluster.server_ca_file))
    yield from services.apply(UNIT, desired, [DROP_IN], reload_for=[*SCRIPTS, CONFIG, *trusted])


@operation("Wait for HAProxy's health checks")
def wait_checks(node: Node, member: Host) -> None:
    """Wait until this HAProxy's health checks reach a database host over TLS again.

    HAProxy takes a member down if it rejects the member's certificate.
    """
    good_seconds = 0
    interval = max(1.0, node.cluster.haproxy.check_ms / 1000)  # the status is read once a second

    def is_reached() -> bool:
        nonlocal good_seconds
        checks = read(HaproxyChecks, port=node.cluster.haproxy.stats_port) or {}
        results = checks.get(member.name, [])
        # L7: the TLS handshake succeeded and Patroni answered, whatever its role.
        is_good = bool(results) and all(result.startswith("L7") for result in results)
        good_seconds = good_seconds + 1 if is_good else 0
        return good_seconds >= GOOD_CHECKS * interval

    wait_until(
        f"HAProxy's health checks of {member.name}",
        is_reached,
        MAX_CHECKS * interval,
        f"Check HAProxy's statistics and {CA_FILE} there.",
    )
    host.noop(f"HAProxy reaches {member.name}")


@operation("Check writes through HAProxy")
def check_writes(node: Node, secrets: Secrets) -> None:
    """Wait until the application can write through this HAProxy."""

    def look() -> Seen:
        switches = read(HaproxySwitches, config=CONFIG)
        error = write_error(node, secrets)
        servers = {each.server for each in switches if each.proxy == "rw"}  # "" is its frontend
        is_final = bool(error and servers and servers & {"", *_primaries(node)})
        return Seen("; ".join([error, *map(str, switches)]), is_final=is_final)

    wait_until(
        "a write through HAProxy",
        lambda: not write_error(node, secrets),
        WRITES_SECONDS,
        f"Look at {command('check')}.",
        look=look,
    )
    host.noop("writes reach the primary")


def _primaries(node: Node) -> list[str]:
    """Return the primaries that the first reachable member finds. Only members can query them."""
    names = (each.name for each in node.cluster.postgres_members if each.name in run.active_hosts())
    views = (read_if_up(PatroniStatus, name, urls=node.cluster.rest_urls) for name in names)
    return [member.name for member in next(filter(None, views), []) if member.is_leader]


def connect(node: Node, secrets: Secrets, address: str, port: int, times: int = 1) -> list[Session]:
    """Connect to HAProxy or PgBouncer as the application; return the server of each session."""
    password = secrets.role(node.cluster.app.role)
    sessions = read(
        RoutedSessions,
        fresh=True,
        psql=node.platform.psql,
        address=address,
        port=port,
        role=node.cluster.app.role,
        database=node.cluster.app.database,
        times=times,
        ca_file=node.cluster.server_verification.ca_file,
        sslmode=node.cluster.server_verification.mode,
        _stdin=StringIO(f"{password}\n"),  # a StringIO hides its content from logs
    )
    failed = [session for session in sessions or [] if not session["address"]]
    if failed and _is_full(node, port):
        limit = node.cluster.haproxy.max_connections
        failed[0]["error"] = f"all {limit} sessions are in use (haproxy_max_connections)"
    return sessions or []


def _is_full(node: Node, port: int) -> bool:
    """Return whether new clients have to wait, since this port of HAProxy has reached its limit."""
    settings = node.cluster.haproxy
    proxy = {settings.rw_port: "rw", settings.ro_port: "ro"}.get(port, "")
    sessions = read(HaproxySessions, fresh=True, port=settings.stats_port) or {}
    return sessions.get(proxy, 0) >= settings.max_connections


def write_error(node: Node, secrets: Secrets) -> str:
    """Write as the application through both ports; return the error, or "" without one.

    After a rotation, the pooled sessions need this login. PgBouncer connects to PostgreSQL with the
    SCRAM keys of the last client that logged in, and those of the old password no longer work.
    """
    cluster = node.cluster
    for port in (cluster.haproxy.rw_port, cluster.pgbouncer.port):
        sessions = connect(node, secrets, node.host.address, port)
        if not sessions:
            return f"could not connect to port {port}"
        if not sessions[0]["written"]:
            return f"{sessions[0]['error'] or 'unknown error'} (port {port})"
    return ""


def _health_checks(check_ms: int, has_error_status: bool) -> dict[str, int]:
    fast_check_ms = check_ms // 2
    # Patroni has eight times check_ms to restart before HAProxy closes the primary's sessions: a
    # frozen one is killed after 4 s, and a start takes 2 to 5 s. More checks at the usual interval
    # would outlast the leader lock if each waits for its timeout.
    # Without error-status, a demoted primary fails its checks too, and must be down sooner.
    rw_fall, rw_retry_ms = (5, 2 * check_ms) if has_error_status else (3, check_ms)
    return {
        "check_ms": check_ms,
        "fast_check_ms": fast_check_ms,
        # After its start, HAProxy needs this long to check every member once: it spreads the first
        # checks over check_ms, and `primary_now` gives up on a dead host after fast_check_ms.
        "first_checks_ms": check_ms + fast_check_ms + 500,
        "rw_fall": rw_fall,
        "rw_retry_ms": rw_retry_ms,
        # The kernel repeats a lost packet in this time. It ends before sessions are closed.
        "connect_ms": 2 * check_ms + 200,
    }
