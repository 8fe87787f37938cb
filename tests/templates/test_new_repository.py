"""pgha-test-repositories: which repositories it tests, and how it refuses a broken one."""

import subprocess
from pathlib import Path

import pytest

from pgha.operations.util import files

MAIN = "repo1-path=/data/backups\nrepo1-cipher-pass=one\nrepo1-retention-full=7\n"
OFFSITE = "repo2-type=s3\nrepo2-s3-bucket=b\nrepo2-s3-key=k\nrepo2-retention-full=60\n"


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    """The script, with a pgBackRest whose repository 2 does not answer, and 1 has a passphrase."""
    script = files.render(
        "pgbackrest/pgha-test-repositories.j2",
        config=f"{tmp_path}/old",
        stanza="pgha",
        names=["main", "offsite"],
    )
    for name, text in {
        "test-repositories": script,
        "runuser": '#!/bin/sh\nshift 3\nexec "$@"\n',
        "pgbackrest": f"""#!/bin/sh
echo "$*" >>{tmp_path}/calls
case $* in *--repo=2*) echo 'unable to connect' >&2; exit 49 ;; esac
case $* in *=/rotated/passphrase-[23]\\ *) echo archive.info ;; esac
case $* in *repo-get*) grep -qE '/second|pass=one' "${{1#*=}}" || exit 95 ;; esac
""",
    }.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    return tmp_path


def run(directory: Path, new: str, old: str | None = None) -> subprocess.CompletedProcess[str]:
    (directory / "new").write_text(new)
    if old is not None:
        (directory / "old").write_text(old)
    return subprocess.run(
        [directory / "test-repositories", directory / "new"],
        env={"PATH": f"{directory}:/usr/bin:/bin"}, capture_output=True, text=True, timeout=30,
    )  # fmt: skip


def calls(directory: Path) -> str:
    file = directory / "calls"
    return file.read_text() if file.exists() else ""


def test_a_new_repository_that_does_not_answer_is_refused(directory: Path) -> None:
    done = run(directory, MAIN + OFFSITE, old=MAIN)
    assert done.returncode == 1
    assert "unable to connect" in done.stderr
    assert "could not read the new repository offsite" in done.stderr
    assert "--repo=1" not in calls(directory)


def test_a_new_key_counts_as_a_new_repository(directory: Path) -> None:
    assert run(directory, MAIN + OFFSITE.replace("=k", "=typo"), old=MAIN + OFFSITE).returncode == 1


def test_a_new_passphrase_needs_a_new_path(directory: Path) -> None:
    new = MAIN.replace("=one", "=two")
    assert "main has another passphrase" in run(directory, new, old=MAIN).stderr
    assert run(directory, new.replace("/backups", "/second"), old=MAIN).returncode == 0


@pytest.mark.parametrize(
    ("folder", "status"), [("", 1), ("/passphrase-2", 1), ("/passphrase-3", 0)]
)
def test_empty_hosts_refuse_a_former_passphrase(directory: Path, folder: str, status: int) -> None:
    done = run(directory, MAIN.replace("/data/backups", f"/rotated{folder}"))
    assert (done.returncode, "these secrets are outdated" in done.stderr) == (status, bool(status))


def test_a_known_repository_may_be_down(directory: Path) -> None:
    # Its number has changed as well: another repository has left the settings.
    old = MAIN + "repo2-path=/data/second\n" + OFFSITE.replace("repo2", "repo3")
    assert run(directory, MAIN + OFFSITE.replace("=60", "=30"), old).returncode == 0
    assert not calls(directory)


def test_a_new_cluster_tests_all_repositories(directory: Path) -> None:
    assert run(directory, MAIN).returncode == 0
    assert "--repo=1 " in calls(directory)
