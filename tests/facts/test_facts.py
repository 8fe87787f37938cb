"""Every fact's command and parser: the cases are data, tests/facts/cases/<module>.<Fact>/*.yaml.

If a command only needs a shell, it also runs on this machine, and its real output is parsed.
"""

import hashlib
import json
import os
import pwd
import shlex
import shutil
import subprocess
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any

import pyinfra_testing.facts  # type: ignore[import-untyped]
import pytest
from pyinfra.api import FactBase, QuoteString, StringCommand
from pyinfra.api.exceptions import MissingCommandError
from pyinfra.api.facts import _MISSING_COMMAND_MARKER
from pyinfra.connectors.util import make_unix_command
from pyinfra_testing.facts import make_fact_tests
from pyinfra_testing.util import get_command_string  # type: ignore[import-untyped]

from pgha.facts import MARK, Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.files import FilesAndUnits, KnownFilesAndUnits, redacted
from pgha.facts.host import DataDirectory
from pgha.facts.patroni import AppliedConfiguration, PatroniStatus
from pgha.facts.pgbackrest import PgbackrestInfo
from pgha.facts.restorable import ArchiveListing, RestorableBackups
from pgha.facts.restore import RestoreProgress
from pgha.facts.ssh import SshKeys
from pgha.model.deploy.record import Record
from pgha.model.procedures.restore.pitr import Archive, Backup
from tests.support.clusters import APP_PASSWORD, ROOT
from tests.support.local_facts import read
from tests.support.sessions import shortened

FOLDER = Path(__file__).parent / "cases"


def _without_definitions(command: StringCommand) -> str:
    """Return a command with short options, and without the definition of as_owner."""
    return shortened(str(get_command_string(command))).replace(AS_OWNER, "")


pyinfra_testing.facts.get_command_string = _without_definitions

for _folder in sorted(FOLDER.iterdir()):
    globals()[f"Test{_folder.name}"] = make_fact_tests("pgha.facts", _folder.name, _folder)


def test_files_and_units_leaves_out_missing_paths(tmp_path: Path) -> None:
    file, absent = tmp_path / "a file", tmp_path / "absent"
    file.write_text("content\n")
    file.chmod(0o640)
    os.utime(file, (1000, 1000))
    tmp_path.chmod(0o750)
    states = read(FilesAndUnits(), paths=[str(tmp_path), str(file), str(absent)], units=[])["paths"]
    assert set(states) == {str(tmp_path), str(file)}
    assert (states[str(tmp_path)]["sum"], states[str(tmp_path)]["mode"]) == ("directory", "750")
    state = states[str(file)]
    assert (state["mode"], state["mtime"], state["lines"]) == ("640", 1000, [])
    assert state["sum"] == hashlib.sha256(b"content\n").hexdigest()


@pytest.mark.parametrize(("unit", "started"), [("pgha-findings", 100), ("haproxy", 998)])
def test_a_young_child_hides_no_old_service(unit: str, started: int) -> None:
    output = [f"units {unit}.service", "property MainPID=7", "7 1 900", "8 7 2", "now 1000"]
    assert FilesAndUnits().process(output)["units"][f"{unit}.service"]["started"] == started


def test_a_file_from_the_future_is_not_newer_than_any_service(tmp_path: Path) -> None:
    os.utime(tmp_path, (2**32, 2**32))
    paths = read(FilesAndUnits(), paths=[str(tmp_path)], units=[])["paths"]
    assert paths[str(tmp_path)]["mtime"] == 0


def test_a_file_from_the_future_counts_as_loaded() -> None:
    output = ["{}", "{}", "4600.0", "900.0", "4600.0", "1000.0", '{"loaded": 901, "waiting": []}']
    applied = AppliedConfiguration().process(output)
    assert applied
    assert (applied["reloaded"], applied["loaded"]) == (True, True)


def test_parameters_with_backslashes_are_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Debian's sh expands them in `echo`, and log_line_prefix often contains a tab."""
    prefix = {"log_line_prefix": "%m\t%p\\"}
    (tmp_path / "patroni.dynamic.json").write_text(json.dumps(prefix))
    for name in ("pg_hba.conf", "postgresql.conf", "patroni.yml"):
        (tmp_path / name).touch()
    for program, answer in (
        ("curl", {"tags": prefix, "pending_restart_reason": {}}),
        ("runuser", {"loaded": 0, "waiting": []}),
    ):
        (tmp_path / program).write_text(f"#!/bin/sh\ncat <<'END'\n{json.dumps(answer)}\nEND\n")
        (tmp_path / program).chmod(0o700)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    applied = read(
        AppliedConfiguration(), url="", patroni_config=str(tmp_path / "patroni.yml"),
        data_dir=str(tmp_path), psql="psql", port=5432,
    )  # fmt: skip
    assert applied["configuration"] == prefix
    assert [member.name for member in read(PatroniStatus(), urls={"node1": ""})] == ["node1"]


