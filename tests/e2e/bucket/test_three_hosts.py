"""The life of three hosts and a bucket of MinIO. The tests build on each other."""

import os
import re
import shutil
import time

import pytest

from tests.e2e.support import deadlines, outputs, prometheus, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import fail_once
from tests.e2e.support.buckets import SPARE, BucketCluster, backlog, replace_hosts
from tests.e2e.support.documentation import ACCIDENT
from tests.e2e.support.stores import MINIO, USER, Store

pytestmark = pytest.mark.long
NODES = ["node1", "node2", "node3"]
SHOP = BucketCluster("shop", NODES)
OUTAGE_SECONDS = 60 * int(os.environ.get("PGHA_OUTAGE_MINUTES", "0"))
JOB = "pgbackrest-backup@diff"


@pytest.fixture(scope="module", autouse=True)
def store() -> Store:
    states.enter_installed(PGHA_SHARED="1")
    replace_hosts(MINIO, "node1")  # a host without pgBackRest tests the bucket, too
    return MINIO


def test_wrong_settings_are_named_before_any_change(store: Store) -> None:
    SHOP.begin(store)
    SHOP.add_keys("main", store.keys | {"key_secret": "not the right one"})
    assert "key_secret is wrong" in SHOP.refused("pgha deploy -y")
    SHOP.add_keys("main", store.keys | {"key": USER})
    SHOP.set("pgbackrest_bucket['bucket'] = 'missing'")
    assert "the bucket does not exist" in SHOP.refused("pgha deploy -y")
    assert bed.on("node1", "ls -d /etc/pgha /usr/bin/pgbackrest", check=False) == ""


def test_the_first_deploy_is_complete(store: Store) -> None:
    SHOP.begin(store, monitoring="_nodes[-1:]")
    SHOP.set("verify_max_archive_backlog_minutes = 1")
    SHOP.run("pgha deploy -y")
    assert len(SHOP.backups()) == 1
    SHOP.run("pgha drift")
    tested = 'count(pgha_check_success{check=~"verify|restore-test"} == 1) == 6'
    bed.wait_until("the first checks", lambda: prometheus.query(tested, "node3"), deadlines.REJOIN)
    assert "has never run" not in SHOP.run("pgha check")


def start_turns(nodes: list[str]) -> float:
    """Do what the timers do when the next backup is due."""
    began = time.time()
    bed.on(nodes[0], f"{bed.ETCDCTL} del /service/shop/pgha-turns/done/{JOB}")
    for node in nodes:
        bed.on(node, f"systemctl start $(systemctl show --value -p Unit {JOB}.timer)")
    return began


def takers(nodes: list[str], since: float) -> list[str]:
    """Return the members that have completed a backup, when all have had their turn."""

    def have_ended() -> bool:
        state = f"systemctl is-active pgha-turn@{JOB}"
        return {bed.on(node, state, check=False) for node in nodes} == {"inactive"}

    bed.wait_until("the end of the turns", have_ended, deadlines.REJOIN)
    log = f"journalctl -u {JOB} --since @{since:.0f}"
    return [node for node in nodes if "new backup label" in bed.on(node, log)]


def backing_up() -> list[str]:
    state = f"systemctl is-active {JOB}"
    return [node for node in NODES if bed.on(node, state, check=False) == "activating"]


def test_one_replica_takes_a_scheduled_backup() -> None:
    count = len(SHOP.backups())
    (taker,) = takers(NODES, start_turns(NODES))
    assert (taker in SHOP.replicas(), len(SHOP.backups())) == (True, count + 1)


def test_another_member_takes_the_backup_of_a_lost_one() -> None:
    count, began = len(SHOP.backups()), start_turns(NODES)
    (lost,) = bed.wait_until("the backup", backing_up, deadlines.COMMAND)
    bed.docker("kill", bed.container(lost))
    assert len(takers([node for node in NODES if node != lost], began)) == 1
    assert len(SHOP.backups()) == count + 1
    assert "restored in" in SHOP.run("pgha backup && pgha pgbackrest info && pgha test-backup")
    bed.docker("start", bed.container(lost))
    SHOP.wait_writing()


