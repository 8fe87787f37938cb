"""Signed requests that try the settings of a bucket, and what their responses mean.

A host sends them before a deploy has installed anything there, so pgBackRest cannot do this yet.
"""

import base64
import binascii
import hashlib
import hmac
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from email.utils import format_datetime, parsedate_to_datetime
from urllib.parse import quote

from pgha.model.errors import ClusterError
from pgha.model.settings.stores import AzureStore, S3Store

KEYS_HINT = "Correct `repositories: {main: …}` in the secrets file."
SETTINGS_HINT = "Correct pgbackrest_bucket."
MISSING = "the bucket does not exist", "Create it, or correct its name in pgbackrest_bucket."
# By the error codes of S3 and Azure.
CAUSES = {
    "InvalidAccessKeyId": ("the key is unknown", KEYS_HINT),
    "SignatureDoesNotMatch": ("key_secret is wrong", KEYS_HINT),
    "AuthenticationFailed": ("the key is wrong or has expired", KEYS_HINT),
    "AuthorizationFailure": ("the key is wrong, or this host has no access", KEYS_HINT),
    "AccessDenied": (
        "the key may not list it",
        'Check the names of the bucket and the path, and see "Limit the keys" in docs/bucket.md.',
    ),
    "NoSuchBucket": MISSING,
    "ContainerNotFound": MISSING,
}
REGION_CODES = ("AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect")
SKEW_SECONDS = 900  # what S3 and Azure accept


class Unreachable(ClusterError):
    """The store has not answered, or has an error of its own. The settings may be right."""


@dataclass(frozen=True)
class Request:
    """A request for a bucket, or for the file `name` below the repository's path.

    + query: quoted, and sorted by name
    + body: whole lines, each with CRLF
    """

    method: str
    name: str = ""
    query: str = ""
    headers: Mapping[str, str] = field(default_factory=dict)
    body: str = ""


class Response(str):
    """What OpenSSL has printed. No message may quote it, since it may repeat the key."""

    def first(self, pattern: str) -> str:
        match = re.search(pattern, self, re.IGNORECASE | re.MULTILINE)
        return match[1].strip() if match else ""

    @property
    def status(self) -> str:
        return self.first(r"^HTTP/1\.\d (\d+)")

    @property
    def code(self) -> str:
        return self.first(r"<Code>(\w+)</Code>")

    @property
    def cause(self) -> str:
        return self.code or f"HTTP {self.status}"


def address(bucket: S3Store | AzureStore) -> tuple[str, int, str]:
    """Return the server of a bucket, its port, and the bucket's path there."""
    match = re.fullmatch(r"(?:https://)?([\w.-]+)(?::(\d+))?/?", bucket.endpoint)
    if not match:
        raise ClusterError(
            f"the endpoint of the bucket cannot be {bucket.endpoint!r}",
            "Use a server with HTTPS, such as s3.example.net or s3.example.net:9000.",
        )
    server, port = match[1], int(match[2] or 443)
    names = [bucket.bucket] if isinstance(bucket, S3Store) else [bucket.account, bucket.container]
    if bucket.uri_style == "host":
        server = f"{names.pop(0)}.{server}"
    return server, port, quote(f"/{'/'.join(names)}")


def listing(
    bucket: S3Store | AzureStore, keys: Mapping[str, str], stanza: str, now: datetime
) -> str:
    """Return a request for the file that shows whether a stanza exists; `now` is in UTC."""
    prefix = f"{bucket.path[1:]}/backup/{stanza}/backup.info"
    if isinstance(bucket, S3Store):
        request = Request("GET", query=f"list-type=2&prefix={quote(prefix, safe='')}")
    else:
        query = f"comp=list&prefix={quote(prefix, safe='')}&restype=container"
        headers = {} if bucket.key_type == "sas" else _azure_headers(bucket, keys, prefix, now)
        request = Request("GET", query=query, headers=headers)
    return text_of(request, bucket, keys, now)


def text_of(
    request: Request, bucket: S3Store | AzureStore, keys: Mapping[str, str], now: datetime
) -> str:
    """Return a request with S3's signature or Azure's SAS. Without keys, it is anonymous."""
    server, _, path = address(bucket)
    path += f"{bucket.path}/{request.name}" if request.name else ""
    query, headers = request.query, {"host": server, **request.headers}
    if request.body:
        digest = hashlib.md5(request.body.encode(), usedforsecurity=False).digest()
        headers["content-md5"] = base64.b64encode(digest).decode()
        headers["content-length"] = str(len(request.body))
    if keys and isinstance(bucket, S3Store):
        headers = _s3_headers(bucket, keys, replace(request, headers=headers), path, now)
    elif keys and bucket.key_type == "sas":
        query = f"{query}&{keys['key'].lstrip('?')}".lstrip("&")
    target = f"{path}?{query}" if query else path
    lines = "".join(f"{name}: {value}\n" for name, value in headers.items())
    body = request.body.replace("\r", "")  # OpenSSL adds it to each line
    return f"{request.method} {target} HTTP/1.1\n{lines}connection: close\n\n{body}"


