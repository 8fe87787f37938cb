"""Each thing that PostgreSQL takes from its host is removed from a real replica.

Both servers have a copy of this machine's directories, in a mount namespace each.
"""

import pwd
import subprocess
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from pgha.chaos.target import wait_until
from pgha.facts.host_needs import HostLacks
from pgha.model.diagnosis import readiness
from pgha.operations.findings import host_needs
from tests.support.local_facts import read
from tests.support.local_postgres import BINARIES, Server, needs_postgres, temporary_home

has_namespaces = not subprocess.run("unshare -m true", shell=True, capture_output=True).returncode  # noqa: S602
pytestmark = [
    pytest.mark.slow,
    needs_postgres,
    pytest.mark.skipif(not has_namespaces, reason="there are no mount namespaces"),
]
FILES = "/usr/local/needs"
# In a path, {lib}, {share} and {home} are those of PostgreSQL.
HOST = f"""
install -d -o postgres {FILES} {FILES}/space
cd {FILES}; echo 1 | tee rows.csv passwords root.crt keytab >{{home}}/.pg_service.conf
printf '#!/bin/sh\\necho 1\\n' >rows; chmod 755 rows
for name in aa bb cc; do cp -r /usr/lib/locale/C.utf8 /usr/lib/locale/$name.utf8; done
cp /usr/share/zoneinfo/UTC /usr/share/zoneinfo/Own
cp --remove-destination /usr/share/zoneinfo/UTC /usr/share/zoneinfo/Asia/Calcutta
"""
OBJECTS = rf"""
CREATE DATABASE swedish TEMPLATE template0 LOCALE 'aa.utf8';
CREATE TABLESPACE space LOCATION '{FILES}/space';
CREATE ROLE reader LOGIN; ALTER ROLE reader SET lc_monetary = 'cc.utf8';
ALTER ROLE reader SET timezone = 'Own'; ALTER ROLE reader SET timezone_abbreviations = 'India';
ALTER ROLE reader SET session_preload_libraries = auth_delay, "auto_explain";
CREATE DATABASE plain;
\connect -reuse-previous=on plain
DROP EXTENSION plpgsql; CREATE TABLE used ();
CREATE DATABASE "o'dd=";
\connect -reuse-previous=on postgresql:///o%27dd%3D
CREATE TABLE spaced TABLESPACE space AS SELECT 1;
CREATE COLLATION sorted (locale = 'bb.utf8');
CREATE EXTENSION citext; CREATE EXTENSION unaccent; CREATE EXTENSION file_fdw;
CREATE EXTENSION postgres_fdw;
CREATE TEXT SEARCH DICTIONARY spell (
    template = ispell, dictfile = ispell_sample, afffile = ispell_sample);
CREATE TEXT SEARCH DICTIONARY phrases (
    template = thesaurus, dictfile = thesaurus_sample, dictionary = english_stem);
CREATE TEXT SEARCH CONFIGURATION phrased (COPY = english);
ALTER TEXT SEARCH CONFIGURATION phrased ALTER MAPPING FOR asciiword WITH phrases;
CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
CREATE FOREIGN TABLE rows (n int) SERVER files OPTIONS (filename '{FILES}/rows.csv');
CREATE FOREIGN TABLE made (n int) SERVER files OPTIONS (program '{FILES}/rows --all');
CREATE FOREIGN TABLE nowhere (n int) SERVER files OPTIONS (filename '{FILES}/on-no-host');
CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (sslrootcert '{FILES}/root.crt');
CREATE SUBSCRIPTION feed CONNECTION 'password=secret passfile=''{FILES}/passwords'''
    PUBLICATION feed WITH (connect = false);
"""
PEEK = "SELECT pg_logical_slot_peek_changes('feed', NULL, 1)"


class Entry(NamedTuple):
    """A path, what the check says without it, and a session whose result then changes."""

    path: str
    problem: str
    query: str = ""
    database: str = "postgresql:///o%27dd%3D"
    user: str = "postgres"