def test_the_record_of_a_host_lists_what_to_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file, absent, record = (tmp_path / name for name in ("file", "absent", "applied.json"))
    file.touch()
    monkeypatch.setattr("pgha.facts.files.FILE", str(record))
    assert read(KnownFilesAndUnits()) == {"paths": {}, "units": {}}
    record.write_text(Record(name="node1", read_paths=f"{file} {absent}").text())
    assert read(KnownFilesAndUnits())["paths"].keys() == {str(file)}


# Lines of configuration files, each with a secret.
SECRET_LINES = [
    f"      password: {APP_PASSWORD}",
    f'    "password": "{APP_PASSWORD}",',
    f"    password = '{APP_PASSWORD}'",
    f"repo1-cipher-pass={APP_PASSWORD}",
    f"PASSPHRASE: {APP_PASSWORD}",
    f"  replication_password: {APP_PASSWORD}",
    f"secret:{APP_PASSWORD}",
    f"repo2-s3-key={APP_PASSWORD}",
    f"repo2-s3-key-secret={APP_PASSWORD}",
    f"repo2-azure-key={APP_PASSWORD}",
    f"export ETCDCTL_PASSWORD={APP_PASSWORD}",
]


def test_files_and_units_masks_secrets_and_nothing_else(tmp_path: Path) -> None:
    file = tmp_path / "patroni.yml"
    plain = ["scope: pgha", "", "  path /etc", "unit of measure", "password_encryption: scram", "é"]
    file.write_text("\n".join([*plain, *SECRET_LINES]) + "\n")
    state = read(FilesAndUnits(), paths=[str(file)], units=[], show=True)
    lines = state["paths"][str(file)]["lines"]
    assert lines[: len(plain)] == plain
    assert len(lines) == len(plain) + len(SECRET_LINES)
    assert APP_PASSWORD not in "\n".join(lines)


