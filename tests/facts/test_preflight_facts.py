"""What preflight reads from a host. The commands run on this machine."""

import os
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from pyinfra.api import FactBase, StringCommand

from pgha.facts import lock
from pgha.facts.foreign import HEADER, ForeignSoftware
from pgha.facts.lock import LockHolder
from pgha.facts.record import HostRecord
from pgha.facts.together import Together
from pgha.model.cluster import Cluster
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.tls import ServiceIdentity
from pgha.operations.util import files
from tests.support.clusters import SECRETS
from tests.support.local_facts import read


def read_record(folder: Path) -> Record:
    result = read(
        HostRecord(),
        patroni_config=str(folder / "patroni.yml"),
        etcd_environment=str(folder / "etcd"),
    )
    assert isinstance(result, Record)
    return result


def test_a_bare_host_has_an_empty_record(tmp_path: Path) -> None:
    assert read_record(tmp_path) == Record()


def test_without_a_record_the_configuration_files_decide(cluster: Cluster, tmp_path: Path) -> None:
    node1 = cluster.host("node1")
    environment = files.render(
        "etcd/etcd.env.j2", cluster=cluster, host=node1, ca_file="",
        identity=ServiceIdentity("etcd", "node1"), peer_name="",
    )  # fmt: skip
    (tmp_path / "etcd").write_text(environment)
    (tmp_path / "patroni.yml").write_text(
        'scope: "pgha"\nnamespace: /service/\nname: "node1"\n'
        "restapi:\n  connect_address: 10.0.0.11:8008\n"
        "postgresql:\n  connect_address: 10.0.0.11:5432\n  data_dir: /data/pgdata\n"
    )
    settings = record.settings(cluster)
    fixed = {name: settings[name] for name in record.fixed_settings()}
    del fixed["postgresql_version"]  # PG_VERSION in the data directory shows it
    assert read_record(tmp_path) == Record("node1", "10.0.0.11", fixed)


def test_the_record_wins_over_the_files(cluster: Cluster) -> None:
    applied = record.declared(cluster, cluster.host("node1"), SECRETS)
    lines = [f"record {applied.text().strip()}", "patroni name: another", "end"]
    assert HostRecord().process(lines) == applied


@pytest.fixture
def port() -> Iterator[int]:
    """A port that this process listens on."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


@pytest.mark.skipif(not shutil.which("ss"), reason="ss is not installed")
def test_listeners_on_the_ports_are_found(port: int) -> None:
    assert [*read(ForeignSoftware(), ports=[port], files=[])["listeners"]] == [port]
    assert read(ForeignSoftware(), ports=[port + 1], files=[])["listeners"] == {}


def test_files_of_others_are_found(tmp_path: Path) -> None:
    own, other, empty, missing = (tmp_path / name for name in ("own", "other", "empty", "missing"))
    own.write_text(f"# {HEADER}: the next deploy overwrites manual changes.\n")
    other.write_text("frontend shop\n")
    empty.touch()
    paths = [str(path) for path in (own, other, empty, missing)]
    assert read(ForeignSoftware(), ports=[], files=paths)["files"] == [str(other)]


@pytest.mark.skipif(not shutil.which("dpkg-query"), reason="this is not Debian")
def test_unmodified_files_of_packages_are_not_foreign() -> None:
    conffiles = subprocess.run(
        ["dpkg-query", "-W", "-f", "${Conffiles}\\n"], capture_output=True, text=True, check=True
    ).stdout.split("\n")
    path = next(line.split()[0] for line in conffiles if line and Path(line.split()[0]).is_file())
    assert read(ForeignSoftware(), ports=[], files=[path])["files"] == []


def test_every_file_that_is_written_has_the_header() -> None:
    for name in ("haproxy/haproxy.cfg.j2", "pgbouncer/pgbouncer.ini.j2", "etcd/etcd.env.j2",
                 "keepalived/keepalived.conf.j2", "pgbackrest/database.conf.j2",
                 "pgbackrest/repository.conf.j2"):  # fmt: skip
        assert HEADER in (files.TEMPLATES / name).read_text()


class Words(FactBase[list[str]]):
    """Return words; `fail` ends with an error."""

    def command(self, words: str) -> str:
        return f"printf '{words}'" if words != "fail" else "false"

    def process(self, output: list[str]) -> list[str]:
        return output[0].split()


def test_together_returns_each_fact_and_none_for_a_failed_one() -> None:
    """The output of the first one has no newline at its end."""
    requests = [(Words, {"words": words}) for words in ("one two", "fail", "three\\n", "four")]
    assert read(Together(), requests=requests) == [["one", "two"], None, ["three"], ["four"]]


class Shell(Words):
    def command(self, words):
        return words


def test_facts_run_at_once_except_those_that_log_in_to_postgresql(tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    alone = f": psql; mkdir {tmp_path}/lock && sleep 0.1 && rmdir {tmp_path}/lock && echo alone"
    commands = [f"timeout 20 cat {pipe}", f"echo both | timeout 20 tee {pipe}", alone, alone]
    results = read(Together(), requests=[(Shell, {"words": each}) for each in commands])
    assert results == [["both"], ["both"], ["alone"], ["alone"]]


def test_a_late_fact_ends_only_its_own_lane():
    commands = ["! : psql", "echo psql", ": psql; sleep 60", "echo psql", "echo 'other'"]
    results = read(Together(), requests=[(Shell, {"words": each}) for each in commands], seconds=2)
    assert results == [None, ["psql"], None, None, ["other"]]


@pytest.fixture
def sshd(tmp_path: Path) -> Path:
    """A shell that the lock takes for sshd's process of the connection."""
    path = tmp_path / "sshd-session"
    shutil.copy(Path("/bin/sh").resolve(), path)
    return path


def test_the_lock_is_held_until_the_connection_ends(sshd: Path, tmp_path: Path) -> None:
    def take(run: str, then: str = "") -> subprocess.Popen[str]:
        command = StringCommand(LockHolder().command(run=run)).get_raw_value()
        script = command.replace(lock.FILE, str(tmp_path / "lock"))
        connection = f'sh -c "$1"; {then} true'
        return subprocess.Popen(
            [sshd, "-c", connection, "sh", script],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )  # fmt: skip

    first = take("the first run", "read -r line;")
    assert first.stdout
    assert first.stdout.readline() == "taken\n"
    assert take("the second run").communicate()[0] == "the first run\n"
    again = take("the first run", "read -r line;")  # after a lost connection
    assert again.stdout
    assert again.stdout.readline() == "taken\n"
    first.kill()
    first.communicate()
    until = time.monotonic() + 2  # the lock passes from the old connection to the new one meanwhile
    while time.monotonic() < until:
        assert take("the second run").communicate()[0] == "the first run\n"
    first = again
    first.kill()
    first.communicate()
    until = time.monotonic() + 30  # the lock looks once per second whether its connection has ended
    while take("the third run").communicate()[0] != "taken\n":
        assert time.monotonic() < until, "the lock outlives its connection"


def test_the_configuration_in_the_package_of_etcd_is_no_record() -> None:
    lines = ["etcd ETCD_NAME= default", 'etcd ETCD_DATA_DIR= "/var/lib/etcd/default.etcd"', "end"]
    assert HostRecord().process(lines) == Record()