def _s3_headers(
    bucket: S3Store, keys: Mapping[str, str], request: Request, path: str, now: datetime
) -> dict[str, str]:
    """Sign with AWS Signature Version 4."""
    stamp, body = f"{now:%Y%m%dT%H%M%SZ}", hashlib.sha256(request.body.encode()).hexdigest()
    unsorted = {**request.headers, "x-amz-content-sha256": body, "x-amz-date": stamp}
    headers = dict(sorted(unsorted.items()))
    names, scope = ";".join(headers), f"{stamp[:8]}/{bucket.region}/s3/aws4_request"
    parts = [request.method, path, request.query, *map(":".join, headers.items()), "", names, body]
    digest = hashlib.sha256("\n".join(parts).encode()).hexdigest()
    text = f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{digest}"
    signature = f"AWS4{keys['key_secret']}".encode()
    for part in (*scope.split("/"), text):
        signature = hmac.digest(signature, part.encode(), "sha256")
    login = f"Credential={keys['key']}/{scope},SignedHeaders={names},Signature={signature.hex()}"
    return {**headers, "authorization": f"AWS4-HMAC-SHA256 {login}"}


def _azure_headers(
    bucket: AzureStore, keys: Mapping[str, str], prefix: str, now: datetime
) -> dict[str, str]:
    """Sign with Azure's Shared Key. Eleven standard headers are empty."""
    headers = {"x-ms-date": format_datetime(now, usegmt=True), "x-ms-version": "2021-06-08"}
    _, _, path = address(bucket)
    resource = f"/{bucket.account}{path}\ncomp:list\nprefix:{prefix}\nrestype:container"
    text = "\n".join(["GET", *[""] * 11, *map(":".join, headers.items()), resource])
    try:
        key = base64.b64decode(keys["key"].encode(), validate=True)
    except binascii.Error:
        raise ClusterError(f"the key of {bucket.url} is not in Base64", KEYS_HINT) from None
    signature = base64.b64encode(hmac.digest(key, text.encode(), "sha256")).decode()
    return {**headers, "authorization": f"SharedKey {bucket.account}:{signature}"}


def has_stanza(bucket: S3Store | AzureStore, response: str, host: str, now: datetime) -> bool:
    """Return whether the response to `listing` has the stanza; raises ClusterError for an error."""
    answer = Response(response)
    first, status, code = answer.first, answer.status, answer.code
    failure = f"{host} could not read {bucket.url}"
    if status == "200" and first("<(ListBucketResult|EnumerationResults)"):
        return bool(first(r"(backup\.info)</(?:Key|Name)>"))
    if not status or status >= "500":
        raise _unreachable(bucket, failure, f"HTTP {status} {code}" if status else response)
    date = first(r"^date: (\w+, \d+ \w+ \d+ [\d:]+ GMT)")
    skew = (now - parsedate_to_datetime(date)).total_seconds() if date else 0
    if code == "RequestTimeTooSkewed" or abs(skew) > SKEW_SECONDS:
        raise ClusterError(
            f"{failure}: the clocks of this host and the store differ by {abs(skew) / 60:.0f} min",
            "Synchronize the clock that is wrong.",
        )
    if code in REGION_CODES:
        region = first(r"^x-amz-bucket-region: ([\w-]+)") or first(r"<Region>([\w-]+)<")
        hint = f"Use the region {region} and its endpoint in pgbackrest_bucket."
        raise ClusterError(f"{failure}: the region is wrong", hint if region else SETTINGS_HINT)
    cause, hint = CAUSES.get(code, ("the answer is no listing of a bucket", SETTINGS_HINT))
    raise ClusterError(f"{failure}: {cause} ({answer.cause})", hint)


def _unreachable(bucket: S3Store | AzureStore, failure: str, output: str) -> Unreachable:
    server, port, _ = address(bucket)
    lines = (line for line in output.splitlines() if re.search("error|no answer|^HTTP", line))
    first = next(lines, "the connection was closed")
    # OpenSSL prints thread:error:code:library:function:reason:file:line:details.
    fields = first.split(":")
    has_reason = len(fields) > 8 and fields[5] != "system lib"
    reason = fields[5] if has_reason else fields[-1]
    hint = "Check the firewall, and endpoint and uri_style in pgbackrest_bucket. It needs HTTPS."
    if "verify error" in output or (bucket.ca_file and bucket.ca_file in output):
        reason = f"could not verify its certificate: {reason}"
        hint = (
            "Put the store's CA on each host, and name that file as ca_file in pgbackrest_bucket."
        )
    return Unreachable(f"{failure} at {server}:{port}: {reason}", hint)
