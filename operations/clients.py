"""What a user's own steps need to connect an application: a URL, and the CA's certificate."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import quote, urlencode

from pyinfra import host, inventory, state
from pyinfra.api.state import BaseStateCallback
from pyinfra.context import ctx_host
from typing_extensions import override

from pgha.model import tasks
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.text import some
from pgha.operations import packaged, run
from pgha.operations.secrets import require_secrets, save_passwords, secrets_to_deploy
from pgha.operations.tls import company
from pgha.operations.util import masking
from pgha.operations.util.errors import report_errors

NO_DEPLOY = "this run deploys no host of the cluster, so it cannot create them"


@report_errors()
def connection_url(role: str, database: str, ca_file: str, pooled: bool) -> str:
    cluster = run.cluster()
    if role not in cluster.password_roles:
        raise ClusterError(
            f"postgresql_roles has no role {role} with a password",
            f"Add it there, or use {some(cluster.password_roles)}.",
        )
    password = _of_secrets(lambda secrets: secrets.role(role))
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
    return _of_secrets(lambda secrets: company.trusted_by_clients(run.cluster(), secrets))


def _of_secrets(select: Callable[[Secrets], str]) -> str:
    """Return a value as it is after this run. No step runs before that value is saved."""
    members = {each.name for each in run.cluster().hosts} & {*run.active_hosts()}
    # Such a run cannot deploy, and pyinfra would not tell when its first step begins.
    is_unordered = run.command_line.get("serial") or run.command_line.get("no_wait")
    with _as_member():
        if is_unordered or not (tasks.own_script and members):
            return select(require_secrets(NO_DEPLOY))
        value = select(secrets_to_deploy()[-1])

    @report_errors()
    def require_saved() -> None:
        with _as_member():
            if any(map(packaged.has_called, inventory)):
                save_passwords()
            elif select(require_secrets(NO_DEPLOY)) != value:
                raise ClusterError("the secrets are not deployed yet", "Deploy the cluster first.")

    if state.is_executing:
        require_saved()
    elif not packaged.has_called(host):  # for later steps, the deploy saves it
        state.add_callback_handler(_BeforeFirstStep(require_saved))
    return value


class _BeforeFirstStep(BaseStateCallback):
    def __init__(self, action: Callable[[], None]) -> None:
        self.actions = [action]

    @override
    def operation_start(self, state: Any, op_hash: str) -> None:  # type: ignore[override]
        while self.actions:
            self.actions.pop()()


@contextmanager
def _as_member() -> Iterator[None]:
    """Read the settings and options of the cluster, which another host may not have."""
    with ctx_host.use(inventory.get_host(run.cluster().hosts[0].name)):
        yield
