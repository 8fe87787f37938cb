"""pgha-ssh-filter, the forced command of SSH keys for backups: what it runs and what it refuses."""

import subprocess
from pathlib import Path

import pytest

from pgha.model.secrets import overlays, passphrase_folder
from pgha.operations.util import files

# The calls that pgBackRest 2.60 sends.
COMMON = (
    "--exec-id=1234-5f6a7b8c --log-level-console=off --log-level-file=off"
    " --log-level-stderr=error --pg1-path=/data/pgdata --process=0"
)
DATABASE = f"pgbackrest {COMMON} --remote-type=repo --repo=1 --stanza=shop-2"
REPOSITORY = (
    f"pgbackrest --lock=shop-2-backup-1.lock {COMMON} --pg1-port=5432"
    " --pg1-socket-path=/run/postgresql --remote-type=pg --stanza=shop-2"
)
VIEWS = "/data/repo/sealed/as-of"


def rendered(views: str = VIEWS, folder: str = "/missing") -> str:
    return files.render(
        "pgbackrest/pgha-ssh-filter.j2", stanza="shop-2", reader_config="/r.conf",
        views={1: views}, requests=folder, overlays={1: f"{folder}/main-$passphrase.d"},
    )  # fmt: skip


@pytest.fixture
def script(tmp_path: Path) -> Path:
    """Return the script with `echo` instead of pgBackRest."""
    text = rendered()
    assert text.count("/usr/bin/pgbackrest $") == 1
    path = tmp_path / "filter"
    path.write_text(text.replace("/usr/bin/pgbackrest $", "/bin/echo ran $"))
    return path


def request(script: Path, role: str, command: str | None) -> tuple[int, str]:
    """Return the exit status and the standard output."""
    environment = {"HOME": "/home/x", "SSH_CONNECTION": "10.0.0.11 1 10.0.0.41 22"}
    if command is not None:
        environment["SSH_ORIGINAL_COMMAND"] = command
    done = subprocess.run(
        ["/bin/sh", str(script), role], env=environment, capture_output=True, text=True
    )
    assert done.returncode == 0 or "this key is for pgBackRest only: " in done.stderr
    return done.returncode, done.stdout


@pytest.mark.parametrize(
    ("role", "command"),
    [
        *(("database", f"{DATABASE} {name}:remote") for name in
          ("archive-get", "archive-push", "check", "info", "repo-ls", "restore")),
        *(("repository", f"{REPOSITORY} {name}:remote") for name in
          ("backup", "check", "stanza-create", "stanza-upgrade", "stanza-delete")),
        ("database", f"{DATABASE} --repo1-path={VIEWS}/1800000000 restore:remote"),
        ("database", f"{DATABASE} --repo1-path={VIEWS}/1800000000/passphrase-2 restore:remote"),
        ("database", f"{DATABASE} --config-include-path={overlays.path('main', 1)} restore:remote"),
        ("database", f"/usr/bin/{DATABASE} --archive-async archive-push:remote"),
        ("database", f"{DATABASE} --buffer-size=1MiB --io-timeout=2m restore:remote"),
        ("database", f"{DATABASE} --no-log-timestamp --no-sck-keep-alive check:remote"),
    ],
)  # fmt: skip
def test_pgbackrests_own_calls_run_unchanged(script: Path, role: str, command: str) -> None:
    words = command.split(" ", 1)[1]
    assert request(script, role, command) == (0, f"ran {words}\n")


def test_readers_calls_use_the_readers_configuration(script: Path) -> None:
    for name in ("archive-get", "info", "repo-get", "repo-ls", "restore"):
        command = f"{DATABASE} {name}:remote"
        words = command.split(" ", 1)[1]
        assert request(script, "reader", command) == (0, f"ran --config=/r.conf {words}\n")