ENTRIES = [
    Entry("/usr/lib/locale/aa.utf8", "database swedish needs the locale aa.utf8", "SELECT 1",
          "swedish"),
    Entry("/usr/lib/locale/bb.utf8", "collation public.sorted in o'dd= needs the locale bb.utf8",
          "SELECT 'a' < 'b' COLLATE sorted"),
    Entry("/usr/lib/locale/cc.utf8", "lc_monetary of role reader needs the locale cc.utf8",
          "SHOW lc_monetary", user="reader"),
    Entry("/usr/share/zoneinfo/Own", "TimeZone of role reader needs the time zone Own",
          "SHOW timezone", user="reader"),
    Entry("/usr/share/zoneinfo/Asia/Calcutta", "a client needs the time zone Asia/Calcutta",
          "SET timezone = 'Asia/Calcutta'"),
    Entry("{share}/timezonesets/India", "timezone_abbreviations of role reader needs the file",
          "SHOW timezone_abbreviations", user="reader"),
    Entry("{lib}/auto_explain.so", "of role reader needs the module auto_explain", "SELECT 1",
          user="reader"),
    Entry("{lib}/citext.so", "needs the library $libdir/citext", "SELECT 'a'::citext = 'A'"),
    Entry("{lib}/utf8_and_win.so", "needs the library $libdir/utf8_and_win",
          "SELECT convert_to('a', 'WIN1252')"),
    Entry("{share}/extension/citext.control", "extension citext in o'dd= needs the control file",
          "SELECT count(*) FROM pg_extension_update_paths('citext')"),
    Entry("{share}/tsearch_data/ispell_sample.affix", "ispell_sample.affix",
          "SELECT ts_lexize('spell', 'skies')"),
    Entry("{share}/tsearch_data/thesaurus_sample.ths",  # codespell:ignore
          "dictionary public.phrases in o'dd=",
          "SELECT to_tsvector('phrased', 'one')"),
    Entry("{share}/tsearch_data/unaccent.rules", "unaccent.rules", "SELECT unaccent('a')"),
    Entry("{share}/tsearch_data/german.stop", "dictionary german_stem",
          "SELECT to_tsvector('german', 'der')"),
    Entry(f"{FILES}/space", "tablespace space needs the directory", "TABLE spaced"),
    Entry(f"{FILES}/rows.csv", "foreign table public.rows in o'dd= needs the file", "TABLE rows"),
    Entry(f"{FILES}/rows", "foreign table public.made in o'dd= needs the program", "TABLE made"),
    # Only a connection to or from another host would use these.
    Entry(f"{FILES}/root.crt", f"server far in o'dd= needs the file {FILES}/root.crt"),
    Entry(f"{FILES}/passwords", f"subscription feed needs the file {FILES}/passwords"),
    Entry(f"{FILES}/keytab", f"krb_server_keyfile needs the file {FILES}/keytab"),
    Entry("{home}/.pg_service.conf", "a foreign server or subscription in o'dd= needs the file"),
]  # fmt: skip


