"""pgha-pgbackrest-push, PostgreSQL's archive_command: one failing repository delays no other."""

import subprocess
from pathlib import Path

import pytest

from pgha.operations.util import files

# Logs the repository's number and its arguments. Fails if these match a pattern in `refused`, and
# fails once for a repository with a file `locked-<number>`, as if another host held its lock.
PGBACKREST = r"""#!/bin/sh
number=${2%.conf} number=${number##*-}
options='--stanza=pgha --config=[^ ]* \(--archive-timeout=10 \)\?'
call=$(echo "$number $*" | sed "s/$options//; s/archive-push //")
echo "$call" >>calls
if [ "$3" = archive-get ]; then
    ! echo "$call" | grep -qf refused || exit 103
    exec grep -q "$4" histories
fi
case $call in *repo-ls*)
    ! echo "$call" | grep -qf refused || exit 103
    case $call in */18-2/*) exec cat "listing-$number" ;; *) exec printf '18-2\n17-1\n' ;; esac
esac
if rm "locked-$number" 2>/dev/null; then
    echo "repo1: [LockAcquireError] unable to acquire lock on file '/tmp/pgha-archive-1.lock'"
    exit 103
fi
! echo "$call" | grep -qf refused || { cat error 2>/dev/null; exit 45; }
"""
CONTROL_DATA = """#!/bin/sh
echo "Latest checkpoint's TimeLineID:       5"
echo "Min recovery ending loc's timeline:   6"
"""
CONFLICT = "WAL file exists in the repo1 archive with a different checksum"
READY = ["000000010000000000000004", "000000010000000000000005", "00000001000000000000000A"]
LISTED = [f"{name}-{'a' * 40}.zst" for name in READY]


@pytest.fixture
def data(tmp_path: Path) -> Path:
    """A data directory with three segments to archive."""
    programs = {"pgbackrest": PGBACKREST, "pg_controldata": CONTROL_DATA, "sleep": "#!/bin/sh"}
    programs["mark-received"] = "#!/bin/sh\necho 0 mark-received >>calls"
    for name, script in programs.items():
        (tmp_path / name).write_text(script)
        (tmp_path / name).chmod(0o755)
    status = tmp_path / "pg_wal/archive_status"
    status.mkdir(parents=True)
    for name in READY:
        (status / f"{name}.ready").touch()
    return tmp_path


def push(
    data: Path, refused: str, wal: str = f"pg_wal/{READY[0]}", site_slot: str = ""
) -> tuple[int, list[str]]:
    """Return the exit status and pgBackRest's calls, sorted by repository."""
    (data / "refused").write_text(refused or "none")
    configs = [f"/etc/push-{number}.conf" for number in (1, 2, 3)]
    script = files.render(
        "pgbackrest/pgha-pgbackrest-push.j2",
        stanza="pgha",
        configs=configs,
        site_slot=site_slot,
        claim="",
        controldata="pg_controldata",
        socket_dir=data,
        mark_received="mark-received",
        received=data / "received",
    )
    done = subprocess.run(
        ["/bin/sh", "-c", script, "push", wal], cwd=data, timeout=30,
        env={"PATH": f"{data}:/usr/bin:/bin"},
    )  # fmt: skip
    return done.returncode, sorted((data / "calls").read_text().splitlines(), key=_repository)


def _repository(call: str) -> str:
    return call[0]


def test_every_repository_gets_the_segment(data: Path) -> None:
    assert push(data, "") == (0, [f"{number} pg_wal/{READY[0]}" for number in (1, 2, 3)])


def test_a_failed_repository_keeps_the_segment_and_delays_no_other(data: Path) -> None:
    status, calls = push(data, "^2")
    assert status == 1, "PostgreSQL would remove the segment"
    first, newest = (f"pg_wal/{READY[which]}" for which in (0, -1))
    assert calls == [f"1 {first}", f"1 {newest}", f"2 {first}", f"3 {first}", f"3 {newest}"]


def test_without_a_healthy_repository_nothing_newer_is_pushed(data: Path) -> None:
    status, calls = push(data, "^[123]")
    assert (status, len(calls)) == (1, 3)


