"""`pgha rotate passphrase` with a repository host, then with only a bucket.

The tests build on each other.
"""

import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import SPARE, BucketCluster, replace_hosts
from tests.e2e.support.documentation import printed
from tests.e2e.support.stores import MINIO

pytestmark = pytest.mark.long
PARIS, STOLEN = BucketCluster("paris", ["node1", "node2"]), BucketCluster("stolen", [])
ROTATE = printed("secrets", "pgha rotate passphrase --yes")
BACKUP, EXPIRE = "pgbackrest-backup@", "pgha-expire-passphrases.service"
LOAD = "SELECT pg_logical_emit_message(true, 'load', 'x'), pg_switch_wal()"
# Only the removal runs as root, and so only its clock changes.
LATER = """set -e; mkdir -p /run/systemd/system/{unit}.d /opt/later
printf '[Service]\\nEnvironment=PATH=/opt/later:/usr/sbin:/usr/bin\\n' \\
    >/run/systemd/system/{unit}.d/later.conf
echo '[ "$(id -u)" != 0 ] || set -- -d "{days} days" "$@"; exec /usr/bin/date "$@"' >/opt/later/date
chmod 755 /opt/later /opt/later/date; systemctl daemon-reload
systemctl start {unit} || {{ journalctl -u {unit} >&2; exit 1; }}"""
TIMES: dict[str, str] = {}


@pytest.fixture(scope="module", autouse=True)
def cluster() -> None:
    states.enter_installed(PGHA_SHARED="1")
    MINIO.start()
    offsite = {"name": "offsite", "path": "/pgha/far", "retention_days": 30}
    PARIS.begin(MINIO, etcd="_nodes[:1]", pgbackrest=SPARE)
    PARIS.configure(
        pgbackrest_bucket=None,
        pgbackrest_retention_days=14,
        pgbackrest_repositories=[MINIO.settings | offsite | {"full_schedule": "yearly"}],
    )
    PARIS.add_keys("offsite", MINIO.keys | {"passphrase": "a-passphrase-of-its-own"})
    PARIS.run("pgha deploy -y")
    states.wait_for_first_checks()
    shutil.copytree(PARIS.path, STOLEN.path)


def note(text: str) -> None:
    TIMES[text] = PARIS.note(text)
    PARIS.note(f"later than {text}")


def restored(text: str, options: str = "") -> str:
    """Return the last note of the time at which a text was written."""
    PARIS.run(f"pgha restore-table public.notes --at '{TIMES[text]}' --put-back -y {options}")
    return PARIS.last_note()


@contextmanager
def archiving_all_the_time() -> Iterator[None]:
    load = f'while sleep 1; do psql -Xqc "{LOAD}"; done'
    leader = PARIS.leader()
    bed.on(leader, "cat >/opt/load; chmod 644 /opt/load", stdin=load)
    bed.on(leader, "systemd-run --unit load --collect --uid postgres sh /opt/load")
    try:
        yield
    finally:
        bed.on(leader, "systemctl stop load")


def hosts_with(text: str) -> list[str]:
    search = "grep -rlFf - /etc /usr/local"
    return [name for name in (*PARIS.nodes, SPARE) if bed.on(name, search, False, text)]


def expire(host: str, days: int) -> None:
    bed.on(host, LATER.format(unit=EXPIRE, days=days), timeout=deadlines.INSTALL)


def test_a_killed_rotation_loses_no_moment_and_the_next_run_completes_it() -> None:
    note("before")
    PARIS.query("CREATE TABLE dropped AS SELECT 1; DROP TABLE dropped")
    lock = f"flock /etc/systemd/system/{BACKUP}.service sleep infinity"
    bed.on(SPARE, f"systemd-run --unit slow-backup {lock}")
    started = PARIS.query("SELECT pg_postmaster_start_time()")

    def waits_for_backup() -> bool:
        return bed.on(SPARE, f"systemctl is-active {BACKUP}full", check=False) == "activating"

    try:
        with archiving_all_the_time():
            PARIS.kill_when(waits_for_backup, "rotate", "passphrase", "--yes")
        note("between")
        assert restored("between") == "between"
        assert "add --repository main-1" in PARIS.refused("pgha restore latest --preview")
    finally:
        bed.on(SPARE, "systemctl stop slow-backup")
    saved = PARIS.secrets()
    assert "is from an interrupted run" in PARIS.run(ROTATE)
    assert PARIS.secrets() == saved
    assert PARIS.query("SELECT pg_postmaster_start_time()") == started
    PARIS.run("pgha check")