class Host(Server):
    """A server with its own /usr and home of postgres."""

    def __init__(self, home: Path) -> None:
        super().__init__(home)
        options = [f"{self.bin}/pg_config", "--pkglibdir", "--sharedir"]
        lib, share = subprocess.check_output(options, text=True).split()
        self.paths = {"lib": lib, "share": share, "home": pwd.getpwnam("postgres").pw_dir}
        script = f"set -e; mkdir {home}/layers; mount -t tmpfs tmpfs {home}/layers\n"
        for number, folder in enumerate(("/usr", self.paths["home"])):
            upper, work = (f"{home}/layers/{name}{number}" for name in ("upper", "work"))
            script += f"mkdir {upper} {work}; mount -t overlay overlay {folder}"
            script += f" -o lowerdir={folder},upperdir={upper},workdir={work}\n"
        script += f"{HOST.format(**self.paths)} echo ready; cat"
        self.holder = subprocess.Popen(
            ["unshare", "-m", "sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        assert self.holder.stdout
        assert self.holder.stdout.readline() == b"ready\n"

    def inside(self, *command: str | Path) -> None:
        enter = ["nsenter", "-m", "-t", str(self.holder.pid), "runuser", "-u", "postgres", "--"]
        subprocess.run([*enter, *command], check=True, stdout=subprocess.DEVNULL)

    def start(self, options: str = "") -> None:
        options += f" -c fsync=off -c listen_addresses= -k {self.home} -p {self.port}"
        log = self.home / "log"
        self.inside(self.bin / "pg_ctl", "start", "-D", self.data, "-l", log, "-o", options)

    def stop(self) -> None:
        self.run("pg_ctl", "stop", "-D", self.data, "-m", "fast")

    def path(self, path: str) -> Path:
        return Path(f"/proc/{self.holder.pid}/root{path.format(**self.paths)}")

    @contextmanager
    def without(self, name: str):
        path = self.path(name)
        path.rename(f"{path}.away")
        try:
            yield
        finally:
            Path(f"{path}.away").replace(path)

    def lacks(self):
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("PGHOST", str(self.home))
            return read(HostLacks(), psql=f"{self.bin}/psql", port=self.port)

    def outcome(self, entry: Entry) -> str:
        try:
            return self.sql(entry.query, entry.user, entry.database)
        except AssertionError:
            return "error"


@contextmanager
def new_host():
    with temporary_home() as home:
        host = Host(home)
        try:
            yield host
        finally:
            if (host.data / "postmaster.pid").exists():
                host.stop()
            host.holder.communicate()


@pytest.fixture(scope="module")
def hosts():
    with new_host() as primary, new_host() as replica:
        primary.run("initdb", "-D", primary.data, "-A", "trust", "-N", "--no-locale", "-EUTF8")
        with (primary.data / "postgresql.conf").open("a") as file:
            file.write(f"krb_server_keyfile = '{FILES}/keytab'\nwal_level = logical\n")
        primary.start()
        primary.sql(OBJECTS)
        source = ["-h", str(primary.home), "-p", str(primary.port)]
        replica.inside(BINARIES[-1] / "pg_basebackup", "-RNcfast", "-D", replica.data, *source)
        replica.start()
        wait_until("streaming", lambda: "started streaming" in (replica.home / "log").read_text())
        yield primary, replica


def problems(hosts) -> str:
    found = {name: host.lacks() for name, host in zip(("node1", "node2"), hosts, strict=True)}
    unmet = host_needs.compare(found, "node1")
    assert "node1" not in unmet
    return "\n".join(each.problem for each in unmet.get("node2", ()))


def test_equal_hosts_lack_nothing_and_log_nothing(hosts):
    logs = [(host.home / "log").read_text() for host in hosts]
    assert problems(hosts) == ""
    assert [(host.home / "log").read_text() for host in hosts] == logs


@pytest.mark.parametrize("entry", ENTRIES, ids=lambda entry: Path(entry.path).name)
def test_what_a_replica_lacks_is_named_and_matters(hosts, entry):
    primary, replica = hosts
    with replica.without(entry.path):
        found = problems(hosts)
        assert entry.problem in found
        assert "secret" not in found
        if entry.query:
            assert replica.outcome(entry) != primary.outcome(entry) != "error"


def test_a_library_without_a_function_is_named(hosts):
    replica = hosts[1]
    with replica.without("{lib}/citext.so"):
        replica.path("{lib}/citext.so").symlink_to("ltree.so")
        assert 'could not find function "citext' in problems(hosts)


def test_the_plugin_of_a_slot_is_named(hosts):
    """Only PostgreSQL 17 has copies of slots on replicas, so this tries the primary."""
    primary = hosts[0]
    primary.sql("SELECT pg_create_logical_replication_slot('feed', 'test_decoding')")
    with primary.without("{lib}/test_decoding.so"):
        assert ("slot feed", "test_decoding") in {(e.object, e.name) for e in primary.lacks()}
        assert primary.outcome(Entry("", "", PEEK, "postgres")) == "error"
    primary.sql(PEEK)


def test_what_cannot_be_tried_is_unknown_also_if_the_primary_has_the_same_error(hosts):
    with hosts[0].without("/usr/lib/locale/aa.utf8"), hosts[1].without("/usr/lib/locale/aa.utf8"):
        found = host_needs.compare({"node1": hosts[0].lacks(), "node2": hosts[1].lacks()}, "node1")
    assert readiness.describe(found)[0] == [
        "node1 and node2 could not be tested (host):"
        " database locale is incompatible with operating system"
    ]
    assert not readiness.obstacles(found, "node1", "node2")


def test_no_replica_is_blamed_while_the_primary_does_not_answer(hosts):
    primary, replica = hosts
    assert replica.lacks()  # such as libpq's optional files
    primary.stop()
    try:
        found = host_needs.compare({"node1": primary.lacks(), "node2": replica.lacks()}, "node1")
    finally:
        primary.start()
    assert [*found] == [*readiness.doubts(found)] == ["node1"]
    assert host_needs.compare({"node2": replica.lacks()}, "node1") == {}