def test_segments_from_patroni_bypass_the_queue(data: Path) -> None:
    (data / "error").write_text(CONFLICT)
    wal = f"/data/pgdata/pg_wal/{READY[0]}"
    status, calls = push(data, "^2", wal)
    assert status == 1
    assert calls == [f"{number} --no-archive-async {wal}" for number in (1, 2, 3)]


def test_segments_from_patroni_wait_for_the_lock(data: Path) -> None:
    """Patroni does not repeat a failed call, and rewinds the host: the segment would be lost."""
    (data / "locked-2").touch()
    wal = f"/data/pgdata/pg_wal/{READY[0]}"
    status, calls = push(data, "", wal)
    assert (status, len(calls)) == (0, 4)
    assert calls.count(f"2 --no-archive-async {wal}") == 2


def test_a_segment_does_not_wait_for_a_queue_that_has_stopped(data: Path) -> None:
    (data / "error").write_text("unable to push WAL file to the archive asynchronously after 10s")
    status, calls = push(data, "^2 pg_wal")
    assert status == 0
    assert f"2 --no-archive-async pg_wal/{READY[0]}" in calls


def test_a_history_bypasses_the_queue(data: Path) -> None:
    (data / "pg_wal/00000002.history").write_text("1\t0/B000000\tx\n")
    calls = [f"{number} --no-archive-async pg_wal/00000002.history" for number in (1, 2, 3)]
    assert push(data, "", "pg_wal/00000002.history") == (0, calls)


@pytest.mark.parametrize(
    ("listing", "refused", "released"),
    [
        (LISTED, "", READY[1:]),
        (LISTED[2:], "", READY[2:]),
        ([f"{LISTED[1]}.pgbackrest.tmp", LISTED[2].replace("-", ".partial-")], "", []),
        (LISTED, "^2.*repo-ls", []),
    ],
)
def test_received_segments_are_released_if_every_repository_has_them(
    data: Path, listing: list[str], refused: str, released: list[str]
) -> None:
    (data / "received").write_text("\n".join(READY))
    for number, names in enumerate((LISTED, listing, LISTED), 1):
        (data / f"listing-{number}").write_text("\n".join(names))
    assert push(data, refused)[0] == 0
    assert sorted(path.stem for path in data.glob("pg_wal/archive_status/*.done")) == released


def test_only_the_first_received_segment_lists_the_archive(data: Path) -> None:
    (data / "received").write_text("\n".join(READY))
    assert len(push(data, "", f"pg_wal/{READY[1]}")[1]) == 3


def test_patroni_does_not_wait_for_an_unreachable_repository_with_each_segment(data: Path) -> None:
    """It passes all segments that wait before it starts a crashed server."""
    first, second = (f"/data/pgdata/pg_wal/{name}" for name in READY[:2])
    (data / "error").write_text("unable to connect")
    push(data, "^2", first)
    status, calls = push(data, "", second)
    assert status == 1
    assert [call for call in calls if second in call] == [
        f"{number} --no-archive-async {second}" for number in (1, 3)
    ]


def test_a_refused_segment_does_not_keep_patroni_from_the_next_one(data: Path) -> None:
    (data / "error").write_text(CONFLICT)
    push(data, "^2", f"/data/pgdata/pg_wal/{READY[0]}")
    assert push(data, "", f"/data/pgdata/pg_wal/{READY[1]}")[0] == 0


@pytest.mark.parametrize(
    ("segment", "error", "status"),
    [
        ("000000040000000000000007", CONFLICT, 0),
        ("000000020000000000000005.partial", CONFLICT, 0),
        ("000000050000000000000009", CONFLICT, 0),  # promoted, but there was no checkpoint yet
        ("000000060000000000000009", CONFLICT, 1),
        ("000000060000000000000008", CONFLICT, 0),  # received by the leader of a following site
        ("000000040000000000000008", "unable to connect", 1),
    ],
)
def test_only_inherited_wal_is_skipped(data: Path, segment: str, error: str, status: int) -> None:
    """The archive keeps the version of the lost primary. Other conflicts need an administrator."""
    (data / "received").write_text("000000060000000000000008\n")
    (data / "error").write_text(error)
    assert push(data, "^1", f"pg_wal/{segment}")[0] == status


