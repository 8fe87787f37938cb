"""An intruder destroys what a member's keys reach in MinIO, and docs/break-in.md leads back.

The tests build on each other.
"""

import json
from typing import Any

import pytest
import yaml

from tests.e2e.support import break_in, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.break_in import HOME, PAGE, Before, Cluster
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import writing
from tests.e2e.support.stores import BUCKET, HOST, LIMITED_USER, MINIO, SECRET

pytestmark = pytest.mark.long
OLD, NEW = Cluster("shop", ["node1"]), Cluster("shop2", ["node2", "node3", "node4"])


def attack() -> None:
    """Use the keys of a member to forge, expire, overwrite and delete."""
    backrest = "cd / && pgbackrest --stanza=shop"
    expire = "--repo1-retention-full-type=count --repo1-retention-full=1 expire"
    bed.on("node1", f"{backrest} --type=full backup && {backrest} {expire}", user="postgres")
    for kind in ("archive", "backup"):
        for file in (f"{kind}.info", f"{kind}.info.copy"):
            path = f"/pgha/{kind}/shop/{file}"
            assert MINIO.request(path, "-X PUT -d forged", LIMITED_USER, SECRET) == ""
        bed.on("node1", f"{backrest} --recurse repo-rm {kind}/shop", user="postgres")


def add_keys(name: str, path: str, *without: str) -> dict[str, str]:
    """Create keys with the manual's policy for a path, less some actions."""
    policy: dict[str, Any] = json.loads(
        bed.on(HOST, "cat /etc/store/policy").replace("pgha/", f"{path}/")
    )
    for statement in policy["Statement"]:
        if statement["Effect"] == "Allow":
            statement["Action"] = [each for each in statement["Action"] if each not in without]
    bed.on(HOST, f"cat >/etc/store/{name}", stdin=json.dumps(policy))
    MINIO.client(f"admin policy create store {name} /etc/store/{name}")
    MINIO.client(f"admin user add store {name} {name}-secret")
    MINIO.client(f"admin policy attach store {name} --user {name}")
    return {"key": name, "key_secret": f"{name}-secret"}


@pytest.fixture(scope="module")
def before() -> Before:
    """Deploy and attack a cluster. Returns a time before the attack, and the rows until then."""
    states.enter_installed(PGHA_SHARED="1", PGHA_NODES="4")
    MINIO.start()
    OLD.new("pgha new shop", f"s3://{BUCKET}/pgha")
    OLD.configure(pgbackrest_bucket=MINIO.settings)
    OLD.add_keys("main", MINIO.keys)
    OLD.run("pgha deploy -y")
    with writing(OLD, OLD.proxy) as writes:
        break_in.plant(OLD)
        result = break_in.archived(OLD, writes, 0)
        attack()
    assert "<Key>" not in MINIO.request("?list-type=2&prefix=pgha%2Fbackup%2Fshop%2F")
    return result


def test_new_hosts_get_access_to_the_old_bucket(before: Before) -> None:
    bed.docker("kill", bed.container("node1"))
    MINIO.client(f"admin user remove store {LIMITED_USER}")
    reader = add_keys("reader", "pgha", "s3:PutObject", "s3:DeleteObject")
    NEW.new(printed(PAGE, "pgha new"), f"s3://{BUCKET}/second")
    NEW.configure(
        pgbackrest_bucket=MINIO.settings | {"path": "/second"},
        clone_source={"stanza": "shop", "store": MINIO.settings},
    )
    NEW.add_keys("main", add_keys("second", "second"))
    NEW.add_keys("clone_source", reader | {"passphrase": OLD.secrets()["backup_cipher"]})
    HOME.run(printed(PAGE, "shop2 deploy"))
    assert all(NEW.secrets()[name] != OLD.secrets()[name] for name in ("backup_cipher", "ca_key"))


def test_the_clone_lets_no_client_in_before_the_review(before: Before) -> None:
    break_in.require_stop_for_the_review(OLD, NEW, before[0])


def test_all_archived_rows_are_back(before: Before) -> None:
    break_in.require_rows_after_the_review(OLD, NEW, *before)


def test_nothing_that_was_planted_runs(before: Before) -> None:
    break_in.require_that_nothing_planted_runs(NEW)


def test_no_old_secret_opens_anything(before: Before) -> None:
    break_in.require_that_no_old_secret_works(OLD, NEW)
    listing = "?list-type=2&prefix=second%2F"
    assert "<Key>" in MINIO.request(listing, "", "second", "second-secret")
    assert "<Key>" not in MINIO.request(listing, "", LIMITED_USER, SECRET)


def test_the_new_cluster_is_healthy_and_serves_clients(before: Before) -> None:
    MINIO.client("admin user remove store reader")
    secrets = NEW.secrets()
    del secrets["repositories"]["clone_source"]
    (NEW.path / "secrets.yml").write_text(yaml.safe_dump(secrets))
    break_in.let_clients_in(NEW)
