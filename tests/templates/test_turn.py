"""pgha-turn runs a scheduled job on exactly one member."""

import pytest

from tests.support.rendered import text_of
from tests.support.stubs import Host

SCRIPT, BACKUP, CHECK = "/usr/local/sbin/pgha-turn", "pgbackrest-backup@full", "pgha-check@verify"
RESULT = "/var/lib/pgha/metrics/pgha_check_verify.prom"
ETCDCTL = 'case $1 in lock) shift 5; exec "$@" ;; get) cat ~/record ;; put) cat >~/record ;; esac'
LATER = 9_000_000_000


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    host.install(SCRIPT, text_of("debian", "node4", SCRIPT))
    for job in (BACKUP, CHECK):
        host.write(f"/etc/systemd/system/{job}.timer", "OnCalendar=Sun *-*-* 01:00 \n")
    host.write("record")
    host.write(RESULT, "pgha_check_success 0\n")
    host.stub("etcdctl", ETCDCTL)
    host.stub("systemd-analyze", f"echo '  Next elapse: @{LATER}'")
    host.stub("runuser", 'shift 3; exec "$@"')
    for name in ("systemctl", "curl", "sleep"):
        host.stub(name)
    return host


def starts(host, job=BACKUP):
    assert host.run(SCRIPT, "queue", job).returncode == 0
    return len(host.calls("^systemctl start"))


def test_a_job_runs_once(host):
    assert (starts(host), starts(host)) == (1, 0)
    assert host.path("record").read_text() == f"{LATER} node4 Sun *-*-* 01:00\n"


@pytest.mark.parametrize("record", ["7 node1 Sun *-*-* 01:00", f"{LATER} node1 daily", "???"])
def test_a_record_counts_only_for_its_time_and_schedule(host, record):
    host.write("record", record)
    assert starts(host) == 1


@pytest.mark.parametrize(
    ("role", "pauses"), [("replica", []), ("leader", ["sleep 10"]), ("down", ["sleep 20"])]
)
def test_replicas_queue_first(host, role, pauses):
    host.stub("curl", f"case $* in *8008/{role}*) ;; *) exit 22 ;; esac")
    host.run(SCRIPT, "queue", BACKUP)
    assert host.calls("^sleep") == pauses


def test_a_failed_backup_is_repeated_until_the_next_one_is_due(host):
    host.stub("systemctl", "exit 1")
    assert host.run(SCRIPT, "queue", BACKUP).returncode == 1
    assert host.calls("^sleep")[:3] == ["sleep 60", "sleep 120", "sleep 240"]
    assert host.path("record").read_text() == ""


def test_the_backup_after_a_gap_takes_the_lock_and_ignores_the_record(host):
    job = "pgbackrest-backup@diff"
    check = text_of("debian", "node4", "/usr/local/bin/pgha-check")
    assert f"back_up_after_gap main pgha-turn@{job}.now.service" in check
    assert host.run(SCRIPT, "queue", f"{job}.now").returncode == 0
    (call,) = host.calls("^etcdctl")
    assert call.endswith(f"/lock/backup -- systemctl start {job}.service")


def test_a_failed_check_is_recorded_with_its_result(host):
    host.stub("systemctl", "exit 1")
    assert starts(host, CHECK) == 1
    assert host.path("record").read_text().endswith("\npgha_check_success 0\n")


@pytest.mark.parametrize("success", [0, 1])
def test_the_result_of_another_member_replaces_an_older_one(host, success):
    host.write("record", f"{LATER} node1 Sun *-*-* 01:00\npgha_check_success {success}\n")
    assert starts(host, CHECK) == 0
    kept = [path.read_text() for path in host.path(RESULT).parent.iterdir()]
    assert kept == (["pgha_check_success 1\n"] if success else [])


def test_every_member_learns_which_backups_are_damaged(host):
    damaged = 'pgha_check_damaged{part="20260301-010000F"} 1\n'
    host.write("record", f"{LATER} node1 Sun *-*-* 01:00\npgha_check_success 0\n{damaged}")
    assert starts(host, CHECK) == 0
    assert host.path(RESULT).read_text() == damaged