@pytest.mark.parametrize(
    ("earlier", "status", "is_pushed"),
    [
        ("000000020000000000000003", "", True),
        ("000000020000000000000003", ".done", False),
        ("000000020000000000000003", ".ready", False),
        ("000000010000000000000009", "", False),  # may be a recycled file without WAL
    ],
)
def test_a_following_site_pushes_a_segment_that_postgresql_has_not_marked(
    data: Path, earlier: str, status: str, is_pushed: bool
) -> None:
    wal, later = (f"pg_wal/00000002000000000000000{number}" for number in (4, 5))
    for name in (
        f"pg_wal/{earlier}",
        wal,
        later,
        "standby.signal",
        "pgha-archive-leads",
    ):
        (data / name).touch()
    if status:
        (data / f"pg_wal/archive_status/{earlier}{status}").touch()
    subprocess.run(["touch", "-d", "yesterday", data / "postmaster.opts"], check=True)
    (data / "postgresql.conf").write_text("primary_slot_name = 'far'")
    code, calls = push(data, earlier, wal, "far")
    first = [f"1 --no-archive-async pg_wal/{earlier}"] if is_pushed else []
    assert (code, [call for call in calls if call[0] == "1"]) == (0, [*first, f"1 {wal}"])


def test_a_following_site_pushes_several_unmarked_segments_in_a_row(data: Path) -> None:
    *earlier, wal = (f"pg_wal/00000002000000000000000{number}" for number in (2, 3, 4))
    for name in (*earlier, wal, "standby.signal"):
        (data / name).touch()
    (data / "postgresql.conf").write_text("primary_slot_name = 'far'")
    _, calls = push(data, "", wal, "far")
    assert {f"1 --no-archive-async {name}" for name in earlier} <= {*calls}


def test_a_following_site_pushes_the_copied_histories_that_its_archive_lacks(data: Path) -> None:
    names = [f"pg_wal/0000000{timeline}.history" for timeline in (2, 3, 4)]
    for name in (*names, "standby.signal", "postmaster.opts"):
        (data / name).touch()
    (data / "postgresql.conf").write_text("primary_slot_name = 'far'")
    (data / "histories").write_text("00000003.history")
    status, calls = push(data, "^2 archive-get", site_slot="far")
    pushed = [call for call in calls if "--no-archive-async" in call and "history" in call]
    assert pushed == [f"{n} --no-archive-async {name}" for n in (1, 3) for name in names[::2]]
    assert "0 mark-received" in calls, "a failed query leaves no gap"
    assert status == 0


@pytest.mark.parametrize(("refused", "numbers"), [("", (1, 2, 3)), ("^2 archive-get", (1, 3))])
def test_received_wal_gets_the_histories_that_follow_it(
    data: Path, refused: str, numbers: tuple[int, ...]
) -> None:
    """A repository that was created on timeline 2 lacks its history. Timeline 4 is a stray one."""
    *earlier, wal = (f"pg_wal/0000000{timeline}.history" for timeline in (2, 3, 4, 5))
    for name in earlier:
        (data / name).touch()
    (data / wal).write_text("1\t0/B000000\tx\n\n2\t0/C000000\tx\n\n3\t0/D000000\tx\n")
    (data / "histories").write_text("00000003.history")
    status, calls = push(data, refused, wal)
    pushed = [call for call in calls if "--no-archive-async" in call and wal not in call]
    assert (status, pushed) == (0, [f"{n} --no-archive-async {earlier[0]}" for n in numbers])


def test_an_inherited_conflict_stops_no_repository_while_another_is_down(data: Path) -> None:
    (data / "listing-1").write_text("\n".join(LISTED[:2]))
    status, calls = push(data, "^[23]\n^1 pg_wal", "pg_wal/00000006.history")
    pushed = [call for call in calls if "--no-archive-async" in call and "history" not in call]
    assert (status, pushed) == (1, [f"1 --no-archive-async pg_wal/{READY[2]}"])
    assert len(list(data.glob("pg_wal/archive_status/*.ready"))) == len(READY)
    assert (data / "pgha-archive-partly").exists()


def test_a_skipped_segment_is_logged(data: Path, capfd: pytest.CaptureFixture[str]) -> None:
    (data / "error").write_text(CONFLICT)
    push(data, "^2")
    assert f"WARNING: skipped pg_wal/{READY[0]} " in capfd.readouterr().err
