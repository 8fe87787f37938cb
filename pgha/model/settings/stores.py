"""The places that can hold a repository, and pgBackRest's options for each."""

import base64
from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field

from pgha.model.settings.types import AbsolutePath, Port

# In a bucket, one level is enough: there are no system directories.
BucketPath = Annotated[
    str,
    Field(
        pattern=r"^(/[A-Za-z0-9_-][A-Za-z0-9._-]*)+$", description="an absolute path, such as /pgha"
    ),
]
Word = Annotated[str, Field(pattern=r"^[^\s=#]+$", description="text without spaces, = and #")]
Options = Mapping[str, str | int]


class Store(BaseModel):
    """Where a repository is.

    `keys` maps the secrets that a store needs to pgBackRest's options for them. `key_files` does
    the same for secrets that pgBackRest reads from files.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)
    if TYPE_CHECKING:  # each type has its own rule for it
        path: str

    @property
    def keys(self) -> Mapping[str, str]:
        return {}

    @property
    def key_files(self) -> Mapping[str, str]:
        return {}

    def options(self) -> Options:
        """Return pgBackRest's options without the prefix `repo<number>-`."""
        raise NotImplementedError


class SftpStore(Store):
    """A directory on a host that needs only sshd."""

    type: Literal["sftp"]
    host: Word
    port: Port = 22
    user: Word
    # Of the ECDSA key, which libssh2 prefers. `ssh-keygen -lf` prints it on that host.
    host_key: str = Field(
        pattern=r"^SHA256:[A-Za-z0-9+/]{43}$", description="SHA256: followed by 43 characters"
    )
    path: AbsolutePath

    @property
    def key_files(self) -> Mapping[str, str]:
        return {"private_key": "sftp-private-key-file"}

    def options(self) -> Options:
        return {
            "type": "sftp",
            "path": self.path,
            "sftp-host": self.host,
            "sftp-host-port": self.port,
            "sftp-host-user": self.user,
            "sftp-host-key-hash-type": "sha256",
            "sftp-host-key-check-type": "fingerprint",
            "sftp-host-fingerprint": base64.b64decode(self.host_key[7:] + "=").hex(),
        }


class S3Store(Store):
    """A bucket of S3 or a compatible service. `key_type` auto uses the role of the instance.

    `kms_key` is the ID of the key with which the service encrypts the files.
    """

    type: Literal["s3"]
    bucket: Word
    endpoint: Word
    region: Word
    uri_style: Literal["host", "path"] = "host"
    key_type: Literal["shared", "auto"] = "shared"
    # Without a key, the record on the hosts stays as earlier versions have written it.
    kms_key: Word | None = Field(default=None, exclude_if=lambda key: key is None)
    ca_file: AbsolutePath | None = None
    path: BucketPath

    @property
    def url(self) -> str:
        return f"s3://{self.bucket}{self.path}"

    @property
    def keys(self) -> Mapping[str, str]:
        if self.key_type == "auto":
            return {}
        return {"key": "s3-key", "key_secret": "s3-key-secret"}

    def options(self) -> Options:
        return {
            "type": "s3",
            "path": self.path,
            "s3-bucket": self.bucket,
            "s3-endpoint": self.endpoint,
            "s3-region": self.region,
            "s3-uri-style": self.uri_style,
            "s3-key-type": self.key_type,
            **({"s3-kms-key-id": self.kms_key} if self.kms_key else {}),
            **({"storage-ca-file": self.ca_file} if self.ca_file else {}),
        }


class AzureStore(Store):
    """A container of Azure Blob Storage.

    `key_type` sas uses a shared access signature, and auto the managed identity of the instance.
    """

    type: Literal["azure"]
    account: Word
    container: Word
    endpoint: Word = "blob.core.windows.net"
    uri_style: Literal["host", "path"] = "host"
    key_type: Literal["shared", "sas", "auto"] = "shared"
    ca_file: AbsolutePath | None = None
    path: BucketPath

    @property
    def url(self) -> str:
        return f"azure://{self.account}/{self.container}{self.path}"

    @property
    def keys(self) -> Mapping[str, str]:
        return {} if self.key_type == "auto" else {"key": "azure-key"}

    def options(self) -> Options:
        return {
            "type": "azure",
            "path": self.path,
            "azure-account": self.account,
            "azure-container": self.container,
            "azure-key-type": self.key_type,
            **({"azure-endpoint": self.endpoint} if "endpoint" in self.model_fields_set else {}),
            **({"azure-uri-style": "path"} if self.uri_style == "path" else {}),
            **({"storage-ca-file": self.ca_file} if self.ca_file else {}),
        }


class GcsStore(Store):
    """A bucket of Google Cloud Storage. `key_type` auto uses the account of the instance."""

    type: Literal["gcs"]
    bucket: Word
    key_type: Literal["service", "auto"] = "service"
    path: BucketPath

    @property
    def url(self) -> str:
        return f"gs://{self.bucket}{self.path}"

    @property
    def key_files(self) -> Mapping[str, str]:
        return {} if self.key_type == "auto" else {"key": "gcs-key"}

    def options(self) -> Options:
        return {
            "type": "gcs",
            "path": self.path,
            "gcs-bucket": self.bucket,
            "gcs-key-type": self.key_type,
        }


Bucket = S3Store | AzureStore | GcsStore
AnyBucket = Annotated[Bucket, Field(discriminator="type")]
AnyStore = Annotated[Bucket | SftpStore, Field(discriminator="type")]
BUCKETS = dict[str, type[Store]](s3=S3Store, azure=AzureStore, gcs=GcsStore)
