"""Several repositories: each gets all WAL, and a broken one does not affect the others."""

import json
import subprocess
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal, has_segments, info, switch_wal
from tests.e2e.support.restores import CONFIRM, OLD, rows, target_between_writes, writing
from tests.e2e.support.sampling import one_of
from tests.testbed.hosts import secrets_file

pytestmark = [pytest.mark.backup, pytest.mark.long]

SECOND, SFTP = "/data/second", "/home/keeper/pgha"
USER, SECRET, CA = "keeper", "a-secret-of-the-bucket", "/etc/pgha/object-store.crt"
TIMERS = "cd /etc/systemd/system && ls pgbackrest-backup*.timer"


def on_sftp_host(shell: str) -> str:
    """Run a command on the SFTP server, a host outside the cluster, and return its output."""
    return bed.on("outsider", shell)


def test_a_new_repository_that_does_not_answer_is_refused(cluster: None) -> None:
    offsite = {"name": "offsite", "type": "s3", "endpoint": bed.OUTSIDER.address, "bucket": "b",
               "region": "eu", "uri_style": "path", "path": "/pgha", "retention_days": 60,
               "full_schedule": "Sun 05:00"}  # fmt: skip
    file = secrets_file(bed.NAME)
    before = file.read_text()
    keys = {"offsite": {"key": "k", "key_secret": "s"}}
    file.write_text(yaml.safe_dump(yaml.safe_load(before) | {"repositories": keys}))
    try:
        option = f"pgbackrest_repositories={json.dumps([offsite])}"
        run = bed.pyinfra("deploy.py", "-y", "--data", option)
    finally:
        file.write_text(before)
    assert run.code != 0
    assert "could not read the new repository offsite" in run.stderr
    assert "Connection refused" in run.stderr
    assert bed.on("node1", "ls /etc/pgha | grep pgbackrest-push", check=False) == ""
    assert "offsite" not in bed.on("pgbackrest", TIMERS)
    archive_wal()


@pytest.fixture(scope="module")
def bucket(deployed: None) -> dict[str, Any]:
    """An object store on the SFTP server. All hosts trust its certificate."""
    script = (bed.ROOT / "tests" / "testbed" / "object_store.sh").read_text()
    install = f"bash -s {bed.OUTSIDER.address} {USER} {SECRET}"
    ca = bed.on("outsider", install, stdin=script, timeout=deadlines.INSTALL)
    for host in (*bed.NODES, "pgbackrest"):
        bed.on(host, f"cat >{CA}", stdin=ca)
    return {"name": "bucket", "type": "s3", "endpoint": bed.OUTSIDER.address, "bucket": "backups",
            "region": "us-east-1", "uri_style": "path", "ca_file": CA,
            "path": "/pgha"}  # fmt: skip


@pytest.fixture(scope="module")
def options(
    deployed: None, bucket: dict[str, Any], tmp_path_factory: pytest.TempPathFactory
) -> list[str]:
    """Three additional repositories that are deployed, as options of a run."""
    key = tmp_path_factory.mktemp("sftp") / "key"
    subprocess.run(
        ["ssh-keygen", "-q", "-t", "rsa", "-m", "PEM", "-N", "", "-f", str(key)], check=True
    )
    on_sftp_host(
        "useradd -m keeper && install -d -o keeper -m 700 ~keeper/.ssh ~keeper/pgha &&"
        f" echo '{key.with_suffix('.pub').read_text().strip()}' >~keeper/.ssh/authorized_keys"
        " && chown -R keeper ~keeper"
        # Its sshd is hardened, and adds this name to those that may log in.
        " && echo 'AllowUsers keeper' >/etc/ssh/sshd_config.d/keeper.conf && systemctl reload ssh"
    )
    fingerprint = on_sftp_host("ssh-keygen -lf /etc/ssh/ssh_host_ecdsa_key.pub").split()[1]
    common = {"retention_days": 7, "full_schedule": "Sun 05:00", "incr_schedule": "hourly"}
    repositories: list[dict[str, Any]] = [
        {"name": "second", "type": "posix", "path": SECOND, **common},
        {"name": "elsewhere", "type": "sftp", "host": bed.OUTSIDER.address, "user": "keeper",
         "host_key": fingerprint, "path": SFTP, **common},
        {**bucket, **common},
    ]  # fmt: skip
    file = secrets_file(bed.NAME)
    before = file.read_text()
    keys = {
        "elsewhere": {"private_key": key.read_text(), "passphrase": "a passphrase of its own"},
        "bucket": {"key": f"test:{USER}", "key_secret": SECRET, "passphrase": "another of its own"},
    }
    file.write_text(yaml.safe_dump(yaml.safe_load(before) | {"repositories": keys}))
    options = ["--data", f"pgbackrest_repositories={json.dumps(repositories)}"]
    options += ["--data", 'pgbackrest_unprotected=["bucket"]']
    bed.deploy(*options)
    return options


