"""What real servers let different keys destroy, and whether pgha finds it out."""

import base64
import hmac
import json
from collections.abc import Sequence
from typing import Any
from urllib.parse import urlencode
from uuid import uuid4

import pytest

from pgha.facts.bucket import HttpsResponse
from pgha.model.settings import bucket_protection, bucket_requests
from pgha.model.settings.bucket_protection import DELETES, NO_VERSIONS, PROBE, Protection
from pgha.model.settings.bucket_requests import Request, Response
from pgha.model.settings.repositories import S3, Azure
from pgha.model.tls import utc_now
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.stores import AZURITE, BUCKET, KMS_KEY, MINIO, SEAWEEDFS, SECRET, USER

pytestmark = pytest.mark.long
REPOSITORY: dict[str, Any] = {"name": "main", "retention_days": 14, "full_schedule": "weekly"}
ROOT = {"key": USER, "key_secret": SECRET}
both_ways = pytest.mark.parametrize("writes", [True, False], ids=["deploy", "check"])


@pytest.fixture(scope="module", autouse=True)
def _servers() -> None:
    states.enter_bare(PGHA_SHARED="1")
    for store in (MINIO, SEAWEEDFS, AZURITE):
        store.start()


def examine(bucket: S3 | Azure, keys: dict[str, str], writes: bool = True) -> Protection:
    def send(request: Request, is_anonymous: bool = False) -> Response:
        text = bucket_requests.text_of(request, bucket, {} if is_anonymous else keys, utc_now())
        command = HttpsResponse().command(*bucket_requests.address(bucket)[:2], bucket.ca_file)
        return Response(bed.on("node3", str(command), stdin=text))

    return bucket_protection.examine(bucket, keys, send, writes)


def new_bucket(options: str = "--with-lock") -> S3:
    name = uuid4().hex
    MINIO.client(f"mb {options} store/{name}")
    return S3.model_validate(MINIO.settings | REPOSITORY | {"bucket": name})


def keys_for(bucket: S3, more: Sequence[str] = (), reads_settings: bool = True) -> dict[str, str]:
    """Return keys with the printed policy; earlier releases did not let them read settings."""
    policy: Any = bucket_protection.policy(bucket)
    if not reads_settings:
        del policy["Statement"][1]
    if more:
        resource = f"arn:aws:s3:::{bucket.bucket}"
        policy["Statement"].append({"Effect": "Allow", "Action": more, "Resource": resource})
    MINIO.add_policy(bucket.bucket, json.dumps(policy))
    MINIO.add_user(bucket.bucket, SECRET, bucket.bucket)
    return {"key": bucket.bucket, "key_secret": SECRET}


def probes(bucket: S3) -> int:
    return MINIO.client(f"ls --recursive --versions store/{bucket.bucket}").count("pgha-")


def test_the_policy_protects_and_one_probe_is_enough() -> None:
    bucket = new_bucket().model_copy(update={"kms_key": KMS_KEY})
    keys = keys_for(bucket)
    for writes, count in ((False, 0), (True, 1), (True, 1), (False, 1)):
        protection = examine(bucket, keys, writes)
        assert (protection.flaw, protection.doubt, probes(bucket)) == ("", "", count)
        assert "never expire" in protection.expiry
    assert "SSE-KMS" in MINIO.client(f"stat store/{bucket.bucket}/pgha/{PROBE}")


def test_only_a_deploy_can_test_keys_that_cannot_read_the_settings() -> None:
    bucket = new_bucket()
    keys = keys_for(bucket, reads_settings=False)
    assert "cannot read when" in examine(bucket, keys).expiry
    assert "versioning" in examine(bucket, keys, writes=False).doubt


@both_ways
def test_unlimited_keys_can_delete_versions(writes: bool) -> None:
    bucket = new_bucket()
    assert (examine(bucket, ROOT, writes), probes(bucket)) == (Protection(DELETES), 0)
    MINIO.client(f"retention set --default compliance 1d store/{bucket.bucket}")
    assert examine(bucket, ROOT, writes) == Protection(DELETES)


