"""Root never follows a path that a service user controls."""

import os
import pwd
import re
import subprocess
import tempfile
from pathlib import Path

import pytest
from pyinfra_testing.util import get_command_string  # type: ignore[import-untyped]

from pgha.facts.as_owner import AS_OWNER
from tests.support import harness
from tests.support.cases import CASES, operation_of, read_case

pytestmark = pytest.mark.slow

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
USER = "nobody"
# What service users own with the default settings, on Debian and on Enterprise Linux.
SERVICE_DIRECTORIES = (
    "/var/lib/postgresql", "/var/lib/pgsql", "/var/lib/etcd", "/var/spool/pgbackrest",
    "/var/log/pgbackrest", "/var/lib/pgha/metrics", "/run/postgresql", "/run/pgbouncer",
    "/data/pgdata", "/data/pgdata.restore", "/data/pgdata.restored", "/data/pgbackrest",
    "/data/pgha-restore-test",
)  # fmt: skip
BELOW = re.compile(rf"(?<![\w=/.-])({'|'.join(map(re.escape, SERVICE_DIRECTORIES))})/[^\s/]")
# Ends a simple command in a shell script.
SEPARATOR = re.compile(r"&&|\|\||[;|\n]|\$\(|\b(?:then|do|else|if|while|until|!)\b|[{(]\s")
# These run everything that follows as another user, or only name paths.
SAFE = re.compile(r"(\w+ )?as_owner |runuser |systemd-run |for |echo ")


@pytest.fixture
def home(tmp_path: Path) -> Path:
    """A directory that belongs to a service user, below directories of root."""
    for directory in (tmp_path, *tmp_path.parents):
        if directory == Path(tempfile.gettempdir()):
            break
        directory.chmod(0o755)
    home = tmp_path / "home"
    home.mkdir()
    os.chown(home, pwd.getpwnam(USER).pw_uid, -1)
    return home


def sh(script: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Run a script after the definition of as_owner."""
    return subprocess.run(
        ["sh", "-c", AS_OWNER + script], input=stdin, capture_output=True, text=True
    )


def test_nothing_runs_if_the_command_before_the_definitions_fails() -> None:
    done = subprocess.run(["sh", "-c", f"false && {AS_OWNER}echo ran"], capture_output=True)
    assert (done.returncode, done.stdout) == (1, b"")


@needs_root
def test_the_owner_of_the_first_directory_that_is_not_roots_runs_the_command(home: Path) -> None:
    def user(path: object) -> str:
        return sh(f"as_owner sh -c 'id -un' {path}").stdout.strip()

    assert [user(path) for path in ("/etc/x", home, f"{home}/")] == ["root", "root", USER]
    (home / "roots").mkdir()  # the owner of `home` can replace it
    assert [user(home / path) for path in ("x", "missing/x", "roots/x")] == [USER] * 3


@needs_root
def test_root_also_acts_below_directories_of_the_user_who_deploys(home: Path) -> None:
    done = sh(f"export SUDO_USER={USER}; as_owner sh -c 'id -un' {home}/x")
    assert done.stdout.strip() == "root"


@needs_root
def test_an_existing_directory_is_changed_by_its_owner(home: Path) -> None:
    assert sh(f"as_owner install -d -m 710 {home}").returncode == 0
    done = sh(f"as_owner install -d -o daemon {home}")
    assert (home.owner(), home.stat().st_mode & 0o777) == (USER, 0o710)
    assert f"HINT: {USER} owns {home}, so this ran as {USER}" in done.stderr


@needs_root
def test_a_file_arrives_over_stdin_with_owner_and_mode(home: Path) -> None:
    install = f"as_owner install -D -o {USER} -m 600 /dev/stdin {home}/.ssh/authorized_keys"
    done = sh(install, stdin="content\n")
    assert done.returncode == 0, done.stderr
    file = home / ".ssh/authorized_keys"
    assert (file.read_text(), file.owner(), file.stat().st_mode & 0o777) == (
        "content\n",
        USER,
        0o600,
    )


@needs_root
def test_a_directory_on_nfs_is_used_even_if_root_may_not_write_there(home: Path) -> None:
    home.chmod(0o700)
    # With these capabilities dropped, root has no more rights than on NFS with root_squash.
    squashed = ["setpriv", "--bounding-set", "-chown,-dac_override,-dac_read_search,-fowner"]
    assert subprocess.run([*squashed, "touch", f"{home}/file"], capture_output=True).returncode != 0
    script = (
        f"as_owner install -d -o {USER} -m 750 {home}"
        f" && as_owner install -D -o {USER} -m 640 /dev/stdin {home}/archive/info"
    )
    done = subprocess.run(
        [*squashed, "sh", "-c", AS_OWNER + script], input=b"x", capture_output=True
    )
    assert done.returncode == 0, done.stderr
    assert (home / "archive/info").read_text() == "x"


@needs_root
@pytest.mark.parametrize(
    "command",
    [
        f"install -d -o {USER} -m 700 {{home}}/link",
        f"install -o {USER} -m 600 /dev/null {{home}}/link/file",
        "rm -rf {home}/link/secret",
        "mv -f {home}/link/secret {home}/link/moved",
        "cat {home}/link/secret",
    ],
)
def test_a_planted_link_leads_to_nothing(home: Path, tmp_path: Path, command: str) -> None:
    target = tmp_path / "root's"
    target.mkdir(mode=0o755)
    (target / "secret").write_text("secret\n")
    (target / "secret").chmod(0o600)
    (home / "link").symlink_to(target)
    done = sh(f"as_owner {command.format(home=home)}")
    assert done.returncode != 0
    assert "secret\n" not in done.stdout
    assert [path.name for path in target.iterdir()] == ["secret"]
    assert (target.owner(), target.stat().st_mode & 0o777) == ("root", 0o755)


def unsafe_parts(script: str) -> list[str]:
    """Return the commands that root runs on a path below a directory of a service user."""
    without_scripts = re.sub(r"'[^']*'", "''", script)
    parts = [part.strip() for part in SEPARATOR.split(without_scripts)]
    return [part for part in parts if BELOW.search(part) and not SAFE.match(part)]


def test_unsafe_commands_are_found() -> None:
    for script in (
        "true && chown postgres /var/lib/postgresql/.ssh",
        'x=$(cat /data/pgdata/PG_VERSION) && echo "$x"',
        "{ mv -T /data/pgdata.restore/data /data/pgdata; }",
    ):
        assert unsafe_parts(script), script
    assert not unsafe_parts("as_owner rm -f /data/pgdata.restore/plan && rm -f /etc/x")


@pytest.mark.parametrize("path", CASES, ids=lambda path: f"{path.parent.name}-{path.stem}")
def test_no_operation_lets_root_touch_a_service_directory(path: Path) -> None:
    outcome = harness.run(operation_of(path), read_case(path))
    for command in outcome.commands:
        assert not unsafe_parts(str(get_command_string(command)).replace(AS_OWNER, ""))


@pytest.mark.parametrize(
    "path", sorted((Path(__file__).parent / "cases").glob("*/*.yaml")), ids=lambda path: path.stem
)
def test_no_fact_lets_root_read_a_service_directory(path: Path) -> None:
    command = read_case(path)["command"]
    assert not unsafe_parts(command)