def test_a_backup_that_a_reboot_has_ended_starts_again() -> None:
    count = len(SHOP.backups())
    start_turns(SHOP.replicas()[:1])
    (taker,) = bed.wait_until("the backup", backing_up, deadlines.COMMAND)
    bed.docker("restart", "--time", "0", bed.container(taker))
    SHOP.wait_writing()
    assert len(SHOP.backups()) == count
    bed.wait_until("its repetition", lambda: len(SHOP.backups()) > count, deadlines.REJOIN)


def test_a_restore_test_leaves_the_reserve_of_the_data_disk() -> None:
    node, work = SHOP.replicas()[0], "/data/pgha-restore-test"
    size, free = map(int, bed.on(node, f"df -m --output=size,avail {work}").split()[2:])
    room = int(bed.on(node, f"pgha-keep-reserve {work}", user="postgres"))
    assert free - room > 0.15 * size
    bed.on(node, f"mount -t tmpfs -o size=50m,uid=$(id -u postgres) small {work}")
    refusal = SHOP.refused("pgha test-backup")
    bed.on(node, f"umount {work}")
    assert "MiB are free" in refusal
    assert "restored in" in SHOP.run("pgha test-backup")


def test_tables_and_rows_come_back() -> None:
    moment = SHOP.note("kept")
    SHOP.query("INSERT INTO notes (note) SELECT 'many' FROM generate_series(1, 5000); ANALYZE")
    SHOP.query("DELETE FROM notes WHERE note = 'many'")
    undo = SHOP.run("pgha accidents").splitlines()[-1]
    assert "--lost-rows" in undo
    SHOP.run(f"{undo} --put-back -y")
    assert SHOP.last_note() == "many"
    assert "loaded into" in SHOP.run(f"pgha restore-table public.notes --at '{moment}' --load")
    SHOP.run(f"pgha restore-table public.notes --at '{moment}' --put-back -y")
    assert SHOP.last_note() == "kept"


def test_a_restore_in_place_and_its_undo() -> None:
    moment = SHOP.note("early")
    SHOP.note("late")
    bed.on("node1", f"{bed.ETCDCTL} del /service/shop/pgha-turns/done/{JOB}")
    for node in NODES:
        fail_once(node, JOB)
    began = time.time()
    (undo,) = re.findall(r"pgha restore --undo \w+", SHOP.restore(moment))
    assert SHOP.last_note() == "early"
    assert len(takers(NODES, began)) == 1
    log = bed.on(SHOP.replicas()[0], "journalctl -u patroni | grep 'has been created using'")
    assert log.endswith("pgbackrest")
    SHOP.run(f"{undo} --confirm shop")
    assert SHOP.last_note() == "late"


def test_an_outage_with_the_loss_of_the_primary_leaves_no_gap(store: Store) -> None:
    if SHOP.leader() == "node3":  # it has Prometheus
        SHOP.run("pgha switchover")
    lost, others, end = SHOP.leader(), SHOP.replicas(), time.monotonic() + OUTAGE_SECONDS
    alerts = f"{bed.CURL} {prometheus.PROMETHEUS}/api/v1/alerts"
    with store.away():
        # Far more WAL than a replica keeps for other reasons.
        for number in range(30):
            SHOP.note(f"outage {number}")
            for node in [lost, *others] if number % 5 == 4 else ():
                bed.sql(node, "CHECKPOINT")
        assert min(map(backlog, others)) >= 30
        bed.docker("kill", bed.container(lost))
        bed.wait_until("a new primary", lambda: SHOP.leader() in others, deadlines.FAILOVER)
        is_promoted = "SELECT NOT pg_is_in_recovery()"
        bed.wait_until("the promotion", lambda: SHOP.query(is_promoted) == "t", deadlines.FAILOVER)
        SHOP.note("after the failover")
        forecast = re.compile(r"fills the disk in \d")
        bed.wait_until(
            "the alert", lambda: forecast.search(bed.on("node3", alerts)), deadlines.ALERT
        )
        while time.monotonic() < end:
            SHOP.query("INSERT INTO notes (note) SELECT 'still writing' FROM pg_sleep(20)")
        print(f"{backlog(SHOP.leader())} segments have waited for the store")
    SHOP.wait_archived(*others)
    assert "no gap in" in SHOP.refused("pgha check")  # without anything of the lost primary
    assert "restored in" in SHOP.run("pgha test-backup")
    bed.docker("start", bed.container(lost))
    SHOP.wait_writing()
    SHOP.wait_archived()