def test_restores_find_the_backups_of_both_passphrases() -> None:
    note("after")
    assert restored("between", "--repository offsite") == "between"
    assert [restored(text, "--as-of 1s") for text in ("between", "after")] == ["between", "after"]
    assert "add --repository main-1" in PARIS.run("pgha accidents")
    assert "dropped" in PARIS.run(printed("secrets", "pgha accidents --repository main-1"))
    PARIS.restore(TIMES["between"])
    assert PARIS.last_note() == "between"


def test_the_old_secrets_open_nothing_new() -> None:
    old, new = STOLEN.secrets(), PARIS.secrets()
    assert old["repositories"]["offsite"] != new["repositories"]["offsite"]

    def key(passphrase: str, path: str) -> str:
        read = f"pgbackrest --repo=1 --repo1-path={path} repo-get archive/paris/archive.info"
        shell = f"PGBACKREST_REPO1_CIPHER_PASS=$(cat) {read} | grep -a ^cipher-pass"
        return bed.on(SPARE, shell, False, passphrase, "postgres")

    first, second = "/data/pgbackrest", "/data/pgbackrest/passphrase-2"
    assert key(old["backup_cipher"], second) == ""
    assert "" != key(old["backup_cipher"], first) != key(new["backup_cipher"], second) != ""
    assert "these secrets are older" in STOLEN.refused("pgha deploy -y")


def test_the_backups_move_to_a_bucket_and_get_a_third_passphrase() -> None:
    PARIS.configure(pgbackrest_bucket=MINIO.settings)
    PARIS.run(f"pgha deploy -y && pgha remove {SPARE} -y")
    shutil.copy(PARIS.path / "secrets.yml", STOLEN.path)
    with archiving_all_the_time():
        PARIS.run(ROTATE)
    note("third")
    assert [restored(text) for text in ("third", "before")] == ["third", "before"]
    PARIS.run("pgha check")


def test_empty_hosts_restore_an_old_backup_but_only_with_the_newest_secrets() -> None:
    replace_hosts(MINIO, *PARIS.nodes)
    outdated = f"PGHA_SECRETS_FILE={STOLEN.path}/secrets.yml pgha restore latest --new-hosts"
    assert "these secrets are outdated" in PARIS.refused(f"{outdated} --confirm paris")
    PARIS.restore(TIMES["before"], "--new-hosts")
    assert PARIS.last_note() == "before"


def test_the_old_backups_and_passphrases_are_removed_after_the_retention() -> None:
    old = PARIS.secrets()["former_passphrases"]["main"][1]

    def has_files(folder: str) -> bool:
        return "<Key>" in MINIO.request(f"?list-type=2&prefix=pgha/{folder}".replace("/", "%2F"))

    expire("node1", 13)
    assert (has_files("backup/"), hosts_with(old)) == (True, PARIS.nodes)
    for name in PARIS.nodes:
        expire(name, 15)
    folders = ("archive/", "backup/", "passphrase-2/", "passphrase-3/", "far/backup/")
    assert [*filter(has_files, folders)] == ["passphrase-3/", "far/backup/"]
    PARIS.run("pgha deploy -y --phases pgbackrest")
    assert hosts_with(old) == []
    for each in ("stop --force", "--repo=1 --force stanza-delete"):  # as an interrupted destroy has
        bed.on("node1", f"pgbackrest --stanza=paris {each}", user="postgres")
    PARIS.run("pgha destroy --delete-backups --confirm 'paris and its backups'")
    left = re.findall("<Key>(.*?)</Key>", MINIO.request("?list-type=2&prefix=pgha%2F"))
    assert left == ["pgha/far/pgha-probe", "pgha/pgha-probe"]
    assert hosts_with("a-passphrase-of-its-own") == []
