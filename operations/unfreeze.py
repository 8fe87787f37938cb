"""The service that restarts frozen services, and routes clients around a PgBouncer that is down."""

from math import ceil

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.model.cluster import Node
from pgha.operations import Commands, operation, pgbouncer
from pgha.operations.util import files, services
from pgha.operations.util.files import File

UNIT = "pgha-unfreeze.service"
UNIT_FILE, SCRIPT = f"/etc/systemd/system/{UNIT}", "/usr/local/sbin/pgha-unfreeze"
TABLE = "ip pgha_pooler"
# With the default TTL, a tick is 0.5 s. Patroni is back before HAProxy ends the primary's sessions.
TICKS_PER_TTL, FROZEN_TICKS = 40, 7


@operation("Watch for frozen services")
def configure(node: Node) -> Commands:
    cluster, units = node.cluster, _units(node)
    if not (units and cluster.general.replace_hanging):
        if UNIT_FILE in files.read([], also=[UNIT_FILE])["paths"]:
            yield StringCommand(f"systemctl disable --now {UNIT} && rm -f {SCRIPT} {UNIT_FILE}")
        else:
            host.noop("no service of this host is watched")
        return
    tick_seconds = cluster.patroni.ttl / TICKS_PER_TTL
    values = {"has_twin": bool(cluster.vrrp_peers(node.host)), "table": TABLE}
    script = files.render(
        "unfreeze/pgha-unfreeze.j2",
        cluster=cluster,
        units=units,
        socket=f"{pgbouncer.SOCKET_DIR}/.s.PGSQL.{cluster.pgbouncer.port}",
        tick_seconds=tick_seconds,
        frozen_ticks=FROZEN_TICKS,
        redirect_seconds=ceil(4 * tick_seconds),
        **values,
    )
    unit = files.render("unfreeze/pgha-unfreeze.service.j2", script=SCRIPT, **values)
    desired = [File(SCRIPT, script, mode="755"), File(UNIT_FILE, unit)]
    yield from services.apply(UNIT, desired, [file.path for file in desired])


def _units(node: Node) -> list[str]:
    runs = {
        "etcd": node.is_etcd,
        "patroni": node.is_postgres,
        "haproxy": node.is_haproxy,
        "pgbouncer": node.is_haproxy,
        "keepalived": node.is_haproxy and bool(node.cluster.haproxy.virtual_ip),
    }
    return [unit for unit, does_run in runs.items() if does_run]