def test_deleted_backups_are_restored_from_their_versions(store: Store) -> None:
    SHOP.note("before the intruder")
    moment = SHOP.intrude(store, "backup")
    store.request("/pgha/archive/shop/archive.info", "-X PUT -d ransom")
    SHOP.query("DROP TABLE notes")
    SHOP.refused("pgha restore latest --confirm shop")
    # The bucket answers that no WAL was deleted, so this needs no --anyway.
    preview = SHOP.run(f"pgha restore latest --preview --as-of {moment}")
    assert "the bucket had" not in " ".join(preview.split())
    assert "is done" in SHOP.run(f"pgha restore-table public.notes --at latest --as-of {moment}")
    SHOP.restore("latest", f"--as-of {moment}")
    assert (SHOP.last_note(), len(SHOP.backups())) == ("before the intruder", 1)


def test_a_clone_shares_the_bucket_and_is_destroyed_alone(store: Store) -> None:
    copy, backups = BucketCluster("copy", [SPARE]), SHOP.backups()
    moment = SHOP.note("original")
    copy.begin(store)
    copy.set(f"clone_source = { ({'stanza': 'shop', 'store': store.settings}) }")
    copy.add_keys("clone_source", store.keys | {"passphrase": SHOP.secrets()["backup_cipher"]})
    copy.run("pgha deploy -y")
    own = {"-c copy": "-c ../copy", "copy-node1": SPARE, ACCIDENT: moment}
    outputs.follow(copy, "clone", f'clone "{ACCIDENT}"', "--confirm copy", own)
    assert copy.last_note() == "original"
    SHOP.note("before the switchover")
    SHOP.wait_archived()
    timeline = SHOP.query("SELECT timeline_id FROM pg_control_checkpoint()")
    SHOP.run("pgha switchover")
    SHOP.note("after the switchover")
    SHOP.wait_archived()
    copy.run(f"pgha clone latest --timeline {timeline} --confirm copy")
    assert copy.last_note() == "before the switchover"
    copy.run("pgha destroy --delete-backups --confirm 'copy and its backups'")
    assert "<Key>" not in store.request("?list-type=2&prefix=pgha%2Farchive%2Fcopy%2F")
    assert bed.on(SPARE, "find /etc /usr/local -name '*pgha*' ! -path '/etc/apt/*'") == ""
    assert SHOP.backups() == backups


def test_of_two_clusters_with_one_name_only_one_writes(store: Store) -> None:
    twin = BucketCluster("twin/shop", [SPARE])
    twin.begin(store)
    assert "has backups of another cluster" in twin.refused("pgha deploy -y")
    shutil.copy(SHOP.path / "secrets.yml", twin.path)
    assert "still running" in twin.refused("pgha restore latest --new-hosts --confirm shop")
    SHOP.note("last words")
    SHOP.wait_archived()
    SHOP.power("kill")
    twin.restore("latest")
    assert twin.last_note() == "last words"
    SHOP.power("start")
    # Its replicas may not stream: they find the timelines of the twin in the archive.
    bed.wait_until("the old primary", lambda: "primary" in SHOP.running_roles(), deadlines.REJOIN)
    SHOP.query("CHECKPOINT; SELECT pg_switch_wal()")
    assert "has taken over the backups" in SHOP.refused("pgha backup")
    destroy = "pgha destroy --delete-backups --confirm 'shop and its backups'"
    assert "belong to another cluster" in SHOP.refused(destroy)
    assert backlog(SHOP.leader()) > 0
    SHOP.power("kill")


def test_new_hosts_need_only_the_bucket_and_the_secrets(store: Store) -> None:
    twin = BucketCluster("twin/shop", [SPARE])
    twin.note("all is lost")
    twin.wait_archived()
    as_of = f"--as-of {twin.intrude(store, 'backup', 'archive')}"
    replace_hosts(store, *NODES, SPARE)
    SHOP.begin(store)
    shutil.copy(twin.path / "secrets.yml", SHOP.path)
    assert "has no backups" in SHOP.refused("pgha restore latest --new-hosts --confirm shop")
    SHOP.restore("latest", f"--new-hosts {as_of}")
    assert SHOP.last_note() == "all is lost"