@pytest.mark.parametrize("line", SECRET_LINES)
def test_both_sides_of_a_diff_are_masked_in_the_same_way(line: str, tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_text(f"{line}\n")
    state = read(FilesAndUnits(), paths=[str(file)], units=[], show=True)
    masked = redacted(line)
    assert state["paths"][str(file)]["lines"] == masked
    assert APP_PASSWORD not in "".join(masked)


KEY_FILES = {
    "pem": "-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----\nafter\n",
    "json": '{\n"type": "x",\n"private_key": "-----BEGIN PRIVATE KEY-----\\nabc\\n"\n}\n',
    "cut_off": "before\n-----BEGIN PRIVATE KEY-----\nabc",
}


@pytest.mark.parametrize("name", KEY_FILES)
def test_all_lines_of_a_private_key_are_masked(name: str, tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_text(KEY_FILES[name])
    state = read(FilesAndUnits(), paths=[str(file)], units=[], show=True)
    lines = state["paths"][str(file)]["lines"]
    assert lines == redacted(KEY_FILES[name])
    assert "abc" not in "".join(lines)


def _absent(data: Path) -> None:
    assert not data.exists()


def _cluster(data: Path) -> None:
    data.mkdir()
    (data / "PG_VERSION").write_text("18\n")


def _other(data: Path) -> None:
    data.mkdir()
    (data / ".hidden").touch()


@pytest.mark.parametrize(
    ("create", "content", "version"),
    [(_absent, "absent", ""), (Path.mkdir, "absent", ""), (_cluster, "cluster", "18"),
     (_other, "other", "")],
    ids=["absent", "mount_point", "cluster", "other"],
)  # fmt: skip
@pytest.mark.parametrize("managed", [True, False], ids=["managed", "not_managed"])
def test_data_directory_reports_its_contents(
    create: Callable[[Path], None], content: str, version: str, managed: bool, tmp_path: Path
) -> None:
    data, config = tmp_path / "deep" / "pgdata", tmp_path / "patroni.yml"
    if create is not _absent:
        data.parent.mkdir()
    create(data)
    config.write_text(f"  data_dir: {data}{'' if managed else '2'}\n")
    state = read(DataDirectory(), path=str(data), patroni_config=str(config))
    assert (state["data"], state["version"], state["managed"]) == (content, version, managed)
    assert state["free_mib"] > 0


@pytest.mark.skipif(
    os.geteuid() != 0 or "postgres" not in {user.pw_name for user in pwd.getpwall()},
    reason="it needs root, and the user postgres",
)
def test_an_empty_data_directory_belongs_to_postgres(tmp_path: Path) -> None:
    data = tmp_path / "pgdata"
    data.mkdir()
    shutil.chown(data, "postgres")
    for directory in (tmp_path, *tmp_path.parents[:2]):
        directory.chmod(0o755)
    assert read(DataDirectory(), path=str(data), patroni_config="/dev/null")["data"] == "empty"


def test_ssh_keys_are_read_from_the_home_directory(tmp_path: Path) -> None:
    assert read(SshKeys(), home=str(tmp_path))["public_key"] == ""
    ssh = tmp_path / ".ssh"
    ssh.mkdir()
    (ssh / "id_ecdsa.pub").write_text("ecdsa-sha2-nistp384 AAAA postgres@node1\n")
    (ssh / "authorized_keys").write_text("ssh-rsa BBBB admin\nrestrict ssh-rsa CCCC pgha:node2\n")
    keys = read(SshKeys(), home=str(tmp_path))
    assert keys["public_key"] == "ecdsa-sha2-nistp384 AAAA"
    assert keys["authorized_keys"] == ["ssh-rsa BBBB admin", "restrict ssh-rsa CCCC pgha:node2"]
    assert keys["known_hosts"] == []


def test_ssh_keys_of_a_file_without_a_final_newline(tmp_path: Path) -> None:
    ssh = tmp_path / ".ssh"
    ssh.mkdir()
    (ssh / "authorized_keys").write_text("ssh-rsa BBBB")
    (ssh / "known_hosts").write_text("10.0.0.9 ssh-rsa DDDD")
    keys = read(SshKeys(), home=str(tmp_path))
    assert keys["authorized_keys"] == ["ssh-rsa BBBB"]
    assert keys["known_hosts"] == ["10.0.0.9 ssh-rsa DDDD"]


def test_files_and_units_of_a_file_without_a_final_newline(tmp_path: Path) -> None:
    files = [tmp_path / name for name in ("first", "second")]
    for file in files:
        file.write_text("last line")
    states = read(FilesAndUnits(), paths=[*map(str, files)], units=[], show=True)["paths"]
    assert [states[str(file)]["lines"] for file in files] == [["last line"]] * 2


def test_restorable_backups_are_complete_and_of_the_current_database() -> None:
    def backup(label: str, database: int, error: bool) -> dict[str, Any]:
        return {
            "label": label, "timestamp": {"start": 1, "stop": 2}, "info": {"size": 30},
            "archive": {"start": "000000030000000000000004", "stop": "000000030000000000000005"},
            "lsn": {"start": "0/4000028", "stop": "0/5000100"}, "database": {"id": database},
            "error": error,
        }  # fmt: skip

    info = [{"status": {"code": 0},
             "db": [{"id": 1, "system-id": 76, "version": "17"},
                    {"id": 2, "system-id": 77, "version": "18"}],
             "backup": [backup("of the last major version", 1, False), backup("good", 2, False),
                        backup("with a broken page", 2, True)]}]  # fmt: skip
    restorable = RestorableBackups().process(["1700000000", json.dumps(info)])
    assert restorable == {
        "stanza": True, "system": "77", "systems": ["76", "77"], "now": 1700000000.0,
        "database": 2, "version": 18, "backups": [Backup("good", 2, 30, 3, 0x4000028, 0x5000100)],
    }  # fmt: skip
    fact = RestorableBackups()
    fact.command("pgha", database=1)
    earlier = fact.process(["1700000000", json.dumps(info)])
    assert earlier
    assert (earlier["version"], earlier["backups"][0].label) == (17, "of the last major version")


def test_backups_of_an_unreadable_repository_are_unknown() -> None:
    stanza = {"name": "pgha", "db": [], "backup": []}
    states = {0: "ok", 1: "missing stanza path", 2: "no valid backups", 99: "other"}
    for code, message in states.items():
        info = [stanza | {"status": {"code": code, "message": message}}]
        restorable = RestorableBackups().process(["1700000000", json.dumps(info)])
        assert (restorable is None) == (code == 99)
        assert not restorable or restorable["stanza"] == (code in (0, 2))


def test_the_errors_of_unreadable_repositories_are_known() -> None:
    """As seen with a file where the directory of the second repository should be."""
    message = "[PathOpenError] unable to list '/mnt/offsite': [20] Not a directory"
    states = [
        {"key": 1, "status": {"code": 2, "message": "no valid backups"}},
        {"key": 2, "status": {"code": 99, "message": message}},
    ]
    answer = [{"name": "pgha", "repo": states, "status": {"code": 4, "message": "different"}}]
    info = PgbackrestInfo().process([json.dumps(answer)])
    assert info
    assert info["stanza"]
    assert (info["errors"], info["unreadable"]) == ({2: message}, message)


def test_archive_listing_contains_segments_and_timeline_histories(tmp_path: Path) -> None:
    """A shell function replaces pgBackRest: it lists and prints files."""
    archive = tmp_path / "archive/pgha"
    name, checksum = "000000010000000000000009", "0" * 40
    for path in ("17-1", "18-2/0000000100000000", "18-10/0000000100000000"):
        (archive / path).mkdir(parents=True)
    (archive / f"18-2/0000000100000000/00000001000000000000000A-{checksum}.zst").touch()
    (archive / f"18-10/0000000100000000/{name}-{checksum}.zst").touch()
    (archive / f"18-10/0000000100000000/{name}.partial-{checksum}.zst").touch()
    (archive / "18-10/00000002.history").write_text("1\t0/9000100\tno recovery target specified\n")
    command = StringCommand(ArchiveListing().command(stanza="pgha")).get_raw_value()
    fake = (
        f"cd {tmp_path}; runuser() {{ shift 9; case $1 in repo-get) cat $2;; *)"
        ' [ "$2" != --recurse ] || { (cd $3 && find . -type f | sed s,^./,,); return; };'
        " ls $2;; esac; };"
    )
    line = fake + command.removeprefix("cd / &&")
    done = subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=True)
    assert ArchiveListing().process(done.stdout.splitlines()) == Archive(
        frozenset({name}), {2: "1\t0/9000100\tno recovery target specified\n"}
    )
    command = StringCommand(ArchiveListing().command("pgha", histories=False)).get_raw_value()
    line = fake + command.removeprefix("cd / &&")
    done = subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=True)
    assert ArchiveListing().process(done.stdout.splitlines()) == Archive(frozenset({name}), {2: ""})


