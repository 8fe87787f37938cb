"""Whether the keys of a bucket can destroy backups: the requests that try it, and the remedy.

The only file that they write or delete is PROBE. In S3, it is written again only if it has no
version or the keys cannot read the versioning, so its versions do not pile up.
"""

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Protocol
from urllib.parse import parse_qs, quote

from pgha.model.errors import ClusterError
from pgha.model.settings.bucket_requests import Request, Response
from pgha.model.settings.repositories import S3, Azure, Gcs
from pgha.model.text import count

BucketRepository = S3 | Azure | Gcs
PROBE, ABSENT = "pgha-probe", "pgha-absent"
NO_VERSIONS = "the bucket keeps no versions"
DELETES = "the keys can delete versions"
NO_ANSWER = "the bucket does not answer"
# With each of these settings, an intruder can destroy versions later.
SETTINGS = {"versioning": "versioning", "lifecycle": "lifecycle rules", "policy": "policy"}
MANUAL = 'See "Limit the keys" in docs/bucket.md.'


class Send(Protocol):
    def __call__(self, request: Request, is_anonymous: bool = False) -> Response: ...


@dataclass(frozen=True)
class Protection:
    """What is known about a bucket. It is protected if there is neither a flaw nor a doubt.

    + flaw: how an intruder can destroy the backups
    + doubt: why that could not be tested
    + expiry: what is known about the end of old versions
    + deleted: the backups that were deleted before their time, if that is known
    """

    flaw: str = ""
    doubt: str = ""
    expiry: str = ""
    deleted: list[str] | None = None


class _Doubt(Exception):
    """A response does not say whether the keys have a permission."""


class _Silence(Exception):
    """The bucket does not answer, so more requests would only take time."""


def examine(bucket: S3 | Azure, keys: Mapping[str, str], send: Send, writes: bool) -> Protection:
    """Test a bucket. This changes nothing there, except for PROBE if it `writes`."""
    if not keys:
        return Protection(doubt="pgha cannot test the role of an instance")

    def ask(request: Request) -> Response:
        response = send(request)
        if not response.status or response.status in ("500", "502", "503", "504"):
            raise _Silence
        return response

    try:
        if isinstance(bucket, Azure):
            return _of_azure(bucket, keys["key"], ask, writes)
        return _of_s3(bucket, ask, send, writes)
    except _Doubt as doubt:
        return Protection(doubt=str(doubt))
    except _Silence:
        return Protection(doubt=NO_ANSWER)


Ask = Callable[[Request], Response]


def _of_s3(bucket: S3, ask: Ask, send: Send, writes: bool) -> Protection:
    """A test without a result does not end the others, since a flaw outweighs a doubt."""
    doubts = []
    for test in (partial(_versions_flaw, bucket, ask, writes), partial(_deletion_flaw, ask)):
        try:
            if flaw := test():
                return Protection(flaw)
        except _Doubt as doubt:
            doubts.append(str(doubt))
    for name, title in SETTINGS.items():
        if _may_change(name, send):
            return Protection(f"the keys can change the bucket's {title}")
    lifecycle = _of_lifecycle(bucket, ask(Request("GET", query="lifecycle=")))
    return Protection(doubt=doubts[0]) if doubts and not lifecycle.flaw else lifecycle


def _version(response: Response) -> str:
    version = response.first(r"^x-(?:amz|ms)-version-id: (.*)")
    return version if response.status.startswith("2") and version != "null" else ""


def _write_probe(headers: Mapping[str, str], ask: Ask) -> Response:
    text = "pgha tests with this file whether the keys can destroy a version.\r\n"
    response = ask(Request("PUT", PROBE, headers=headers, body=text))
    if not response.status.startswith("2"):
        raise _Doubt(f"could not write {PROBE} ({response.cause})")
    return response


def _versions_flaw(bucket: S3, ask: Ask, writes: bool) -> str:
    """Return a flaw if new files get no versions, or if that of PROBE can be deleted."""
    setting = ask(Request("GET", query="versioning="))
    is_readable = bool(setting.status == "200" and setting.first("<(VersioningConfiguration)"))
    if is_readable and setting.first(r"<Status>(\w+)") != "Enabled":
        return NO_VERSIONS
    if not writes:
        if not is_readable:
            raise _Doubt("the keys cannot read the bucket's versioning")
        return ""
    probe = ask(Request("HEAD", PROBE))
    if not (is_readable and _version(probe)):
        kms = {
            "x-amz-server-side-encryption": "aws:kms",
            "x-amz-server-side-encryption-aws-kms-key-id": bucket.kms_key or "",
        }
        probe = _write_probe(kms if bucket.kms_key else {}, ask)
    if not (version := _version(probe)):
        ask(Request("DELETE", PROBE))
        return NO_VERSIONS
    deletion = ask(Request("DELETE", PROBE, f"versionId={quote(version, safe='')}"))
    return DELETES if deletion.status.startswith("2") else ""


