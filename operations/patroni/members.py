"""A Patroni member: its configuration file and unit, and the wait until it is healthy."""

from collections import defaultdict
from collections.abc import Callable
from pathlib import PurePosixPath

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.common import wal
from pgha.agents.common.origin import REWINDING
from pgha.agents.early_failover import fence
from pgha.agents.early_failover.settings import PRE_PROMOTE
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.files import ComponentState
from pgha.facts.patroni import PatroniCluster, PatroniStatus
from pgha.facts.postgresql import ProcessedBytes, StoredVerifiers
from pgha.facts.readiness import AccessRules
from pgha.model.cluster import CREATE_REPLICA, ETCDCTL, SOCKET_DIR, Cluster, Node
from pgha.model.postgres import member_config
from pgha.model.postgres.access import pg_hba, pg_ident
from pgha.model.postgres.patroni_config import WATCHDOG_MARGIN, bootstrap_configuration
from pgha.model.safety import PatroniMember
from pgha.model.secrets import Secrets
from pgha.model.systems.versions import Feature
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import Commands, operation, packages
from pgha.operations.migrations.old_programs import REWIND_RELAY
from pgha.operations.patroni import early_failover, site, wal_directory
from pgha.operations.postgresql import SYSTEM_ROLES, deleted_roles
from pgha.operations.util import files
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read
from pgha.operations.util.wait import look_at, wait_until

UNIT, WAIT_NEW_LEADER = "patroni.service", "/usr/local/sbin/pgha-wait-new-leader"
PG_REWIND = "/usr/local/bin/pgha-pg-rewind"
# In all other states, a member copies the database, recovers from a crash, rewinds, starts or
# stops. This may take hours, and there are no sessions that read or write.
IDLE = frozenset({"running", "streaming"})
# Less progress than this does not count.
STEP_BYTES = 1 << 20
# Patroni reports this state for a replica that replays WAL from the archive, but also for one that
# cannot reach a primary. Only the first makes progress.
REPLAYING = "in archive recovery"
# A replica with less lag has replayed the archive and should be streaming. If it cannot stream, it
# still replays a segment every minute (archive_timeout), which must not count as progress.
NEAR_BYTES = 4 * wal.SEGMENT_BYTES
# A run fails if a member is neither busy nor healthy for this long.
HEALTHY_SECONDS = 600.0
# The shutdown checkpoint of a busy PostgreSQL takes long. The packaged unit stops waiting for it
# after 30 seconds.
CHECKPOINT_SECONDS = 3600
LOOK_HINT = "Look at `patronictl list` and `journalctl -u patroni` there."
# Patroni connects to each address below `hosts`, and would reject the file while one etcd member is
# down. So it gets a copy without them.
VALIDATE = (
    "sed '/^etcd3:/,/^$/{s/^  hosts:$/  srv: unchecked/;/^    - /d}' {} | runuser -u postgres --"
    """ sh -c 'file=$(mktemp) && cat >"$file" && patroni --ignore-listen-port"""
    """ --validate-config "$file"; status=$?; rm -f "$file"; exit $status'"""
)
# Patroni reports all errors at once, one per line. This fails if there are others, and prints them.
VALIDATE_EXCEPT_QUORUM = (
    f'{{ errors=$({VALIDATE} 2>&1) || ! echo "$errors"'
    " | grep -vxF 'bootstrap.dcs.synchronous_mode quorum is not a boolean' >&2; }"
)
FEATURES = (Feature.QUORUM_VALIDATION, Feature.PASSWORD_UPDATE, Feature.QUIET_HEALTH_CHECKS)


