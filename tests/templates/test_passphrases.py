"""pgha-switch-passphrase and pgha-expire-passphrases, with a stand-in for pgBackRest."""

import subprocess
import time

import pytest

from pgha.model.secrets import overlays
from pgha.operations.pgbackrest.passphrases import EXPIRE, EXPIRED, PAUSED, SWITCH
from tests.support import rendered
from tests.support.stubs import Host

INFO = """n=${3##*-}
case $* in *info) cat ~/info-${n%.d} ;; *--recurse*) [ ! -e ~/down ] ;; esac"""
SEALS = "/data/pgbackrest/sealed"


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path)
    for path, text in rendered.rotated(pgbackrest_retention_days=14).items():
        host.install(path, text)
    host.stub("runuser", 'shift 3; exec "$@"')
    host.stub("pgbackrest", INFO)
    host.stub("systemctl", "echo 0")
    host.stub("sleep")
    host.write("/etc/systemd/system/pgbackrest-backup@.service")
    host.write(f"{SEALS}/present/other")
    return host


def backed_up(host, passphrase, *days):
    stops = (f'{{"timestamp":{{"stop":{int(time.time() - 86400 * each)}}}}}' for each in days)
    host.write(f"info-{passphrase}", ",".join(stops))


def removed(host):
    calls = host.calls("^pgbackrest .*--recurse repo-rm backup/pgha")
    return [call.partition("--repo1-path=")[2].split()[0] for call in calls]


def kept(host):
    return sorted(path.name for path in host.path(overlays.DIRECTORY).glob("*.d"))


@pytest.mark.parametrize(
    ("second", "third", "count"),
    [((), (), 0), ((14.01,), (1,), 0), ((15, 2), (1,), 1), ((), (1, 15), 2)],
)
def test_backups_expire_when_a_later_one_is_older_than_the_retention(host, second, third, count):
    backed_up(host, 2, *second)
    backed_up(host, 3, *third)
    assert host.run(EXPIRE).returncode == 0
    assert removed(host) == ["/data/pgbackrest", "/data/pgbackrest/passphrase-2"][:count]
    assert kept(host) == ["main-1.d", "main-2.d", "main-3.d"][count:]
    assert host.path(overlays.path("main", 1) + EXPIRED).exists() == bool(count)


def test_until_then_they_expire_one_by_one(host):
    backed_up(host, 1, 20, 15, 8)
    assert host.run(EXPIRE).returncode == 0
    (call,) = host.calls("^pgbackrest .* expire$")
    assert "--repo1-path=/data/pgbackrest " in call


@pytest.mark.parametrize("batch", ["present", "vanished/7"])
def test_a_passphrase_stays_while_the_seals_have_its_backups(host, batch):
    backed_up(host, 3, 15)
    host.write(f"{SEALS}/{batch}/passphrase-2/backup/pgha/1F/backup.manifest")
    assert (host.run(EXPIRE).returncode, kept(host)) == (0, ["main-2.d", "main-3.d"])
    host.path(SEALS).rename(host.path("hidden"))
    assert (host.run(EXPIRE).returncode, kept(host)) == (0, ["main-2.d", "main-3.d"])


def test_a_passphrase_stays_until_its_backups_are_removed(host):
    host.write("down")
    assert (host.run(EXPIRE, "all").returncode, len(kept(host))) == (1, 3)


def test_an_overlay_of_another_repository_removes_nothing(host):
    for file in host.path(overlays.DIRECTORY).glob("*.d/*"):
        file.write_text(file.read_text().replace("repo1-", "repo2-"))
    host.run(EXPIRE, "all")
    assert host.calls("repo-rm") == []


def switch(host, new):
    files = host.write("config", "repo1-path=/backups\n"), host.write("new", new)
    return host.run(SWITCH, *files).returncode, [c.split()[-1] for c in host.calls("^pgbackrest")]


def test_the_passphrase_changes_only_after_running_pushes(host):
    new = "repo1-path=/backups/passphrase-2\n"
    push = "until grep -q ^timeout ~/calls; do /bin/sleep .05; done; cp ~/config ~/seen"
    host.stub("pgrep", "cat ~/pid")
    host.stub("timeout", 'exec /usr/bin/timeout "$@"')
    start = f"({push}) >/dev/null 2>&1 & echo $! >~/pid"
    subprocess.run(["sh", "-c", start], env=host.environment, check=True)
    assert switch(host, new) == (0, ["stop", "start"])
    assert host.path("seen").read_text() == "repo1-path=/backups\n"
    assert host.path("config").read_text() == new


def test_archiving_continues_with_the_old_passphrase_if_a_push_hangs(host):
    host.stub("pgrep", "echo 7")
    host.stub("timeout", "exit 124")
    assert switch(host, "repo1-path=/backups/passphrase-2\n") == (1, ["stop", "start"])
    assert host.path("config").read_text() == "repo1-path=/backups\n"


def test_archiving_continues_after_a_switch_that_was_killed(host):
    host.stub("pgrep")
    host.stub("sleep", "kill -KILL $PPID")
    assert switch(host, "repo1-path=/backups/passphrase-2\n") == (-9, ["stop"])
    assert host.run(SWITCH).returncode == 0
    assert host.calls("^pgbackrest") == ["pgbackrest --config=/config --stanza=pgha start"]
    assert not host.path(PAUSED).exists()


def test_another_change_does_not_pause_archiving(host):
    assert switch(host, "repo1-path=/backups\nprocess-max=9\n") == (0, [])
