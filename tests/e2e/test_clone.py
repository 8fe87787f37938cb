"""A clone of the cluster on other hosts, restored from a repository that it cannot write to.

Each test continues with the clone that the one before has left.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime

import psycopg
import pytest
import yaml

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import archive_wal, info
from tests.e2e.support.databases import page
from tests.e2e.support.restores import UNDO, fail_over, target_between_writes, writing
from tests.e2e.support.sampling import sample
from tests.testbed import control
from tests.testbed.hosts import SUBNETS, Host, hosts, secrets_file, virtual_ip

pytestmark = [pytest.mark.backup, pytest.mark.long]

# One database host is enough: test_restore.py covers the replicas.
CLONE, NODES = "pgha-copy", 1
ENVIRONMENT = {"PGHA_TESTBED": CLONE, "PGHA_NODES": str(NODES), "PGHA_SHARED": "1"}
HOSTS: dict[str, Host] = {host.name: host for host in hosts(CLONE, NODES)}
# The repository host's address in the clone's network. Testbeds cannot reach each other otherwise.
REPOSITORY = f"{SUBNETS[CLONE]}.90"
READER = "/var/lib/pgha-reader"
CRON = page({"app": {}}, {"app": {"owner": "app", "extensions": ["pg_cron"]}})
PSQL = "cd / && runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 app -c"
# Nothing listens at the publisher's address.
SUBSCRIBE = """CREATE SUBSCRIPTION taken CONNECTION 'host=127.0.0.1 port=9' PUBLICATION all_of_it
    WITH (connect = false, slot_name = 'of_the_cluster');
ALTER SUBSCRIPTION taken ENABLE"""


def command(*arguments: str) -> list[str]:
    return bed.command(*arguments, "--data", "cluster_name=copy", *CRON)


def pyinfra(*arguments: str) -> bed.Run:
    """Run pyinfra against the clone."""
    done = subprocess.run(
        command(*arguments),
        cwd=bed.ROOT, env={**os.environ, **ENVIRONMENT}, capture_output=True, text=True,
        timeout=deadlines.DEPLOY,
    )  # fmt: skip
    return bed.Run(done.returncode, done.stdout, done.stderr)


def clone_source() -> tuple[str, str]:
    """Return the setting with which the clone reads the repository."""
    key = bed.on("pgbackrest", "cut -d' ' -f1,2 /etc/ssh/ssh_host_ed25519_key.pub")
    source = {"stanza": "pgha", "address": REPOSITORY, "host_key": key}
    return "--data", f"clone_source={json.dumps(source)}"


def on_clone(shell: str) -> str:
    """Run a command on the clone's database host and return its output."""
    return subprocess.run(
        ["docker", "exec", HOSTS["node1"].container, "bash", "-c", shell],
        check=True, capture_output=True, text=True, timeout=deadlines.COMMAND,
    ).stdout.strip()  # fmt: skip


def in_clone(sql: str) -> str:
    return on_clone(f'{PSQL} "{sql}"')


def in_source(sql: str) -> str:
    return bed.sql(bed.primary(), f"\\c app\n{sql}")


def schedule(table: str) -> str:
    """Return SQL for a table to which pg_cron adds a row every second."""
    job = f"cron.schedule('1 second', 'INSERT INTO {table} DEFAULT VALUES')"
    return f"CREATE TABLE {table} (at timestamptz DEFAULT now()); SELECT {job}"


def clone_key() -> str:
    return on_clone("cut -d' ' -f1,2 ~postgres/.ssh/id_ed25519.pub")


def clone_readers() -> tuple[str, str]:
    """Return the setting with which the cluster lets the clone read its repository."""
    readers = [{"name": "copy", "address": HOSTS["node1"].address, "key": clone_key()}]
    return "--data", f"clone_readers={json.dumps(readers)}"


def connect(password: str) -> psycopg.Connection[tuple[object, ...]]:
    return psycopg.connect(
        host=virtual_ip(CLONE), port=bed.RW, user="app", dbname="app", password=password,
        connect_timeout=5, sslmode="verify-full", sslrootcert=str(control.ca_file(CLONE)),
    )  # fmt: skip


