"""Move repository 1 from its directory to the bucket, with all its backups and WAL."""

from pyinfra import host
from pyinfra.api import StringCommand

from facts.bucket import ConfiguredBuckets
from operations import Commands, operation, run
from operations.pgbackrest import hosts, repositories
from operations.pgbackrest.repositories import KEYS, private
from operations.util import files, units
from operations.util.errors import readable
from operations.util.files import File
from operations.util.reading import read
from operations.util.screen import say
from pgha.cluster import Node
from pgha.errors import ClusterError
from pgha.secrets import Secrets
from pgha.settings import bucket_requests
from pgha.settings.repositories import MAIN
from pgha.settings.stores import AzureStore, Bucket, S3Store

UNIT, SCRIPT = "pgha-move-backups", "/usr/local/sbin/pgha-move-backups"
# The first one exists until the move is complete.
NEXT_CONFIG, RCLONE_CONFIG = "/etc/pgha/pgbackrest-next.conf", "/etc/pgha/rclone.conf"
CONFIGS = [hosts.CONFIG, NEXT_CONFIG]


@operation("Move the backups to the bucket")
def to_bucket(node: Node, secrets: Secrets) -> Commands:
    """Copy the repository while archiving continues, then switch pgBackRest to the copy."""
    cluster, bucket = node.cluster, node.cluster.pgbackrest.bucket
    service = repositories.service_path(cluster.pgbackrest.all_repositories[0])
    used = readable(read(ConfiguredBuckets, configs=CONFIGS), hosts.CONFIG)
    has_directory = used.get(hosts.CONFIG) == "" and files.read([], also=[service])["paths"]
    if not (bucket and (has_directory or NEXT_CONFIG in used)) or run.options().new_repository:
        host.noop("there are no backups to move")
        return
    container = bucket.container if isinstance(bucket, AzureStore) else bucket.bucket
    script = files.render(
        "pgbackrest/pgha-move-backups.j2", cluster=cluster, config=hosts.CONFIG, service=service,
        next_config=NEXT_CONFIG, rclone_config=RCLONE_CONFIG, target=f"{container}{bucket.path}",
        ca_file=bucket.options().get("storage-ca-file"),
    )  # fmt: skip
    options = "".join(f"{name} = {value}\n" for name, value in _remote(bucket, secrets).items())
    yield from files.write([
        *hosts.key_files(cluster, secrets),
        private(RCLONE_CONFIG, f"[bucket]\n{options}"),
        private(NEXT_CONFIG, hosts.repository_config(node, secrets)),
        File(SCRIPT, script, mode="755"),
    ])  # fmt: skip
    say(f"copying the backups to {bucket.url}; watch `journalctl -fu {UNIT}` on {node.name}")
    start = StringCommand(
        f"systemctl -q is-active {UNIT} || {{ systemctl reset-failed {UNIT} 2>/dev/null;"
        f" systemd-run --quiet --no-block --unit {UNIT} {SCRIPT}; }}"
    )
    yield from units.run(UNIT, start)
    say(f"{cluster.pgbackrest.repository_path}/moved-* has the old files, until you delete it")


def _remote(bucket: Bucket, secrets: Secrets) -> dict[str, object]:
    """Return rclone's options for a bucket."""
    keys = {name: secrets.key(MAIN, name).strip() for name in bucket.keys}
    if isinstance(bucket, S3Store):
        return {
            "type": "s3", "provider": "Other", "region": bucket.region, "no_check_bucket": True,
            "endpoint": f"https://{bucket.endpoint.removeprefix('https://')}",
            "force_path_style": bucket.uri_style == "path", "env_auth": not keys,
            "access_key_id": keys.get("key", ""), "secret_access_key": keys.get("key_secret", ""),
        }  # fmt: skip
    if isinstance(bucket, AzureStore):
        server, port, path = bucket_requests.address(bucket)
        url = f"https://{server}:{port}{path}"
        if bucket.key_type == "sas":
            return {"type": "azureblob", "sas_url": f"{url}?{keys['key'].lstrip('?')}"}
        if "endpoint" in bucket.model_fields_set:  # rclone's versions read this option differently
            raise ClusterError(
                f"cannot move the backups to {bucket.endpoint} with this kind of key",
                'Use "key_type": "sas" in pgbackrest_bucket for the move.',
            )
        return {"type": "azureblob", "account": bucket.account, "use_msi": not keys, **keys}
    account = {"service_account_file": f"{KEYS}/{MAIN}.key"} if bucket.key_files else {}
    return {"type": "gcs", "bucket_policy_only": True, "no_check_bucket": True, **account}
