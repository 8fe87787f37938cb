"""Refuse a bucket that does not work or is in use, and a change that leaves backups behind."""

from datetime import timedelta

from pydantic import TypeAdapter

from pgha.facts.bucket import ConfiguredBuckets, HttpsResponse
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, passphrase_folder
from pgha.model.settings import bucket_requests
from pgha.model.settings.repositories import MAIN
from pgha.model.settings.stores import AnyBucket, AzureStore, Bucket, GcsStore, S3Store
from pgha.model.systems.versions import NEWER_HINT, Feature
from pgha.model.tasks import option
from pgha.model.tls import utc_now
from pgha.operations import packages, run
from pgha.operations.pgbackrest import claim, move
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import say


def refuse(node: Node, secrets: Secrets, applied: Record) -> None:
    """Raise ClusterError if this host, which takes backups, cannot use repository 1 now.

    + applied: its record, or that of another host if this one is new
    """
    cluster, bucket = node.cluster, node.cluster.pgbackrest.bucket
    is_changed = url_in(applied) != (bucket.url if bucket else "")
    if is_changed and "pgbackrest_repository_path" in applied.settings:
        _refuse_leaving_backups(cluster, url_in(applied))
    # For these, pgBackRest fetches a token. It tries them before its configuration is used.
    if not bucket or isinstance(bucket, GcsStore) or not bucket.keys:
        return
    try:
        # The cluster may have been lost before the first backup with its last passphrase.
        for number in sorted(secrets.passphrases(MAIN), reverse=True):
            folder = bucket.model_copy(update={"path": bucket.path + passphrase_folder(number)})
            if has_stanza := _has_stanza(node, folder, secrets):
                break
    except bucket_requests.Unreachable as error:
        if is_changed:
            raise
        say(f"WARNING: {error.problem}")  # an outage must not stop an urgent change
        return
    options = run.options()
    if has_stanza and is_changed and not options.bootstrap and not _is_in_use(cluster, bucket):
        raise ClusterError(
            f"{bucket.url} has backups of another cluster with the name {cluster.stanza}",
            claim.SHARING_HINT,
        )
    has_other_source = options.as_of or cluster.pgbackrest.repositories
    if has_stanza is False and options.bootstrap and not has_other_source:
        raise ClusterError(
            f"{bucket.url} has no backups of a cluster with the name {cluster.stanza}",
            "Use cluster_name and pgbackrest_bucket of the lost cluster, or see"
            ' "The backups were deleted" in docs/bucket.md.',
        )


def refuse_restore_without_passphrase(cluster: Cluster, new: Secrets) -> None:
    """Raise ClusterError if a run that creates the secrets prepares a restore from the bucket."""
    has_passphrase = any("passphrase" in keys for keys in new.repositories.values())
    if run.options().bootstrap and cluster.pgbackrest.bucket and not has_passphrase:
        raise ClusterError(
            f"cannot restore from {cluster.pgbackrest.bucket.url} without the cluster's secrets",
            "Get your copy of the secrets file: git ignores it, and only it has the passphrase of"
            ' the backups. See "Restore onto empty hosts" in docs/restore.md.',
        )


def refuse_old_pgbackrest(node: Node) -> None:
    """Raise ClusterError if the pgBackRest that this host has, or gets, cannot use a bucket."""
    for store in node.cluster.pgbackrest.all_repositories:
        needs = {
            Feature.DOTTED_BUCKETS: isinstance(store, S3Store) and "." in store.bucket,
            Feature.AZURE_IDENTITY: isinstance(store, AzureStore) and store.key_type == "auto",
        }
        for feature, is_needed in needs.items():
            if is_needed and not packages.supports(node, feature):
                problem = f"cannot use repository {store.name} on {node.name}: {feature.limit}"
                raise ClusterError(problem, NEWER_HINT)


def url_in(applied: Record) -> str:
    """Return the bucket that a host has applied, or ""."""
    settings = applied.settings.get("pgbackrest_bucket")
    return TypeAdapter[Bucket](AnyBucket).validate_python(settings).url if settings else ""


def _refuse_leaving_backups(cluster: Cluster, old: str) -> None:
    is_moved = cluster.has_repository_host and not old
    if not (is_moved or run.options().new_repository):
        raise ClusterError(
            f"the backups are {f'in {old}' if old else 'on the repository host'}, and"
            f" {cluster.pgbackrest.location} would not have them",
            ("" if old else 'See "Move from a repository host" in docs/bucket.md. ')
            + f"To begin with an empty repository, deploy with {option('new_repository', 'yes')}.",
        )


def _has_stanza(node: Node, bucket: S3Store | AzureStore, secrets: Secrets) -> bool | None:
    """List the bucket from this host, with its clock. Returns None if it has no OpenSSL."""
    now = utc_now() + timedelta(seconds=node.clock_ahead)
    keys = {name: secrets.key(MAIN, name).strip() for name in bucket.keys}
    server, port, _ = bucket_requests.address(bucket)
    request = bucket_requests.listing(bucket, keys, node.cluster.stanza, now)
    response = read(
        HttpsResponse, fresh=True, server=server, port=port, ca_file=bucket.ca_file, _stdin=request
    )
    return (
        None if response is None else bucket_requests.has_stanza(bucket, response, node.name, now)
    )


def _is_in_use(cluster: Cluster, bucket: Bucket) -> bool:
    """Return whether an interrupted deploy of this cluster has begun to use the bucket."""
    used = (read_if_up(ConfiguredBuckets, h.name, configs=move.CONFIGS) for h in cluster.hosts)
    return any(bucket.url in urls.values() for urls in used if urls)