def clone_password() -> str:
    return str(yaml.safe_load(secrets_file(CLONE).read_text())["roles"]["app"])


def repository_files() -> dict[str, str]:
    """Return the checksums of all files in the repository, except for those that change."""
    lines = bed.on(
        "pgbackrest", "cd /data/pgbackrest && find archive backup -type f -exec sha256sum {} +"
    ).splitlines()
    checksums = {line.split()[1]: line.split()[0] for line in lines}
    return {path: checksum for path, checksum in checksums.items() if ".info" not in path}


@pytest.fixture(scope="module")
def clone(deployed: None) -> Iterator[None]:
    """Another cluster, deployed, in a network that the repository host has joined."""
    testbed = [sys.executable, "-m", "tests.testbed"]
    environment = {**os.environ, **ENVIRONMENT}

    def run(*command: str) -> None:
        subprocess.run(
            [*testbed, *command],
            cwd=bed.ROOT, env=environment, check=True, timeout=deadlines.TESTBED_UP,
        )  # fmt: skip

    run("down")
    run("up", "--hardened")
    bed.docker("network", "connect", "--ip", REPOSITORY, CLONE, bed.container("pgbackrest"))
    try:
        done = pyinfra("deploy.py", "-y", *clone_source())
        assert done.code == 0, done.stderr[-4000:]
        yield
    finally:  # the next module replaces only the first testbed
        bed.docker("network", "disconnect", CLONE, bed.container("pgbackrest"))
        run("down")


def test_only_hosts_in_clone_readers_can_read_the_repository(cluster: None, clone: None) -> None:
    run = pyinfra("day2/clone.py", "--dry", "--data", "target=latest", *clone_source())
    assert run.code != 0
    assert f"node1 cannot read backups of pgha at {REPOSITORY}" in run.stderr
    # The hint contains the complete entry for clone_readers.
    assert clone_key() in run.stderr
    assert HOSTS["node1"].address in run.stderr


def test_a_clone_has_the_rows_of_its_target_and_does_not_change_the_source(
    cluster: None, clone: None
) -> None:
    bed.deploy(*clone_readers(), *CRON)
    assert bed.deploy(*clone_readers(), *CRON).changes == []
    in_source(f"{SUBSCRIBE}; {schedule('mails')}")
    bed.wait_until("a run of the job", lambda: in_source("TABLE mails"))
    with writing() as writers:
        target, by_then = target_between_writes(writers)
    fail_over()
    archive_wal()
    files, backups = repository_files(), len(info()["backup"])
    options = ("--data", f"target={target}", *clone_source())
    dry = pyinfra("day2/clone.py", "--dry", *options)
    assert dry.code == 0, dry.stderr[-4000:]
    assert f"Clone of pgha into copy to time {target[:26]}" in dry.stderr
    refused = pyinfra("day2/clone.py", "-y", *options, "--data", "confirm=pgha")
    assert refused.code != 0
    assert "cluster copy was not confirmed" in refused.stderr
    run = pyinfra("day2/clone.py", "-y", *options, "--data", "confirm=copy")
    assert run.code == 0, run.stderr[-6000:]
    assert "job 1 in app" in run.stdout
    with connect(clone_password()) as connection:
        rows = {row for (row,) in connection.execute("SELECT id FROM written")}
    assert rows == by_then
    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        connect(bed.secrets()["app"])
    # Every file of the source repository is unchanged, and the clone has added none.
    after = repository_files()
    assert {path: after.get(path) for path in files} == files
    assert len(info()["backup"]) == backups
    timelines = {path.split("/")[-1][:8] for path in after if path.startswith("archive")}
    assert timelines == {path.split("/")[-1][:8] for path in files if path.startswith("archive")}


def test_a_clone_does_not_consume_the_slot_of_a_subscription(clone: None) -> None:
    assert in_clone("SELECT subname, subenabled FROM pg_subscription") == "taken|f"


def test_jobs_of_pg_cron_do_not_run_in_a_clone(clone: None) -> None:
    in_clone(schedule("ticks"))
    bed.wait_until("a new job to run", lambda: in_clone("TABLE ticks OFFSET 2"))
    mails = in_clone("TABLE mails").splitlines()
    assert mails
    assert set(mails) <= set(in_source("TABLE mails").splitlines())