@pytest.mark.parametrize(
    ("role", "command"),
    [
        ("database", None),
        ("database", ""),
        ("database", "  "),
        ("database", "id"),
        ("database", "/home/x/pgbackrest info:remote"),
        ("database", "pgbackrest"),
        ("database", DATABASE),
        ("database", f"{DATABASE} info"),
        ("database", "pgbackrest --stanza=shop-2 --dry-run expire"),
        ("database", "pgbackrest --remote-type=repo --stanza=shop-2 expire"),
        *(("database", f"{DATABASE} {name}:remote") for name in
          ("backup", "expire", "stanza-create", "stanza-delete", "repo-rm", "repo-put", "annotate",
           "verify")),
        ("database", f"{DATABASE} archive-push:local"),
        ("database", f"{DATABASE} archive-push:remote expire:remote"),
        ("database", f"{DATABASE} archive-push:remote --config=/tmp/x"),
        ("database", f"pgbackrest {COMMON} archive-push:remote"),
        # Would read the repository host's own files as if they were a data directory.
        ("database", f"pgbackrest {COMMON} --remote-type=pg restore:remote"),
        ("database", f"{DATABASE} --remote-type=pg restore:remote"),
        *(("database", f"{DATABASE} {option} info:remote") for option in
          ("--config=/tmp/x", "--config-path=/tmp", "--config-include-path=/tmp",
           "--cmd-ssh=/tmp/x", "--repo1-path=/tmp", "--repo2-path=/tmp", "--log-path=/tmp",
           "--lock-path=/tmp", "--lock=/tmp/x", "--lock=../../x", "--spool-path=/tmp",
           f"--config-include-path={overlays.DIRECTORY}/../../../tmp/x.d",
           "--repo1-path=/tmp/passphrase-2", f"--repo1-path={VIEWS}/1800000000/passphrase-2/..",
           "--no-config", "--pg2-host-cmd=/tmp/x", "--", "-",
           "--stanza=shop", "--stanza=shop-22", "-x")),
        *(("database", f"{DATABASE} info:remote{more}") for more in
          ("; id", "|id", "&id", "\nid", " `id`", " $(id)", " $HOME", " *", " >/tmp/x", " \\", "'",
           '"', "\t", "\x7f", "é")),
        *(("reader", f"{DATABASE} {name}:remote") for name in
          ("archive-push", "check", "expire", "repo-put", "repo-rm", "stanza-create")),
        ("reader", f"{DATABASE} --config=/tmp/x info:remote"),
        ("repository", f"{REPOSITORY} archive-push:remote"),
        ("repository", f"{REPOSITORY} restore:remote"),
        ("repository", f"{DATABASE} backup:remote"),
        ("repository", "sh -c id"),
        ("", f"{DATABASE} info:remote"),
        ("stranger", f"{DATABASE} info:remote"),
    ],
)  # fmt: skip
def test_other_commands_are_refused(script: Path, role: str, command: str | None) -> None:
    assert request(script, role, command) == (1, "")


@pytest.mark.parametrize(("newest", "folder"), [(1, ""), (10, "/passphrase-10")])
def test_a_view_is_read_with_the_passphrase_of_its_newest_backup(tmp_path, newest, folder):
    view, script = tmp_path / "1800000000", tmp_path / "filter"
    (view / "passphrase-11/backup/shop-2/1F").mkdir(parents=True)  # unfinished
    for number in range(1, newest + 1):
        (backup := Path(f"{view}{passphrase_folder(number)}/backup/shop-2/1F")).mkdir(parents=True)
        (backup / "backup.manifest").touch()
        (tmp_path / f"main-{number}.d").mkdir()
    text = rendered(str(tmp_path), str(tmp_path)).replace("sleep 1", "break")
    script.write_text(text.replace("/usr/bin/pgbackrest $", "/bin/echo $"))
    assert request(script, "reader", "as-of 1 1800000000") == (0, f"{view}{folder}\n")
    _, words = request(script, "reader", f"{DATABASE} --repo1-path={view}{folder} info:remote")
    assert f"--config-include-path={tmp_path}/main-{newest}.d" in words.split()


def test_environment_variables_do_not_reach_pgbackrest(tmp_path: Path) -> None:
    text = rendered()
    path = tmp_path / "filter"
    path.write_text(text.replace("/usr/bin/pgbackrest $", "/usr/bin/env; : $"))
    environment = {
        "HOME": "/home/x",
        "PGBACKREST_CONFIG": "/home/x/pgbackrest.conf",
        "SSH_ORIGINAL_COMMAND": f"{DATABASE} info:remote",
    }
    done = subprocess.run(
        ["/bin/sh", str(path), "database"], env=environment, capture_output=True, text=True
    )
    assert set(done.stdout.splitlines()) == {"HOME=/home/x", "PATH=/usr/bin:/bin"}


@pytest.mark.parametrize(
    "command",
    [
        *(f"{DATABASE} {option} restore:remote" for option in (
            f"--repo1-path={VIEWS}", f"--repo1-path={VIEWS}/1800000000/../..",
            f"--repo2-path={VIEWS}/1800000000", f"--repo1-path=/tmp{VIEWS}/1800000000",
        )),
        "as-of 2 1800000000", "as-of 1 ../1800000", "as-of 1 1800000000 1",
        "as-of 1 1800000000\nid",
    ],
)  # fmt: skip
def test_only_the_views_of_sealed_repositories_can_be_named(script: Path, command: str) -> None:
    assert request(script, "reader", command) == (1, "")
