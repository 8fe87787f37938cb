"""pgha/agents/seals on real files. The intruder is a process of another user."""

import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from pgha.agents.seals import __main__ as program
from pgha.agents.seals import quarantine, repair, sealing, status, store, views
from tests.support.sealed_repository import BACKUPS, DAY, GID, HOUR, SUNDAY, UID, WAL, Host, content

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can seal files")


def size(*folders: Path) -> int:
    paths = (path for folder in folders for path in folder.rglob("*") if path.is_file())
    return sum({path.stat().st_ino: path.stat().st_size for path in paths}.values())


@pytest.fixture
def host() -> Iterator[Host]:
    """A repository of two days. pytest's own folders are closed to other users."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)
        host = Host(Path(folder, "repository"))
        list(host.live(2))
        yield host


@pytest.mark.slow
def test_a_quarter_takes_little_space_and_loses_nothing_early(host):
    states = {}
    for _ in host.live(91):
        assert host.vanished() == []
        if round((host.now - SUNDAY) / HOUR) % 72:
            continue
        assert size(host.path) <= 1.1 * size(host.path / "archive", host.path / "backup")
        newest = max(host.fulls)
        states[host.now] = {
            name: text
            for name, text in content(host.path).items()
            if newest in name or name.count("/") < 4 or Path(name).name >= host.fulls[newest][1]
            if "F" not in name.split("/")[2] or newest in name
        }
        oldest = min(at for at in states if at >= host.now - 14 * DAY)
        assert states[oldest].items() <= host.as_of(oldest).items()
    assert len(host.fulls) == 3


FORGE = f"mkdir -p {BACKUPS}/9F && cd {BACKUPS}/9F && touch -d 2001-01-01 backup.manifest; cd -;"
ATTACKS = {
    "deletes": "rm -rf ./*",
    "overwrites": "find . -type f | while read f; do echo x >$f; echo x >$f.n; mv -f $f.n $f; done",
    "truncates": "find . -type f -exec chmod u+w {} + -exec truncate -s 0 {} +",
    "hides the seals": "mv sealed .x; mkdir -p sealed/present; rm -rf archive backup",
    "swaps folders": "mv archive x; mv backup archive; mv x backup",
    "renames a stanza's folders": f"mv {WAL} {WAL}0; mv {BACKUPS}/backup.info {BACKUPS}/other",
    "replaces files by folders": 'for f in $(find . -type f); do rm -f $f; mkdir -p $f/a; done',
    "replaces folders by files": f"rm -rf {WAL} {BACKUPS}/2*; touch {WAL}",
    "forges a backup": f"{FORGE} rm -rf archive {BACKUPS}/2*",
    "backdates WAL": f"cd {WAL}/*0 && touch -d 2001-01-01 000000020000000000000001-other.zst",
    "plants oddities": f"cd {WAL}; mkfifo a; mkdir -p $(seq -s / 200); touch \"$(printf '\\377')\"",
    "closes the folders": "chmod 0 archive/shop backup .; ",
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("attack", ATTACKS)
def test_the_last_state_is_kept_for_the_whole_retention(host, attack):
    list(host.live(20))
    before, at = content(host.path), host.now
    host.now += 60
    host.intrude(ATTACKS[attack])
    for _ in range(14):
        host.seal()
        host.now += DAY - 10
    host.seal()
    assert host.as_of(at) == before


def test_a_deletion_is_reported_and_ends_with_the_retention(host):
    host.intrude("rm -rf archive/shop/* backup/shop/*")
    host.seal()
    assert host.vanished() == [host.now]
    host.now += 14 * DAY + 1
    host.seal()
    assert (host.vanished(), size(host.path)) == ([], 0)


def test_wal_that_was_archived_late_expires_without_an_alarm(host):
    list(host.live(7))
    host.write(f"{WAL}/0000000100000000/000000010000000000000001-sum.zst", "of the old primary")
    list(host.live(14))
    assert not list((host.path / WAL).glob("00000001*/*"))
    assert host.vanished() == []


def test_a_shorter_retention_frees_the_space_at_once(host):
    list(host.live(14))
    host.repository = store.Repository("main", 1, str(host.path), 1, "shop", UID, GID)
    host.intrude(f"rm -rf {BACKUPS}/{min(host.fulls)}*")
    host.seal()
    assert not list(host.path.rglob(f"{min(host.fulls)}*"))


def test_a_file_that_is_kept_open_cannot_be_changed_afterwards(host):
    path = next((host.path / WAL).rglob(f"{host.archive()}*"))
    before = content(host.path)
    writer = host.intruder(f"exec 3<>{path}; echo open; read go; echo spoiled >&3")
    assert writer.stdout.readline() == "open\n"
    assert host.seal() == []
    writer.communicate("go\n")
    assert host.as_of(host.now) == before
    assert "spoiled" in path.read_text()  # an administrator's `cp` is not cut short


@pytest.mark.parametrize("place", [f"{WAL}/link", f"{BACKUPS}/9F", "archive/shop", "sealed"])
def test_root_follows_no_link(host, place):
    outside = host.path.parent / "outside"
    host.write("../outside/backup.manifest", "of postgres, but not of the repository")
    host.intrude(f"mv {place} away; ln -s {outside} {place}; ln -s {outside}/* {WAL}/file")
    host.seal()
    assert [(path.name, path.stat().st_uid) for path in outside.iterdir()] == [
        ("backup.manifest", UID)
    ]


def test_a_hard_link_to_a_file_of_root_is_not_opened_to_the_group(host):
    secret = host.path.parent / "secret"
    secret.touch(0o600)
    os.link(secret, host.path / WAL / "secret")
    assert host.seal() == [f"could not seal '{WAL}/secret': it does not belong to postgres"]
    assert (secret.stat().st_nlink, secret.stat().st_mode & 0o777) == (2, 0o600)


def test_unfinished_files_stay_with_postgres(host):
    names = (f"{BACKUPS}/9F/bundle/1", f"{WAL}/a.pgbackrest.tmp", "backup/other/backup.info")
    for name in names:
        host.write(name, "")
    host.seal()
    assert {(host.path / name).stat().st_uid for name in names} == {UID}


def test_a_copy_without_the_links_raises_no_alarm(host):
    copy = host.path.with_name("copy")
    subprocess.run(["cp", "-a", "--no-preserve=links", host.path, copy], check=True)
    shutil.rmtree(host.path)
    copy.rename(host.path)
    assert (host.seal(), host.vanished()) == ([], [])


def test_no_pass_replaces_seals_that_it_cannot_find(host):
    shutil.chown(host.path / "sealed", UID)
    with pytest.raises(store.Problem, match="sealed is missing"):
        host.seal()


def test_stopping_keeps_the_only_copy_until_it_is_released(host):
    host.intrude("rm -rf backup")
    program.stop(host.repository)
    program.release([host.repository], host.vanished())
    program.stop(host.repository)
    assert [path.name for path in host.path.iterdir()] == ["archive"]


def test_a_lock_of_postgres_does_not_stop_a_pass(host):
    holder = host.intruder("exec 3<sealed; flock 3; echo locked; exec sleep 5")
    assert holder.stdout.readline() == "locked\n"
    host.seal()
    assert holder.poll() is None
    holder.kill()
    holder.communicate()


def test_old_files_that_are_moved_in_do_not_enter_earlier_views(host):
    host.now = time.time()
    host.write(f"{BACKUPS}/backup.history/2026/old", "is never sealed")
    host.now += HOUR
    host.seal()
    before = host.as_of(time.time())
    info = "archive/shop/archive.info"
    host.intrude(f"rm -f {info}; mv {BACKUPS}/backup.history/2026 {info}")
    host.seal()
    assert (host.path / "sealed/present" / info / "old").stat().st_mtime == host.now
    assert before[info] == host.as_of(time.time())[info]


@pytest.mark.parametrize("name", ["archive/shop/archive.info", "archive/shop/filler"])
def test_the_deletion_of_keys_or_of_a_filler_is_listed(host, name):
    host.write(name, "text")
    host.seal()
    host.intrude(f"rm -f {name}")
    host.seal()
    assert host.vanished() == [host.now]


def test_files_that_are_moved_away_and_back_keep_their_seals(host):
    before = size(host.path)
    host.intrude("mv backup away")
    host.seal()
    with store.entered(host.repository):
        status.mark_seen()
    host.intrude("mv away backup")
    assert (host.seal(), host.vanished(), size(host.path)) == ([], [], before)


def test_files_that_were_given_to_postgres_are_sealed_again(host):
    subprocess.run(["chown", "-R", str(UID), host.path / "archive"], check=True)
    host.seal()
    files = (path for path in (host.path / "archive").rglob("*") if path.is_file())
    assert {path.stat().st_uid for path in files} == {0}


def test_the_first_wal_after_a_major_upgrade_expires_without_an_alarm(host):
    list(host.live(20))
    first, second = (f"archive/shop/19-2/0000000100000000/{1:08X}{n:016X}-sum" for n in (1, 2))
    host.write(first, "before the first backup")
    host.back_up("F")
    list(host.live(1))
    host.write(second, "after it")
    host.seal()
    host.intrude(f"rm -f {first}")
    assert (host.seal(), host.vanished()) == ([], [])
    host.intrude(f"rm -f {second}")
    assert (host.seal(), host.vanished()) == ([], [host.now])


def test_the_archive_from_before_a_major_upgrade_expires_without_an_alarm(host):
    host.write(f"archive/shop/19-2/0000000100000000/{1:08X}{1:016X}-sum", "")
    host.write(f"{BACKUPS}/20231114-010000F/backup.manifest", "")
    host.seal()
    host.now += 15 * DAY
    host.intrude(f"rm -rf {WAL}")
    assert (host.seal(), host.vanished()) == ([], [])


def test_the_history_of_an_old_backup_expires_but_no_later_one(host):
    host.now += 15 * DAY
    host.write(f"{WAL}/00000003.history", "history")
    host.write(f"{WAL}/0000000300000009/{3:08X}{9:08X}{1:08X}-sum", "")
    host.seal()
    before = host.now
    host.now += HOUR
    host.intrude(f"rm -f {WAL}/00000002.history")
    assert (host.seal(), host.vanished()) == ([], [])
    assert f"{WAL}/00000002.history" in host.as_of(before)
    host.intrude(f"rm -f {WAL}/00000003.history")
    assert (host.seal(), host.vanished()) == ([], [host.now])


def test_the_files_of_a_former_passphrase_leave_without_an_alarm(host):
    label = time.strftime("%Y%m%d-%H%M%SF", time.gmtime(host.now))
    host.write(f"passphrase-2/{BACKUPS}/{label}/backup.manifest", "")
    host.seal()
    host.now += 13 * DAY
    host.write(f"{BACKUPS}/backup.info", "each expiry writes it again")
    host.seal()
    host.now += DAY
    host.intrude("rm -rf archive backup")
    assert (host.seal(), host.vanished()) == ([], [])


def test_a_quarantine_ends_all_changes_and_frees_the_reserve(host, monkeypatch):
    monkeypatch.setattr(status, "write", lambda _: None)
    before = content(host.path)
    with store.entered(host.repository):
        quarantine.fill_reserve(1)
        views.build(SUNDAY)
    host.intrude("mv sealed hidden; mkdir -p sealed/present; chmod 0 .")
    quarantine.begin(host.repository)
    host.intrude("mv sealed hidden; chmod 0 .; rm -r archive backup")
    program.run([host.repository])
    assert host.path.stat().st_mode & 0o777 == 0o750
    assert {"reserve", "as-of"}.isdisjoint(path.name for path in (host.path / "sealed").iterdir())
    assert host.vanished() == []
    assert host.as_of(host.now) == before


def test_an_unusable_repository_does_not_stop_the_quarantine(host, capsys):
    missing = replace(host.repository, name="second", directory=f"{host.path}-missing")
    with pytest.raises(store.Problem, match="no repository"):
        program.for_each([missing], quarantine.begin)
    program.for_each([missing, host.repository], quarantine.begin)
    assert "repository second" in capsys.readouterr().err
    assert host.path.stat().st_uid == 0


def test_a_folder_of_root_is_no_repository_without_the_store(host):
    other = host.path.with_name("other")
    other.mkdir(0o700)
    os.chown(other, 0, GID)
    with pytest.raises(store.Problem, match="does not belong to postgres"):
        quarantine.begin(replace(host.repository, directory=str(other)))
    assert other.stat().st_mode & 0o777 == 0o700


def test_a_view_too_many_is_refused_with_a_reason(host, monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(views, "REQUESTS", tmp_path)
    for number in range(views.MAX_REQUESTED + 1):
        (tmp_path / f"1-{SUNDAY + number}").touch()
    with store.entered(host.repository):
        views.serve_requests(1)
    assert capsys.readouterr().err.count("`pgha quarantine` again") == 1


def test_a_file_that_a_full_disk_has_left_empty_is_no_reserve(host):
    with store.entered(host.repository):
        quarantine.RESERVE.mkdir()
        (quarantine.RESERVE / "0").touch()
        quarantine.fill_reserve(0)
        assert {each.stat().st_size for each in quarantine.RESERVE.iterdir()} == {quarantine.BLOCK}


def test_a_view_has_what_had_vanished_before_its_time(host):
    before = content(host.path)
    host.intrude(f"rm -f {WAL}/*.history {WAL}/*/*[5-9A-F]-sum.zst")
    host.seal()
    assert host.as_of(host.now + HOUR) == before


def test_wal_from_during_a_long_backup_is_not_released(host):
    label = "29990101-000000F"  # a name says nothing about the time
    host.now = time.time()
    host.write(f"{BACKUPS}/{label}/bundle/1", "")
    segment = host.archive()
    host.seal()
    host.now += 5 * HOUR
    host.seal()
    host.write(f"{BACKUPS}/{label}/backup.manifest", "")
    host.seal()
    host.now += 15 * DAY
    host.intrude(f"rm -f {WAL}/*/{segment}*")
    host.seal()
    assert list((host.path / "sealed").rglob(f"{segment}*"))


def test_a_repair_gives_postgres_no_seal(host):
    secret, info = host.path.parent / "secret", host.path / "archive/shop/archive.info"
    secret.touch(0o600)
    os.link(secret, host.path / "backup/link")
    (host.path / "backup/copied").touch(0o000)
    for path in (info, host.path / WAL):
        os.chown(path, 0, 0)
    host.intrude("mv sealed hidden; ln -s ../../secret backup/symbolic")
    repair.give_back(host.repository)
    assert {path.stat().st_uid for path in (secret, *(host.path / "sealed").rglob("*"))} == {0}
    assert {(host.path / name).stat().st_uid for name in (WAL, "backup/copied")} == {UID}
    assert info.stat().st_gid == GID


def test_a_forged_passphrase_does_not_release_the_keys(host):
    host.write(f"passphrase-9/{BACKUPS}/F/backup.manifest", "")
    list(host.live(16))
    host.intrude("rm -f archive/shop/archive.info")
    host.seal()
    assert host.vanished() == [host.now]


def test_backups_from_before_the_first_pass_can_be_read_as_of_their_time(host):
    shutil.rmtree(host.path / "sealed")
    with store.entered(host.repository, may_create=True):
        pass
    host.seal()
    earlier = host.as_of(SUNDAY + HOUR)
    assert f"{BACKUPS}/backup.info" in earlier
    assert sum(name.endswith("manifest") for name in earlier) == 1


def test_a_released_timeline_and_a_replaced_segment_are_in_no_later_view(host):
    host.write(f"{WAL}/00000009.history", "stray")
    segment = next((host.path / WAL).rglob(f"{host.archive()}*"))
    host.seal()
    host.intrude(f"rm -f {WAL}/00000009.history")
    host.seal()
    program.release([host.repository], host.vanished())
    host.now += HOUR
    segment.unlink()
    host.write(str(segment.relative_to(host.path)).replace("sum", "other"), "archived again")
    host.seal()
    assert host.as_of(host.now + HOUR) == content(host.path)


def test_a_name_that_was_a_file_and_a_folder_breaks_no_view(host):
    before = content(host.path)
    for name in (f"{WAL}/x", f"{WAL}/x/y/z"):
        host.write(name, "")
        host.seal()
        host.intrude(f"rm -rf {WAL}/x")
        host.seal()
    assert before.items() <= host.as_of(host.now + HOUR).items()


def test_without_leases_copies_take_no_lasting_space_and_survive_a_repair(host, monkeypatch):
    monkeypatch.setattr(sealing, "_require_no_writer", lambda _: os.close(-1))
    path = next((host.path / WAL).rglob(f"{host.archive()}*"))
    host.seal()
    repair.give_back(host.repository)
    assert (host.seal(), host.vanished(), path.stat().st_nlink) == ([], [], 1)
    host.now += HOUR
    host.seal()
    assert path.stat().st_nlink == 2
