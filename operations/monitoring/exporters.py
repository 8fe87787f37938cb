"""Exporters: programs of the Prometheus project that translate the statistics of a service.

They answer over TLS, and only to clients with a certificate of the cluster's CA.
"""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.seals.status import FOLDER as SEALS
from pgha.facts.postgresql import SERVICE, MonitoringRole
from pgha.model import metrics
from pgha.model.cluster import SOCKET_DIR, Node
from pgha.model.systems.versions import Feature
from pgha.model.tls import CA_FILE, DIRECTORY, ServiceIdentity
from pgha.operations import Commands, operation, packages, pgbouncer, postgresql
from pgha.operations.util import files, services
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

ROLE = "monitoring"
QUERIES = f"{DIRECTORY}/postgres-queries.yml"
HEADER = "# Managed by pgha: the next deploy overwrites manual changes."
CREATE_ROLE = (
    f"DO 'BEGIN CREATE ROLE {ROLE}; EXCEPTION WHEN duplicate_object THEN END';",
    f"ALTER ROLE {ROLE} {SERVICE};",
    # A membership that exists would keep its options.
    f"REVOKE pg_monitor FROM {ROLE}; GRANT pg_monitor TO {ROLE};",
    f"GRANT CONNECT ON DATABASE postgres TO {ROLE};",
)


@operation("Let the exporter read PostgreSQL's statistics")
def create_role(node: Node) -> Commands:
    """Create the role of PostgreSQL's exporter, which logs in over the local socket only.

    Call this on every database host. Only the primary changes anything.
    """
    role = read(MonitoringRole, **node.server)
    if role is None:
        postgresql.report_no_answer(node)
    elif role["in_recovery"]:
        host.noop("replicated from the primary")
    elif role["exists"]:
        host.noop("the role exists")
    else:
        yield postgresql.sql(node, CREATE_ROLE)


@operation("Export metrics: {exporter}")
def configure(node: Node, exporter: str) -> Commands:
    """Configure and start an exporter; `exporter` is a name in metrics.EXPORTERS."""
    name = node.platform.exporter(exporter)
    # PgBouncer's console only accepts the user that PgBouncer runs as.
    user = "pgbouncer" if exporter == "pgbouncer" else "prometheus"
    web_config = f"{DIRECTORY}/{name}.yml"
    desired = [
        File(
            web_config,
            files.render(
                "monitoring/web.yml.j2", ca_file=CA_FILE, identity=ServiceIdentity(user, node.name)
            ),
        ),
        File(
            drop_in(name),
            files.render(
                "monitoring/exporter.conf.j2",
                cluster=node.cluster,
                exporter=exporter,
                program=f"/usr/bin/{name}",
                user=user,
                address=f"{node.host.address}:{metrics.PORTS[exporter]}",
                web_config=web_config,
                queries=QUERIES,
                seals=SEALS if node.host.is_repository else "",
                postgresql_socket=SOCKET_DIR,
                pgbouncer_socket=pgbouncer.SOCKET_DIR,
                has_transaction_ids=packages.supports(node, Feature.TRANSACTION_IDS),
            ),
        ),
    ]
    unit = f"{name}.service"
    if exporter == "postgres":
        version = node.cluster.postgresql.version
        desired.append(File(QUERIES, files.render("monitoring/queries.yml.j2", version=version)))
    if exporter == "pgbouncer":
        # The packaged unit stops with PgBouncer, but does not start with it again.
        desired.append(File(started_with_pgbouncer(name), f"{HEADER}\n[Unit]\nWants={unit}\n"))
    # Debian's package starts the exporter during the installation, without TLS.
    yield from services.apply(unit, desired, [file.path for file in desired], is_simple=True)


@operation("Stop unused monitoring services")
def remove_unused(node: Node) -> Commands:
    """Stop the services that an earlier deploy has configured, but that are no longer needed."""
    exported = node.cluster.exporters(node.host)
    is_used = {
        **{node.platform.exporter(name): name in exported for name in metrics.EXPORTERS},
        **dict.fromkeys(["prometheus", node.platform.alertmanager], node.host.is_monitoring),
    }
    unused = [name for name, used in is_used.items() if not used]
    paths = files.read([], also=[drop_in(name) for name in unused])["paths"]
    running = [name for name in unused if drop_in(name) in paths]
    if not running:
        host.noop("there are none")
    for name in running:
        yield StringCommand(
            "systemctl disable --now", QuoteString(name), "&& rm -f", QuoteString(drop_in(name)),
            QuoteString(started_with_pgbouncer(name)),
        )  # fmt: skip


def drop_in(name: str) -> str:
    """Return the path of the drop-in for a packaged unit."""
    return f"/etc/systemd/system/{name}.service.d/pgha.conf"


def started_with_pgbouncer(name: str) -> str:
    """Return the path of the drop-in that starts an exporter with PgBouncer."""
    return f"/etc/systemd/system/pgbouncer.service.d/{name}.conf"
