"""A deploy tests whether an intruder on a member could destroy the backups in a bucket.

A repair looks like any other deploy until it is done. So only a new bucket is refused before the
first change. Any other one is tested after the last change, and `pgha check` tests all of them.
"""

from collections.abc import Mapping
from datetime import timedelta

from pydantic import TypeAdapter
from pyinfra import host, state

from pgha.facts.bucket import HttpsResponse
from pgha.facts.restorable import CatalogLabels
from pgha.model.cluster import Cluster, Node
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, overlays, passphrase_folder
from pgha.model.settings import bucket_history, bucket_protection, bucket_requests
from pgha.model.settings.bucket_protection import BucketRepository, Protection, Send
from pgha.model.settings.bucket_requests import Request, Response
from pgha.model.settings.repositories import S3, AnyRepository, Azure, Gcs, Repository
from pgha.model.settings.stores import AnyBucket, AzureStore, Bucket, S3Store
from pgha.model.tls import utc_now
from pgha.operations import guards, operation, run
from pgha.operations.pgbackrest import repositories
from pgha.operations.util import failures
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import say

SECONDS = 5  # for a request. The first one without an answer ends the test of its bucket.

_testers = per_run(set[str])  # the one host that tests after this deploy


def buckets(cluster: Cluster) -> list[BucketRepository]:
    """Return the buckets that have to be protected."""
    settings = cluster.pgbackrest
    return [
        each
        for each in settings.all_repositories
        if isinstance(each, BucketRepository) and each.name not in settings.unprotected
    ]


def examine(node: Node, bucket: BucketRepository, secrets: Secrets, writes: bool) -> Protection:
    """Test a bucket from this host, with its clock."""
    if isinstance(bucket, Gcs):
        return Protection(doubt="pgha cannot test Google Cloud Storage")
    keys = _keys(bucket, secrets)
    return bucket_protection.examine(bucket, keys, sender(bucket, keys, node.clock_ahead), writes)


def deleted(node: Node, bucket: BucketRepository, secrets: Secrets) -> list[str] | None:
    """Return the backups that were deleted before their time, or None if that cannot be known."""
    if not (isinstance(bucket, S3) and bucket.keys):
        return None
    cluster, send = node.cluster, sender(bucket, _keys(bucket, secrets), node.clock_ahead)
    every = set[str]()
    for number in (passphrases := secrets.passphrases(bucket.name)):
        folder = bucket.path + passphrase_folder(number)
        if (labels := bucket_history.completed(folder, cluster.stanza, send)) is None:
            return None
        every |= labels
    missing = bucket_history.not_expired(every, bucket.retention_days, utc_now())
    # Newest first, since a former passphrase leaves the hosts when its backups have expired.
    for number in sorted(passphrases, reverse=True):
        if not missing:
            break
        catalog = read(
            CatalogLabels, fresh=True, stanza=cluster.stanza,
            repository=repositories.find_number(cluster, bucket.name),
            config=overlays.path(bucket.name, number) if len(passphrases) > 1 else "",
        )  # fmt: skip
        if catalog is None:
            return None
        missing -= {*catalog}
    return sorted(missing)


def _keys(bucket: S3 | Azure, secrets: Secrets) -> dict[str, str]:
    return {name: secrets.key(bucket.name, name).strip() for name in bucket.keys}


def sender(
    bucket: S3Store | AzureStore, keys: Mapping[str, str], clock_ahead: float, on: str | None = None
) -> Send:
    """Return a function that sends requests from this host, or from the one named `on`."""

    def send(request: Request, is_anonymous: bool = False) -> Response:
        now = utc_now() + timedelta(seconds=clock_ahead)
        server, port, _ = bucket_requests.address(bucket)
        text = bucket_requests.text_of(request, bucket, {} if is_anonymous else keys, now)
        output = read(
            HttpsResponse, on, fresh=True, server=server, port=port, ca_file=bucket.ca_file,
            seconds=SECONDS, _stdin=text,
        )  # fmt: skip
        return Response(output or "")

    return send


def refuse_new(node: Node, secrets: Secrets, applied: Record) -> None:
    """Raise ClusterError for a new bucket that is unprotected, or that cannot be tested.

    + applied: the record of any host of the cluster; it is empty for a new cluster
    """
    accepted = node.cluster.pgbackrest.unprotected
    for bucket in buckets(node.cluster):
        if bucket.url in _urls_in(applied):
            continue
        protection = examine(node, bucket, secrets, writes=not run.is_preview())
        if protection.flaw:
            raise bucket_protection.refusal(bucket, protection.flaw, accepted)
        if protection.doubt in ("", bucket_protection.NO_ANSWER):  # try_keys repeats the test
            continue
        if run.is_preview():  # its test is incomplete, and `pgha plan` has no --anyway
            say(f"WARNING: {_untested(bucket, protection.doubt)}")
        else:
            guards.refuse(
                _untested(bucket, protection.doubt),
                f"Check yourself that its keys cannot destroy backups. {bucket_protection.MANUAL}"
                f" To end all tests of it, set {bucket_protection.accepting(bucket, accepted)}.",
            )


def _untested(bucket: BucketRepository, doubt: str) -> str:
    return f"could not test whether {bucket.url} is protected: {doubt}"


def begin_deploy(node: Node, secrets: Secrets, applied: Record) -> None:
    # Other tasks include a deploy, and a restore follows a bootstrap. None of them may wait.
    is_deploy = run.task().name == "deploy" and not run.options().bootstrap
    if is_deploy and buckets(node.cluster) and run.first_of(node.cluster.backup_hosts):
        _testers().add(node.name)
        refuse_new(node, secrets, applied)


def finish_deploy(node: Node, secrets: Secrets) -> None:
    if node.name in _testers():
        is_repair = bool(run.options().replaced_hosts or run.options().new_data)
        try_keys(node=node, secrets=secrets, is_repair=is_repair)


@operation("Test whether the keys can destroy backups")
def try_keys(node: Node, secrets: Secrets, is_repair: bool) -> None:
    """End the deploy with an error if a bucket is unprotected, or a repair with a warning."""
    for bucket in buckets(node.cluster) if state.is_executing else ():
        protection = examine(node, bucket, secrets, writes=True)
        if protection.doubt:
            problem = _untested(bucket, protection.doubt)
            run.report(f"\nWARNING: {ClusterError(problem, bucket_protection.MANUAL)}")
        if not protection.flaw:
            continue
        accepted = node.cluster.pgbackrest.unprotected
        error = bucket_protection.refusal(bucket, protection.flaw, accepted)
        run.report(f"\n{'WARNING' if is_repair else 'ERROR'}: {error}")
        if not is_repair:
            run.exit_with(1)
            done = ["The deploy has made all its changes."]
            failures.postponed().append(ClusterError(error.problem, error.hint, done))
    host.noop("this changes nothing on the hosts")


def _urls_in(applied: Record) -> list[str]:
    main = applied.settings.get("pgbackrest_bucket")
    others = applied.settings.get("pgbackrest_repositories", [])
    stores = [
        TypeAdapter[Bucket | None](AnyBucket | None).validate_python(main),
        *map(TypeAdapter[Repository](AnyRepository).validate_python, others),
    ]
    return [store.url for store in stores if isinstance(store, Bucket)]