@pytest.fixture
def four_repositories(cluster: None, options: list[str]) -> list[str]:
    """The same options, for a test that begins and ends with a healthy cluster."""
    return options


def checks(options: list[str]) -> dict[str, dict[str, str]]:
    run = bed.pyinfra("verify.py", "-y", "--data", "verify_format=json", *options)
    return {check["name"]: check for check in json.loads(run.stdout)["checks"]}


def backups_taken() -> set[tuple[int, str]]:
    return {(backup["database"]["repo-key"], backup["type"]) for backup in info()["backup"]}


def test_every_repository_gets_wal_and_backups(four_repositories: list[str]) -> None:
    assert {backup["database"]["repo-key"] for backup in info()["backup"]} == {1, 2, 3, 4}
    segment = switch_wal()
    for number in (1, 2, 3, 4):
        is_archived = partial(has_segments, number, segment)
        bed.wait_until(f"archiving to repository {number}", is_archived, deadlines.ARCHIVED)
    assert "aes-256-cbc" in bed.on("pgbackrest", "grep repo3-cipher-type /etc/pgbackrest.conf")
    timers = bed.on("pgbackrest", TIMERS).split()
    assert {"pgbackrest-backup-second@incr.timer", "pgbackrest-backup-elsewhere@full.timer"} <= {
        *timers
    }
    bed.on("pgbackrest", "systemctl start pgbackrest-backup-{elsewhere,bucket}@incr")
    bed.on("pgbackrest", "systemctl start pgha-check@verify{,-second,-elsewhere}")
    assert "bucket" not in bed.on("pgbackrest", "ls /etc/systemd/system/pgha-check@*")
    results = checks(four_repositories)
    assert {results[name]["status"] for name in ("backup", "wal_gaps", "backup_verify")} == {"ok"}
    assert {(number, "incr") for number in (3, 4)} <= backups_taken()
    assert bed.deploy(*four_repositories).changes == []


def test_a_broken_repository_does_not_affect_the_others(four_repositories: list[str]) -> None:
    on_sftp_host(f"mv {SFTP} {SFTP}.away && touch {SFTP}")
    try:
        segments = [switch_wal() for _ in range(12)]
        for number in (1, 2, 4):
            is_archived = partial(has_segments, number, *segments)
            bed.wait_until(f"archiving to repository {number}", is_archived, deadlines.ARCHIVED)
        bed.on("pgbackrest", "systemctl start pgbackrest-backup@diff")
        assert checks(four_repositories)["archiving"]["status"] == "failed"
    finally:
        on_sftp_host(f"rm {SFTP} && mv {SFTP}.away {SFTP}")
    is_archived = partial(has_segments, 3, *segments)
    bed.wait_until("archiving to the repaired repository", is_archived, deadlines.ARCHIVED)
    assert checks(four_repositories)["wal_gaps"]["status"] == "ok"


def test_damage_in_any_repository_is_found(four_repositories: list[str]) -> None:
    bundle = bed.on("pgbackrest", f"ls {SECOND}/backup/pgha/*F/bundle/* | head -n 1")
    bed.on("pgbackrest", f"cp {bundle} /root/bundle && printf x | dd of={bundle} bs=1 seek=2000"
           " conv=notrunc")  # fmt: skip
    try:
        bed.on("pgbackrest", "! systemctl start pgha-check@verify-second")
        assert checks(four_repositories)["backup_verify"]["status"] == "failed"
    finally:
        bed.on(
            "pgbackrest", f"cat /root/bundle >{bundle}; systemctl start pgha-check@verify-second"
        )


