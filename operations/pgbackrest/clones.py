"""Clones: other clusters restore from this repository, or this cluster from another's.

Another cluster's host logs in over SSH as the user pgha-reader, who is in the group postgres. The
group can read the repository, but only the user postgres can write to it. So a reader cannot change
a backup, whatever it makes pgBackRest do.
"""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.agents.seals.views import REQUESTS
from pgha.model.cluster import Cluster, Node
from pgha.model.hosts import Host
from pgha.model.secrets import Secrets, overlays
from pgha.model.settings.backups import DirectSource, Source
from pgha.model.settings.repositories import Posix
from pgha.model.settings.stores import Options
from pgha.operations import Commands, operation, ssh_trust
from pgha.operations.pgbackrest import repositories
from pgha.operations.util import files, selinux
from pgha.operations.util.files import Directory, File

# On the repository host: the readers' user, its forced command, and pgBackRest's configuration.
USER, HOME = "pgha-reader", "/var/lib/pgha-reader"
READER_CONFIG = "/etc/pgha/pgbackrest-reader.conf"
READER_SCRIPT = "/usr/local/sbin/pgha-pgbackrest-reader"
# On the first database host of a clone: access to the other cluster's repository.
SOURCE_CONFIG = "/etc/pgha/pgbackrest-source.conf"
SOURCE, SOURCE_KEYS = "clone_source", "/etc/pgha/pgbackrest-source-keys"
SSH_CONFIG = "/etc/ssh/ssh_config.d/11-pgha-source.conf"
KNOWN_HOSTS = "/etc/pgha/source_known_hosts"
# The home directory is removed last: if this is interrupted, the next run repeats it.
REMOVE_READERS = StringCommand(
    f"rm -rf {HOME}/.ssh {READER_CONFIG} {READER_SCRIPT} &&"
    f" {{ ! getent passwd {USER} >/dev/null ||"
    f" {{ pkill -KILL -u {USER}; userdel {USER}; }}; }} && rm -rf {HOME}"
)


# --- on the repository host: access for other clusters ----------------------------------------


def deploy_readers(node: Node, secrets: Secrets) -> None:
    """Let the clusters in clone_readers read this repository; no other cluster can."""
    allow_readers(node=node, secrets=secrets)
    if node.cluster.clone.readers:
        selinux.label(node.platform, {f"{HOME}/.ssh": selinux.SSH})


@operation("Allow other clusters to read the repository")
def allow_readers(node: Node, secrets: Secrets) -> Commands:
    """Create the readers' user with the keys in clone_readers, or remove it if there are none."""
    if not node.cluster.clone.readers:
        if not files.read([], also=[HOME])["paths"]:
            host.noop("no other cluster may read the repository")
            return
        yield REMOVE_READERS
        return
    desired = _reader_files(node.cluster, secrets)
    changed = files.differing(desired, files.read(desired))
    if not changed:
        host.noop("other clusters may read the repository")
        return
    # The password `*` matches nothing. A locked one (`!`) would disable the keys, too, if sshd runs
    # without PAM.
    yield StringCommand(
        f"getent passwd {USER} >/dev/null || useradd --system --gid postgres --no-create-home"
        f" --home-dir {HOME} --shell /bin/sh --password '*' {USER}"
    )
    yield from files.write(changed)


def _reader_files(cluster: Cluster, secrets: Secrets) -> list[File | Directory]:
    """Return the readers' files; the forced command is written before the keys it restricts."""
    config = files.render(
        "pgbackrest/read-only.conf.j2",
        cluster=cluster,
        reader="hosts of other clusters",
        # With the keys of any other repository, a reader could also write to it.
        repositories={
            number: repositories.access(each, secrets, each.name)
            for number, each in repositories.by_number(cluster).items()
            if isinstance(each, Posix)
        },
        workers=1,
        data_dir="",
    )
    sealed = cluster.pgbackrest.sealed.items()
    script = files.render(
        "pgbackrest/pgha-ssh-filter.j2", stanza=cluster.stanza, reader_config=READER_CONFIG,
        views=cluster.pgbackrest.view_folders, requests=REQUESTS,
        overlays={number: overlays.path(each.name, "$passphrase") for number, each in sealed},
    )  # fmt: skip
    keys = "".join(
        f'restrict,command="{READER_SCRIPT} reader",from="{reader.address}"'
        f" {reader.key} {reader.name}\n"
        for reader in cluster.clone.readers
    )
    # Owned by root, so that a reader cannot change its own restrictions.
    return [
        Directory(HOME, "root", "postgres", "750"),
        Directory(f"{HOME}/.ssh", "root", "postgres", "750"),
        Directory(str(REQUESTS), USER, "postgres", "700"),
        File(READER_CONFIG, config, "root", "postgres", "640"),
        File(READER_SCRIPT, script, mode="755", check="sh -n {}"),
        File(f"{HOME}/.ssh/authorized_keys", keys, "root", "postgres", "640"),
    ]


# --- on a clone: access to the other cluster's repository -------------------------------------


def reading_host(cluster: Cluster) -> Host:
    """Return the host that restores from the other repository, and becomes the clone's primary."""
    return cluster.promotable_members[0]


def require_keys(cluster: Cluster, secrets: Secrets) -> None:
    """Refuse to run without a key that the store in clone_source needs."""
    if isinstance(source := cluster.clone.source, DirectSource):
        for key in (*source.store.keys, *source.store.key_files, "passphrase"):
            secrets.key(SOURCE, key)


def deploy_source(node: Node, secrets: Secrets) -> None:
    """Configure access to the repository in clone_source, if it is set."""
    if isinstance(node.cluster.clone.source, Source):
        ssh_trust.create_key(node=node)
    configure_source(node=node, secrets=secrets)


@operation("Configure the clone source")
def configure_source(node: Node, secrets: Secrets) -> Commands:
    """Write the files that give access to the repository in clone_source, or remove them."""
    source = node.cluster.clone.source
    if source is None:
        paths = (SOURCE_CONFIG, SSH_CONFIG, KNOWN_HOSTS, SOURCE_KEYS)
        if obsolete := [path for path in paths if path in files.read([], also=paths)["paths"]]:
            yield StringCommand("rm -rf", *map(QuoteString, obsolete))
        else:
            host.noop("this cluster is not a clone")
        return

    def config(options: Options) -> str:
        workers = node.cluster.pgbackrest.workers(node.cores)
        return files.render(
            "pgbackrest/clone-source.conf.j2", source=source, options=options, workers=workers
        )

    if isinstance(source, DirectSource):
        options = repositories.access(source.store, secrets, SOURCE, SOURCE_KEYS)
        desired = repositories.key_files(source.store, secrets, SOURCE, SOURCE_KEYS)
        desired.append(repositories.private(SOURCE_CONFIG, config(options)))
    else:
        ports = {source.address: source.ssh_port}
        ssh_config = files.render("pgbackrest/ssh.conf.j2", ports=ports, known_hosts=KNOWN_HOSTS)
        desired = [
            File(KNOWN_HOSTS, f"{source.known_host}\n"),
            File(SSH_CONFIG, ssh_config, check="ssh -G -F {} localhost >/dev/null"),
            File(SOURCE_CONFIG, config({"host": str(source.address), "host-user": USER})),
        ]
    yield from files.update(desired, "access to the clone source is configured")
