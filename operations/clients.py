"""What a user's own steps need to connect an application: a URL, and the CA's certificate."""

from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import quote, urlencode

from pyinfra import inventory
from pyinfra.context import ctx_host

from operations import packaged, run
from operations.secrets import require_secrets, secrets_to_deploy
from operations.tls import company
from operations.util import masking
from operations.util.errors import report_errors
from pgha import tasks
from pgha.cluster import Cluster
from pgha.errors import ClusterError
from pgha.secrets import Secrets
from pgha.text import some


@report_errors()
def connection_url(role: str, database: str, ca_file: str, pooled: bool) -> str:
    cluster = run.cluster()
    if role not in cluster.password_roles:
        raise ClusterError(
            f"postgresql_roles has no role {role} with a password",
            f"Add it there, or use {some(cluster.password_roles)}.",
        )
    with _as_member():
        password = _secrets().role(role)
    if _deploys():
        packaged.hand_out_password()
    masking.hide(password)
    port = cluster.pgbouncer.port if pooled else cluster.haproxy.rw_port
    servers = [f"{address}:{port}" for address in cluster.advertised_addresses]
    options = {"sslmode": "verify-full"}
    if ca_file:
        options["sslrootcert"] = ca_file
    if len(servers) > 1:
        options["connect_timeout"] = "3"  # then libpq tries the next HAProxy host
    query = urlencode(options, safe="/", quote_via=quote)
    login = f"{quote(role, safe='')}:{quote(password, safe='')}"
    name = quote(database or _database_of(cluster, role), safe="")
    return f"postgresql://{login}@{','.join(servers)}/{name}?{query}"


def _database_of(cluster: Cluster, role: str) -> str:
    owned = (name for name, database in cluster.databases.items() if database.owner == role)
    return next(owned, cluster.app.database)


@report_errors()
def ca_certificate() -> str:
    with _as_member():
        return company.trusted_by_clients(run.cluster(), _secrets())


def _secrets() -> Secrets:
    """Return the secrets after this run. New ones count only if it deploys, and so saves, them."""
    if _deploys():
        return secrets_to_deploy()[-1]
    return require_secrets("this run deploys no host of the cluster, so it cannot create them")


def _deploys() -> bool:
    return bool(tasks.own_script and run.active_hosts())


@contextmanager
def _as_member() -> Iterator[None]:
    """Read the settings and options of the cluster, which another host may not have."""
    with ctx_host.use(inventory.get_host(run.cluster().hosts[0].name)):
        yield