@operation("Configure Patroni")
def configure(node: Node, secrets: Secrets) -> Commands:
    """Write Patroni's configuration, validated by Patroni itself, then start or reload Patroni."""
    desired = desired_files(node, secrets, has_service=True)
    current = files.read(desired, [UNIT], also=[_hba_file(node.cluster), *links(node)])
    changed = files.differing(desired, current)
    for link in links(node):
        if link not in current["paths"]:
            yield StringCommand(
                f"{AS_OWNER}as_owner mkdir -p", QuoteString(str(PurePosixPath(link).parent)),
                "&& as_owner ln -sf", QuoteString(node.platform.patroni_config), QuoteString(link),
            )  # fmt: skip
    if files.is_active(current, UNIT):
        if not files.is_running(current, UNIT):
            yield StringCommand(f"systemctl unmask {UNIT} && systemctl enable {UNIT}")
        if changed or _needs_reload(current, node):
            reload = f"rm -f {REWIND_RELAY} && systemctl daemon-reload && systemctl reload {UNIT}"
            yield from files.write_and_run(changed, reload)
        else:
            host.noop("already running with this configuration")
        return
    yield from files.write(changed)
    yield StringCommand(
        # packages.py masks the unit. reset-failed clears an earlier crash loop. It fails if there
        # was none.
        f"systemctl unmask {UNIT} && systemctl daemon-reload"
        f" && {{ systemctl reset-failed {UNIT} 2>/dev/null || true; }}"
        f" && systemctl enable --now {UNIT}"
    )


@operation("Restore pg_hba.conf")
def restore_access_rules(node: Node) -> Commands:
    """Let Patroni write the file again after a manual change."""
    rules = read(AccessRules, data_dir=node.cluster.postgresql.data_dir)
    if rules is None or rules == _access_rules(node):
        host.noop("it has the rules of the settings")
    else:
        yield StringCommand(f"systemctl reload {UNIT}")


@operation("Wait until this member is healthy")
def wait_healthy(node: Node) -> None:
    """Wait until this member is the primary or streams from it."""

    def is_healthy() -> bool:
        member = _read_member(node)
        if member is None or not member.is_healthy:
            return False
        # Patroni reports a leader before its promotion. Later steps would take it for a replica.
        return member.role != "leader" or _is_promoted(node)

    wait_for_member(node, "this member to be primary or streaming", is_healthy)
    host.noop(f"{node.name} is healthy")


def wait_for_member(node: Node, what: str, ready: Callable[[], bool]) -> None:
    """Wait as long as this member makes progress, and report its state and PostgreSQL's errors."""
    done: defaultdict[str, int] = defaultdict(int)

    def is_busy() -> bool:
        """Return whether the member has copied, recovered or replayed more than ever before.

        A server that crashes in each start reads the same data again and again.
        """
        state, now = _work_done(node)
        if now < done[state] + STEP_BYTES:
            return False
        done[state] = now
        return True

    def state() -> str:
        member = _read_member(node)
        return f"it is {member.state}" if member else "Patroni does not answer"

    wait_until(what, ready, HEALTHY_SECONDS, LOOK_HINT, is_busy, look_at(UNIT, state))


def stop_command(node: Node) -> StringCommand:
    """Return a command that disables Patroni, and stops PostgreSQL even if Patroni does not."""
    data = QuoteString(node.cluster.postgresql.data_dir)
    pg_ctl = f"runuser -u postgres -- {node.platform.postgresql_bin}/pg_ctl"
    return StringCommand(
        f"systemctl disable --now {UNIT} && cd / && if {pg_ctl} status -D", data,
        f">/dev/null; then {pg_ctl} stop -m fast -w -t {CHECKPOINT_SECONDS} -D", data, "; fi",
    )  # fmt: skip


def _work_done(node: Node) -> tuple[str, int]:
    """Return this member's state, and how many bytes it has processed in it; 0 if it only waits."""
    member = _read_member(node)
    if member is None or member.state in IDLE:
        return "", 0
    if member.state != REPLAYING:
        return member.state, read(ProcessedBytes)
    is_near = member.lag is not None and member.lag < NEAR_BYTES
    return member.state, 0 if is_near else _replayed_bytes(node)


def links(node: Node) -> list[str]:
    """Return where patronictl finds its configuration without -c."""
    homes = (node.platform.postgres_home, "/root")
    return [f"{home}/.config/patroni/patronictl.yaml" for home in homes]


