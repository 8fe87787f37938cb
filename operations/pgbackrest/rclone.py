"""rclone copies a repository's files into a bucket, which pgBackRest has no command for."""

from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.settings import bucket_requests
from pgha.model.settings.stores import AzureStore, Bucket, S3Store
from pgha.operations.pgbackrest.repositories import KEYS, private
from pgha.operations.util.files import File

CONFIG = "/etc/pgha/rclone.conf"


def config(bucket: Bucket, secrets: Secrets, name: str) -> File:
    """Return the configuration for the bucket of the repository `name`."""
    lines = (f"{key} = {value}\n" for key, value in _remote(bucket, secrets, name).items())
    return private(CONFIG, f"[bucket]\n{''.join(lines)}")


def command(bucket: Bucket) -> str:
    """Return the start of a command line. Like pgBackRest, it uses no proxy."""
    ca_file = bucket.options().get("storage-ca-file")
    options = f"--config {CONFIG}" + (f" --ca-cert {ca_file}" if ca_file else "")
    return f"runuser -u postgres -- env NO_PROXY='*' rclone {options}"


def path(bucket: Bucket) -> str:
    container = bucket.container if isinstance(bucket, AzureStore) else bucket.bucket
    return f"bucket:{container}{bucket.path}"


def _remote(bucket: Bucket, secrets: Secrets, name: str) -> dict[str, object]:
    """Return rclone's options for a bucket."""
    keys = {key: secrets.key(name, key).strip() for key in bucket.keys}
    if isinstance(bucket, S3Store):
        # With KMS, an ETag is no MD5 sum, and rclone would take each copy for corrupted.
        kms = {"server_side_encryption": "aws:kms", "sse_kms_key_id": bucket.kms_key}
        return {
            "type": "s3", "provider": "Other", "region": bucket.region, "no_check_bucket": True,
            "endpoint": f"https://{bucket.endpoint.removeprefix('https://')}",
            "force_path_style": bucket.uri_style == "path", "env_auth": not keys,
            "access_key_id": keys.get("key", ""), "secret_access_key": keys.get("key_secret", ""),
            **(kms if bucket.kms_key else {}),
        }  # fmt: skip
    if isinstance(bucket, AzureStore):
        server, port, path = bucket_requests.address(bucket)
        url = f"https://{server}:{port}{path}"
        if bucket.key_type == "sas":
            return {"type": "azureblob", "sas_url": f"{url}?{keys['key'].lstrip('?')}"}
        if "endpoint" in bucket.model_fields_set:  # rclone's versions read this option differently
            raise ClusterError(
                f"cannot copy files to {bucket.endpoint} with this kind of key",
                'Use "key_type": "sas" for this bucket.',
            )
        return {"type": "azureblob", "account": bucket.account, "use_msi": not keys, **keys}
    account = {"service_account_file": f"{KEYS}/{name}.key"} if bucket.key_files else {}
    return {"type": "gcs", "bucket_policy_only": True, "no_check_bucket": True, **account}