@pytest.mark.parametrize("repository", one_of(["second", "bucket"]))
def test_the_cluster_can_be_restored_from_an_additional_repository(
    four_repositories: list[str], repository: str
) -> None:
    with writing() as writers:
        target, committed = target_between_writes(writers)
    arguments = [*CONFIRM, "--data", f"target={target}", "--data", f"repository={repository}"]
    run = bed.pyinfra("day2/restore.py", "-y", *arguments, *four_repositories)
    try:
        assert run.code == 0, run.stderr[-6000:] + run.stdout[-6000:]
        assert f"of repository {repository}" in run.stderr
        assert rows() == committed
        assert bed.deploy(*four_repositories).changes == []
    finally:
        for node in bed.NODES:
            bed.on(node, f"rm -rf {OLD}")


def test_a_replica_is_recreated_from_the_second_repository_if_the_first_one_is_missing(
    four_repositories: list[str],
) -> None:
    replica = next(node for node in bed.NODES if node != bed.primary())
    repository = Path("/data/pgbackrest/backup")
    bed.on("pgbackrest", f"mv {repository} {repository}.away")
    try:
        bed.on(replica, "systemctl stop patroni && find /data/pgdata -mindepth 1 -delete"
               " && systemctl start patroni")  # fmt: skip
        bed.wait_until("streaming on the replica", bed.healthy, deadlines.REJOIN)
        log = bed.on(replica, "cat /var/log/pgbackrest/pgha-restore.log")
        assert "repo2: restore backup set" in log
    finally:
        bed.on("pgbackrest", f"mv {repository}.away {repository}")


def test_a_deploy_removes_the_timers_and_keys_of_a_removed_repository(
    four_repositories: list[str],
) -> None:
    remaining = four_repositories[1].partition(', {"name": "elsewhere"')[0] + "]"
    bed.deploy("--data", remaining)
    assert "second" in bed.on("pgbackrest", TIMERS)
    leftovers = "ls /etc/systemd/system /etc/pgha/pgbackrest-keys | grep elsewhere"
    assert bed.on("pgbackrest", leftovers, check=False) == ""
    assert bed.deploy("--data", remaining).changes == []
    assert "sftp" not in bed.on("node1", "cat /etc/pgbackrest.conf")


def test_the_cluster_is_restored_on_new_hosts_from_a_bucket_alone(
    cluster: None, options: list[str], bucket: dict[str, Any]
) -> None:
    """Follow "Restore onto empty hosts" in docs/restore.md."""
    offsite = json.loads(options[1].partition("=")[2])[-1] | {"path": "/lost-site"}
    setting = ("--data", f"pgbackrest_repositories={json.dumps([offsite])}", *options[2:])
    bed.deploy()
    bed.deploy(*setting)
    with writing() as writers:
        bed.wait_until("writes", lambda: len(writers[0].acknowledged) > 50, deadlines.SERVICE_BACK)
    committed, segment = {row for each in writers for row in each.acknowledged}, switch_wal()
    bed.wait_until("archiving", partial(has_segments, 2, segment), deadlines.ARCHIVED)
    ca = bed.on("pgbackrest", f"cat {CA}")
    bed.docker("rm", "--force", "--volumes", *(host.container for host in bed.HOSTS.values()))
    bed.up()
    for host in (*bed.NODES, "pgbackrest"):
        bed.on(host, f"mkdir -p /etc/pgha && cat >{CA}", stdin=ca)
    bed.deploy(*setting, "--data", "bootstrap=empty")
    bed.on("pgbackrest", "! systemctl start pgbackrest-backup-bucket@incr")  # as its timer may
    arguments = [*CONFIRM, "--data", "target=latest", "--data", f"repository={bucket['name']}"]
    run = bed.pyinfra("day2/restore.py", "-y", *arguments, *setting)
    assert run.code == 0, run.stderr[-6000:] + run.stdout[-6000:]
    assert rows() == committed
    expected = {(1, "full"), (2, "full"), (2, "incr")}
    bed.wait_until("the missed backup", lambda: expected <= backups_taken(), deadlines.REJOIN)
    bed.on("pgbackrest", "systemctl start pgha-check@{verify,restore-test}")  # waits for them
    assert bed.deploy(*setting).changes == []
