"""pgBackRest between two sites, over TLS and read-only.

The members of the following site read the backups and the WAL of the other one. Its repository host
takes backups of them, for which it also needs the primary of the other site.
"""

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.model.cluster import SOCKET_DIR, Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.settings.repositories import MAIN
from pgha.model.tls import CA_FILE, DIRECTORY, SITES_FILE, ServiceIdentity
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import repositories
from pgha.operations.pgbackrest.repositories import KEYS, UNITS
from pgha.operations.util import files, other_site, services
from pgha.operations.util.files import File

UNIT = "pgha-site-backups.service"
UNIT_FILE, SERVER_CONFIG = f"{UNITS}/{UNIT}", f"{DIRECTORY}/pgbackrest-site-server.conf"
# On database hosts: the other site's repository.
CLIENT_CONFIG = f"{DIRECTORY}/pgbackrest-site.conf"
# On the repository host: the other site's members, and pgBackRest with them if it needs them.
INCLUDED, PROGRAM = f"{DIRECTORY}/pgbackrest-site.d", "/usr/local/bin/pgha-site-pgbackrest"


def program(cluster: Cluster) -> str:
    """Return how the repository host runs the commands of pgBackRest that need a primary."""
    return PROGRAM if cluster.other else "pgbackrest"


@operation("Share backups with the other site")
def configure(node: Node, secrets: Secrets) -> Commands:
    """Write the files and start the server; remove them without another site."""
    if node.cluster.other:
        desired = _desired_files(node, secrets)
        restart_for = [SERVER_CONFIG, UNIT_FILE, SITES_FILE]
        yield from services.apply(UNIT, desired, restart_for, [SITES_FILE], is_simple=True)
    elif UNIT_FILE in files.read([], also=[UNIT_FILE])["paths"]:
        paths = f"{SERVER_CONFIG} {CLIENT_CONFIG} {INCLUDED} {PROGRAM} {UNIT_FILE}"
        yield StringCommand(f"systemctl disable --now {UNIT} && rm -rf {paths}")
    else:
        host.noop("there is no other site")


def _desired_files(node: Node, secrets: Secrets) -> list[File]:
    cluster = node.cluster

    def render(template: str, **values: object) -> str:
        return files.render(
            f"pgbackrest/{template}.j2", cluster=cluster, other=cluster.other, host=node.host,
            identity=ServiceIdentity("pgbackrest", node.name), sites_file=SITES_FILE,
            server_config=SERVER_CONFIG, **values,
        )  # fmt: skip

    folder, passphrase = secrets.folder(MAIN), secrets.passphrase(MAIN)
    server = render("site-server.conf", folder=folder, passphrase=passphrase)
    desired = [File(SERVER_CONFIG, server, "postgres", "postgres", "600")]
    workers = cluster.pgbackrest.workers(node.cores)
    if node.is_postgres and cluster.other and (bucket := cluster.other.pgbackrest.bucket):
        theirs = other_site.folder(cluster, run.inventory_directory()).secrets
        if MAIN not in theirs.repositories and (bucket.keys or bucket.key_files):
            raise ClusterError(
                f"the secrets of {cluster.other.general.name} lack the keys of {bucket.url}",
                'See "Create a cluster with a bucket" in docs/bucket.md.',
            )
        options = repositories.access(bucket, theirs, MAIN, INCLUDED)
        config = render("site-repository.conf", workers=workers, bucket=options)
        desired += repositories.key_files(bucket, theirs, MAIN, INCLUDED)
        desired.append(repositories.private(CLIENT_CONFIG, config))
    elif node.is_postgres:
        desired.append(
            File(CLIENT_CONFIG, render("site-repository.conf", workers=workers, bucket={}))
        )
    if node.takes_backups:
        script = render("pgha-site-pgbackrest", included=INCLUDED, ca_file=CA_FILE)
        desired += [
            File(f"{INCLUDED}/members.conf", render("site-members.conf", socket_dir=SOCKET_DIR)),
            File(PROGRAM, script, mode="755"),
        ]
    unit = render(
        "site-server.service",
        keys=KEYS,
        restore_test_config=repositories.RESTORE_TEST_CONFIG,
        home=node.platform.postgres_home,
    )
    return [*desired, File(UNIT_FILE, unit)]