def test_a_clone_is_healthy_and_independent(cluster: None, clone: None) -> None:
    run = pyinfra("verify.py", "-y")
    assert run.code == 0, run.stdout + run.stderr
    again = pyinfra("deploy.py", "-y", "--json", *clone_source())
    assert again.code == 0, again.stderr[-4000:]
    assert again.changes == []


def test_a_clone_can_be_restored_from_its_own_repository(cluster: None, clone: None) -> None:
    with connect(clone_password()) as connection:
        connection.execute("CREATE TABLE of_the_clone ()")
        connection.commit()
        now = datetime.now(UTC).isoformat(" ", "microseconds")
        connection.execute("DROP TABLE of_the_clone")
    restored = pyinfra("day2/restore.py", "-y", "--data", f"target={now}", "--data", "confirm=copy")
    assert restored.code == 0, restored.stderr[-6000:]
    with connect(clone_password()) as connection:
        assert connection.execute("SELECT count(*) FROM of_the_clone").fetchone() == (0,)


def test_a_killed_refresh_can_be_continued_and_undone(cluster: None, clone: None) -> None:
    in_source("CREATE TABLE later AS SELECT 7")
    archive_wal()
    with connect(clone_password()) as connection:
        connection.execute("CREATE TABLE before_it ()")
    options = (*clone_source(), "--data", "confirm=copy")
    arguments = ("day2/clone.py", "-y", "--data", "target=latest", *options)
    operations = (
        "Restore a backup beside the data and recover it to the target",
        "Promote the restored database",
        "Move the old data aside and start the restored database",
        "Run stanza-upgrade",
    )
    for operation in sample(operations, always=operations[2:3]):
        bed.kill_at(operation, command(*arguments), **ENVIRONMENT)
    run = pyinfra(*arguments)
    assert run.code == 0, run.stderr[-6000:]

    def has(table: str) -> bool:
        with connect(clone_password()) as connection:
            return connection.execute("SELECT to_regclass(%s)", (table,)).fetchone() != (None,)

    assert (has("before_it"), in_clone("TABLE later")) == (False, "7")
    stamp = on_clone("ls -d /data/pgdata.before-* | tail -n 1").rpartition("-")[2]
    run = pyinfra(UNDO, "-y", "--data", f"target={stamp}", *options)
    assert run.code == 0, run.stderr[-6000:]
    assert has("before_it")
    again = pyinfra("deploy.py", "-y", "--json", *clone_source())
    assert again.code == 0, again.stderr[-4000:]
    assert again.changes == []


def test_a_reader_cannot_write_to_the_repository(cluster: None, clone: None) -> None:
    as_reader = "runuser -u pgha-reader --"
    file = "/data/pgbackrest/archive/pgha/archive.info"
    assert bed.on("pgbackrest", f"{as_reader} head -c 4 {file} | wc -c") == "4"
    keys = ("cat /etc/pgbackrest.conf", "cat /etc/pgha/pgbackrest-restore-test.conf")
    for attempt in (f"touch {file}", f"rm -f {file}", "touch /data/pgbackrest/new", *keys):
        assert "Permission denied" in bed.on("pgbackrest", f"{as_reader} {attempt} 2>&1; true"), (
            attempt
        )
    output = bed.on(
        "pgbackrest",
        f"{as_reader} env SSH_CONNECTION=x SSH_ORIGINAL_COMMAND='pgbackrest --remote-type=repo"
        " --stanza=pgha archive-push:remote' /usr/local/sbin/pgha-pgbackrest-reader reader 2>&1"
        " || true",
    )
    assert "a command that this host may not run" in output


def test_a_removed_reader_loses_access(cluster: None, clone: None) -> None:
    bed.deploy(*CRON)
    assert (
        bed.on("pgbackrest", f"ls -d {READER} 2>/dev/null; getent passwd pgha-reader; true") == ""
    )
    run = pyinfra("day2/clone.py", "--dry", "--data", "target=latest", *clone_source())
    assert run.code != 0
    assert "node1 cannot read backups of pgha" in run.stderr
    assert bed.deploy(*CRON).changes == []