@pytest.mark.parametrize(("reads_settings", "writes"), [(True, True), (True, False), (False, True)])
@pytest.mark.parametrize("is_suspended", [False, True])
def test_a_bucket_without_versions(is_suspended: bool, reads_settings: bool, writes: bool) -> None:
    bucket = new_bucket("--with-versioning" if is_suspended else "")
    if is_suspended:
        MINIO.client(f"version suspend store/{bucket.bucket}")
    keys = keys_for(bucket, reads_settings=reads_settings)
    for _ in range(2):
        assert examine(bucket, keys, writes) == Protection(NO_VERSIONS)
    assert probes(bucket) <= is_suspended


@both_ways
def test_minio_needs_object_lock(writes: bool) -> None:
    bucket = new_bucket("--with-versioning")
    assert "has no object lock" in examine(bucket, keys_for(bucket), writes).flaw


@pytest.mark.parametrize(
    ("action", "flaw"),
    [
        ("s3:PutBucketVersioning", "versioning"),
        ("s3:PutLifecycleConfiguration", "lifecycle rules"),
        ("s3:PutBucketPolicy", "policy"),
    ],
)
def test_keys_that_can_change_the_bucket_leave_it_unchanged(action: str, flaw: str) -> None:
    bucket = new_bucket()
    place = f"store/{bucket.bucket}"
    MINIO.client(f"ilm rule add --noncurrent-expire-days 30 {place}")
    MINIO.client(f"anonymous set download {place}/public")
    shown = ("ilm rule export", "version info", "anonymous get-json")
    before = [MINIO.client(f"{each} {place}") for each in shown]
    assert examine(bucket, keys_for(bucket, [action])).flaw.endswith(f"the bucket's {flaw}")
    assert [len(MINIO.client(f"{each} {place}")) for each in shown] == [*map(len, before)]


@pytest.mark.parametrize(
    ("rule", "flaw", "expiry"),
    [
        ("--noncurrent-expire-days 14", "", "after 14 days"),
        ("--noncurrent-expire-days 13", "after 13 days, but the retention is 14 days", ""),
        ("--noncurrent-expire-days 1 --prefix pgha/archive", "after 1 day,", ""),
        ("--noncurrent-expire-days 1 --prefix pgha2", "", "never expire"),
        ("--noncurrent-expire-newer 3", "after 0 days", ""),
        ("--expire-delete-marker", "", "never expire"),
    ],
)
def test_a_lifecycle_rule_must_cover_the_retention(rule: str, flaw: str, expiry: str) -> None:
    bucket = new_bucket()
    MINIO.client(f"ilm rule add {rule} store/{bucket.bucket}")
    protection = examine(bucket, keys_for(bucket))
    assert (bool(protection.flaw), protection.doubt) == (bool(flaw), "")
    assert flaw in protection.flaw
    assert expiry in protection.expiry


@both_ways
def test_wrong_keys_and_an_outage_are_no_protection(writes: bool) -> None:
    bucket = new_bucket()
    assert examine(bucket, ROOT | {"key_secret": "wrong"}, writes).doubt
    closed = bucket.model_copy(update={"endpoint": f"{bed.OUTSIDER.address}:1"})
    assert examine(closed, ROOT, writes) == Protection(doubt="the bucket does not answer")


def test_seaweedfs_keeps_no_versions() -> None:
    bucket = S3.model_validate(SEAWEEDFS.settings | REPOSITORY)
    assert examine(bucket, SEAWEEDFS.keys) == Protection(NO_VERSIONS)


def sas(permissions: str) -> dict[str, str]:
    """Return a SAS of Azurite's container."""
    end, version = "2099-01-01T00:00:00Z", "2021-06-08"
    fields = [permissions, "", end, f"/blob/{USER}/{BUCKET}", "", "", "", version, "c", *[""] * 7]
    signature = hmac.digest(base64.b64decode(SECRET), "\n".join(fields).encode(), "sha256")
    token = {"sp": permissions, "se": end, "sv": version, "sr": "c"}
    return {"key": urlencode({**token, "sig": base64.b64encode(signature)})}


def test_azure() -> None:
    shared = Azure.model_validate(AZURITE.settings | REPOSITORY)
    assert examine(shared, AZURITE.keys).flaw == "the key of the account can delete versions"
    limited = shared.model_copy(update={"key_type": "sas"})
    assert examine(limited, sas("rcwdxl")).flaw == "the SAS can delete versions"
    for writes in (True, False):
        assert examine(limited, sas("rcwdl"), writes) == Protection(NO_VERSIONS)
