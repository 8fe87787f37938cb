"""What real servers answer to wrong settings, and how a deploy names it."""

from datetime import timedelta

import pytest

from pgha.facts.bucket import HttpsResponse
from pgha.model.errors import ClusterError
from pgha.model.settings import bucket_requests
from pgha.model.settings.stores import AzureStore, S3Store
from pgha.model.tls import utc_now
from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.stores import ADDRESS, AZURITE, MINIO, SEAWEEDFS, USER, Store

pytestmark = pytest.mark.long
OF_S3 = [
    ({"key": "unknown"}, "the key is unknown"),
    ({"key_secret": "wrong"}, "key_secret is wrong"),
    ({"bucket": "missing", "key": USER}, "the bucket does not exist"),
    ({"hours": "1"}, "the clocks of this host and the store differ by 60 min"),
]


@pytest.fixture(scope="module", autouse=True)
def _servers() -> None:
    states.enter_bare(PGHA_SHARED="1")
    for store in (MINIO, SEAWEEDFS, AZURITE):
        store.start()


@pytest.mark.parametrize(
    ("store", "wrong", "cause"),
    [
        *((store, *case) for store in (MINIO, SEAWEEDFS) for case in OF_S3),
        (MINIO, {"path": "/other"}, "the key may not list it"),
        (MINIO, {"region": "us-west-2"}, "Use the region eu-test-1"),
        (MINIO, {"endpoint": f"{ADDRESS}:1"}, "Connection refused"),
        (MINIO, {"ca_file": None}, "could not verify its certificate: self-signed"),
        (MINIO, {"ca_file": "/etc/missing.crt"}, "could not verify its certificate"),
        (AZURITE, {"key": "d3Jvbmc="}, "the key is wrong"),
        (AZURITE, {"container": "missing"}, "the bucket does not exist"),
    ],
)
def test_the_cause_is_named(store: Store, wrong: dict[str, str], cause: str) -> None:
    settings = {name: wrong.get(name, value) for name, value in store.settings.items()}
    bucket = (AzureStore if store is AZURITE else S3Store).model_validate(settings)
    now = utc_now() + timedelta(hours=int(wrong.get("hours", 0)))
    request = bucket_requests.listing(bucket, store.keys | wrong, "shop", now)
    command = HttpsResponse().command(*bucket_requests.address(bucket)[:2], bucket.ca_file)
    response = bed.on("node3", str(command), stdin=request)
    with pytest.raises(ClusterError, match=cause):
        bucket_requests.has_stanza(bucket, response, "node3", now)