def test_restore_progress_of_this_machine(tmp_path: Path) -> None:
    data, tools = tmp_path / "data", tmp_path / "bin"
    for path in ("data", "data.restore", "data.restored", "data.before-20260301T120000Z", "bin"):
        (tmp_path / path).mkdir(parents=True)
    (tools / "pg_controldata").write_text("#!/bin/sh\necho 'Database cluster state:  shut down'\n")
    (tools / "pg_controldata").chmod(0o755)
    (tmp_path / "data.restore/plan").write_text('{"target": "latest"}\n')
    (data / "pg_tblspc").mkdir()
    (data / "pg_tblspc/16400").touch()
    progress = read(RestoreProgress(), data_dir=str(data), bin_dir=str(tools))
    assert progress["plan"] == {"target": "latest"}
    assert progress["immovable"] == "tablespace"
    assert progress["free_mib"] > 0
    assert {path.removeprefix(str(tmp_path)): state["state"] for path, state in
            progress["directories"].items()} == dict.fromkeys(
        ["/data", "/data.restored", "/data.before-20260301T120000Z"], "shut down")  # fmt: skip


class Words(Fact[list[str]]):
    """A fact that prints its argument."""

    default = list

    def command(self, text: str) -> StringCommand:
        return StringCommand("printf", QuoteString(text))

    def process(self, output: list[str]) -> list[str]:
        return output


@pytest.mark.parametrize("banner", ["", "Authorized use only\n\n", "no newline at the end"])
@pytest.mark.parametrize("text", ["", "one\ntwo\n"])
def test_text_that_the_login_shell_prints_first_is_ignored(banner: str, text: str) -> None:
    fact = Words()
    command = make_unix_command(fact.command(text), _shell_executable=fact.shell_executable)
    login_shell = f"printf {shlex.quote(banner)}; {command.get_raw_value()}"
    done = subprocess.run(["bash", "-c", login_shell], capture_output=True, text=True, check=True)
    assert fact.process(done.stdout.splitlines()) == text.splitlines()


def test_a_missing_command_is_recognized_behind_a_banner() -> None:
    with pytest.raises(MissingCommandError):
        Words().process(["Authorized use only", MARK, _MISSING_COMMAND_MARKER])


def test_every_fact_ignores_a_banner() -> None:
    for path in (ROOT / "pgha/facts").glob("[a-z]*.py"):
        for name, member in vars(import_module(f"pgha.facts.{path.stem}")).items():
            if isinstance(member, type) and issubclass(member, FactBase) and member is not FactBase:
                assert issubclass(member, Fact), name