def desired_files(node: Node, secrets: Secrets, has_service: bool) -> list[File | Directory]:
    """Return Patroni's files.

    + has_service: whether pgha-early-failover is installed; false only during an adoption
    """
    cluster = node.cluster
    key = f"{cluster.key_prefix}leader"
    wait_new_leader = files.render("patroni/pgha-wait-new-leader.j2", etcdctl=ETCDCTL, key=key)
    programs = node.platform.postgresql_bin
    pg_rewind = files.render("patroni/pgha-pg-rewind.j2", bin=programs, mark=REWINDING)
    return [
        Directory(cluster.postgresql.data_dir, "postgres", "postgres", "700"),
        *wal_directory.desired_files(node),
        File(PG_REWIND, pg_rewind, mode="755"),
        *([File(WAIT_NEW_LEADER, wait_new_leader, mode="755")] if node.is_etcd else []),
        File(
            f"/etc/systemd/system/{UNIT}.d/pgha.conf",
            files.render(
                "patroni/service.conf.j2",
                host=node.host,
                psql=node.platform.psql,
                port=cluster.postgresql.port,
                wait_new_leader=WAIT_NEW_LEADER,
                data_dir=cluster.postgresql.data_dir,
                wal_dir=cluster.postgresql.wal_dir,
                wal_script=cluster.wal_script,
                fence=fence.FILE,
                early_failover=early_failover.UNIT,
                has_service=has_service,
            ),
        ),
        _patroni_config(node, secrets, has_service),
    ]


def _patroni_config(node: Node, secrets: Secrets, has_service: bool) -> File:
    cluster, has_gate = node.cluster, has_service and node.cluster.has_gate
    supports = {each.name.lower(): packages.supports(node, each) for each in FEATURES}
    content = files.render(
        "patroni/patroni.yml.j2",
        cluster=cluster,
        host=node.host,
        platform=node.platform,
        secrets=secrets,
        identity=ServiceIdentity("postgres", node.name),
        ca_file=CA_FILE,
        dynamic_configuration=bootstrap_configuration(
            cluster, node.platform.is_debian, is_adopted=not has_service
        ),
        pre_promote=PRE_PROMOTE if has_gate else site.pre_promote(cluster),
        tags=member_config.tags(node),
        own_parameters=member_config.parameters(node),
        socket_dir=SOCKET_DIR,
        create_replica=CREATE_REPLICA,
        programs={"pg_rewind": PG_REWIND, **wal_directory.wrappers(cluster)},
        pg_hba=_access_rules(node),
        pg_ident=pg_ident(cluster),
        has_watchdog=node.needs_watchdog,
        watchdog_margin=WATCHDOG_MARGIN,
        supports=supports,
    )
    check = VALIDATE if supports["quorum_validation"] else VALIDATE_EXCEPT_QUORUM
    return File(node.platform.patroni_config, content, "postgres", "postgres", "600", check)


def _access_rules(node: Node) -> list[str]:
    return [*deleted_roles.rejections(node), *pg_hba(node.cluster)]


def _hba_file(cluster: Cluster) -> str:
    return f"{cluster.postgresql.data_dir}/pg_hba.conf"


def _needs_reload(current: ComponentState, node: Node) -> bool:
    """Return whether Patroni has not loaded its changed file: each reload writes pg_hba.conf."""
    config = current["paths"][node.platform.patroni_config]
    hba = current["paths"].get(_hba_file(node.cluster))
    return hba is not None and hba["mtime"] < config["mtime"]


def _read_member(node: Node) -> PatroniMember | None:
    members = read(PatroniCluster, url=node.cluster.rest_url(node.host)) or []
    return next((m for m in members if m.name == node.name), None)


def _is_promoted(node: Node) -> bool:
    # A deploy reads the same fact in its preflight, which saves a round trip here.
    server = read(StoredVerifiers, **node.server, roles=SYSTEM_ROLES)
    if server is not None:
        return not server["in_recovery"]
    # PostgreSQL may have no free connection. Patroni keeps its connection open.
    status = _read_status(node)
    return status is not None and status.is_leader and status.is_healthy


def _read_status(node: Node) -> PatroniMember | None:
    answers = read(PatroniStatus, urls={node.name: node.cluster.rest_url(node.host)})
    return answers[0] if answers else None


def _replayed_bytes(node: Node) -> int:
    status = _read_status(node)
    return (status.replayed if status else None) or 0