def _deletion_flaw(ask: Ask) -> str:
    """Return a flaw if the keys may delete versions of a file that does not exist.

    Object lock may have saved PROBE from such keys. But it ends, often before a backup expires.
    """
    deletion = ask(Request("DELETE", ABSENT, "versionId=null"))
    if deletion.status.startswith("2") or deletion.code in ("NoSuchKey", "NoSuchVersion"):
        return DELETES
    if deletion.code != "AccessDenied":
        raise _Doubt(f"could not try to delete a version ({deletion.cause})")
    if not deletion.first("^server: (MinIO)"):
        return ""
    # This header removes all versions, and needs only the permission to delete a file.
    forced = ask(Request("DELETE", ABSENT, headers={"x-minio-force-delete": "true"}))
    is_allowed = forced.status.startswith("2")
    return f"{DELETES}, since this bucket of MinIO has no object lock" if is_allowed else ""


def _may_change(setting: str, send: Send) -> bool:
    """Send a value that is neither XML nor JSON, so that the bucket stays as it is.

    A complaint about the value shows a permission only if the service tests permissions first.
    """
    request = Request("PUT", query=f"{setting}=", body="<\r\n")
    response = send(request)
    if not response.status:
        raise _Silence
    return response.code.startswith("Malformed") and send(request, True).status == "403"


def _of_lifecycle(bucket: S3, response: Response) -> Protection:
    if response.code == "NoSuchLifecycleConfiguration":
        response = Response("")
    elif response.status != "200":
        return Protection(expiry="the keys cannot read when old versions expire")
    path, limits = f"{bucket.path[1:]}/", []
    for rule in map(Response, re.findall(r"(?s)<Rule>.*?</Rule>", response)):
        prefix = rule.first("<Prefix>([^<]*)")
        expiration = Response(
            rule.first("(?s)<NoncurrentVersionExpiration>(.*)</NoncurrentVersionE")
        )
        is_here = (path.startswith(prefix) or prefix.startswith(path)) and "<Tag>" not in rule
        if expiration and is_here and rule.first(r"<Status>(\w+)") == "Enabled":
            limits.append(int(expiration.first(r"<NoncurrentDays>(\d+)") or 0))
    if not limits:
        return Protection(expiry="old versions never expire")
    expiry = f"a lifecycle rule removes old versions after {count(min(limits), 'day')}"
    if min(limits) < bucket.retention_days:
        return Protection(f"{expiry}, but the retention is {count(bucket.retention_days, 'day')}")
    return Protection(expiry=expiry)


def _of_azure(bucket: Azure, key: str, ask: Ask, writes: bool) -> Protection:
    """A SAS lists its permissions itself. Only the account's owner can change the versioning."""
    if bucket.key_type == "shared":
        return Protection("the key of the account can delete versions")
    token = {name: value for name, (value, *_) in parse_qs(key.lstrip("?")).items()}
    permissions = set(token.get("sp", ""))
    if permissions & {"x", "y"}:
        return Protection("the SAS can delete versions")
    if "d" in permissions and "c" in token.get("srt", ""):
        return Protection("the SAS can delete the container")
    blob = {"x-ms-blob-type": "BlockBlob"}
    probe = _write_probe(blob, ask) if writes else ask(Request("HEAD", PROBE))
    if not probe.status.startswith("2"):
        raise _Doubt(f"could not read {PROBE}, which a deploy writes")
    if not _version(probe):
        return Protection(NO_VERSIONS)
    if not permissions:
        raise _Doubt("the SAS has its permissions from a stored policy")
    return Protection(expiry="a SAS cannot read when old versions expire")


def policy(bucket: S3) -> dict[str, object]:
    """Return the policy for keys that can take backups, but not destroy them."""
    name, path = f"arn:aws:s3:::{bucket.bucket}", f"{bucket.path[1:]}/*"
    lists = ["s3:ListBucket", "s3:ListBucketVersions"]
    settings = ["s3:GetBucketVersioning", "s3:GetLifecycleConfiguration"]
    files = ["s3:GetObject", "s3:GetObjectVersion", "s3:PutObject", "s3:DeleteObject"]
    only_path = {"StringLike": {"s3:prefix": path}}
    statements = [
        {"Effect": "Allow", "Action": lists, "Resource": name, "Condition": only_path},
        {"Effect": "Allow", "Action": settings, "Resource": name},
        {"Effect": "Allow", "Action": files, "Resource": f"{name}/{path}"},
        {"Effect": "Deny", "Action": "s3:DeleteObjectVersion", "Resource": f"{name}/*"},
    ]
    return {"Version": "2012-10-17", "Statement": statements}


def accepting(bucket: BucketRepository, accepted: tuple[str, ...]) -> str:
    """Return the setting that accepts the risk for one more bucket."""
    return f"pgbackrest_unprotected = {json.dumps([*accepted, bucket.name])}"


def refusal(bucket: BucketRepository, flaw: str, accepted: tuple[str, ...]) -> ClusterError:
    """Return the error for a flaw; `accepted` is the present value of pgbackrest_unprotected."""
    if isinstance(bucket, S3):
        details = json.dumps(policy(bucket), indent=2).splitlines()
        remedy = (
            f"Keep old versions for {count(bucket.retention_days, 'day')} or more, with object lock"
            " in MinIO, and give the keys only the policy above."
        )
    else:
        details = []
        remedy = "Enable versions, and use a SAS of the container with only the permissions rcwdl."
    return ClusterError(
        f"an intruder on a database host could destroy the backups in {bucket.url}: {flaw}",
        f"{remedy} {MANUAL} To accept the risk, set {accepting(bucket, accepted)}.",
        details,
    )
