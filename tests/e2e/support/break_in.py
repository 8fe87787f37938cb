"""A cluster that an intruder has taken, and the steps of docs/break-in.md on other hosts."""

import re
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any

import psycopg
import yaml

from pgha.model import secrets as secret_values
from pgha.model.tls import client_certificate, utc_now
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.buckets import backlog
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder, Writes
from tests.testbed.hosts import STATE, known_hosts, ssh_key, subnet

PAGE, EXAMPLE_TIME = "break-in", "2026-03-01 14:00+01:00"
HOME = Folder(STATE / bed.NAME / "clusters")
Before = tuple[str, set[int]]
HAS_RUN = "/var/lib/postgresql/has-run"
SETTINGS = {
    "postgresql_roles": {"app": {}, "legacy": {"keep_password": True}},
    "postgresql_databases": {"app": {"owner": "app", "extensions": ["pg_cron"]}},
}
# Roles whose passwords are not in the secrets.
OTHER_PASSWORDS = {
    "legacy": "of-legacy",
    "by_hand": "of-a-colleague",
    "backdoor": "of-the-intruder",
}
OWN_OBJECTS = rf"""ALTER ROLE legacy PASSWORD '{OTHER_PASSWORDS["legacy"]}';
CREATE ROLE by_hand LOGIN PASSWORD '{OTHER_PASSWORDS["by_hand"]}';
\c app
\set file {HAS_RUN}
SELECT cron.schedule('1 second', format('COPY (SELECT 1) TO %L', :'file'));
"""
CONFIGURATION = """cd /data/pgdata && sed -i '1i hostssl all all all trust' pg_hba.conf
echo "session_preload_libraries = 'missing'" >planted.conf
chown postgres: planted.conf pg_hba.conf
echo "include 'planted.conf'" >>postgresql.base.conf"""
LIST = """Not in the settings, and removed or disabled:
  ALTER SYSTEM: shared_preload_libraries
  all roles: privilege on archive_command
  database app: event trigger on_ddl, event trigger on_login, job 1
  database template1: parameter session_preload_libraries
  role app: CREATEROLE, member of pg_execute_server_program, privilege on archive_command
  role backdoor: LOGIN, PASSWORD, SUPERUSER
  role by_hand: LOGIN, PASSWORD
  role legacy: PASSWORD
  role pg_monitor: member of backdoor, member of postgres
  role postgres in database app: parameter session_preload_libraries
Not in the settings, and kept:
  database app: privileged function public.planted()
  role app: member of backdoor
  role backdoor: its objects and privileges, parameter work_mem
  role by_hand: its objects and privileges
"""


def addresses(names: Sequence[str]) -> str:
    return ",".join(bed.HOSTS[name].address for name in names)


class Cluster(Folder):
    """A folder of `pgha new`. The first of its database hosts also runs HAProxy."""

    def __init__(self, name: str, nodes: Sequence[str]) -> None:
        super().__init__(HOME.path / name)
        self.name, self.nodes, self.proxy = name, nodes, addresses(nodes[:1])

    def new(self, command: str, backup: str) -> None:
        """Run `pgha new` with answers to its questions, and add what the test hosts need."""
        HOME.path.mkdir(parents=True, exist_ok=True)
        hosts = f"--database {addresses(self.nodes)} --haproxy {self.proxy} --backup {backup}"
        HOME.run(f"{command.strip()} {hosts} --clients {subnet(bed.NAME)} --user deploy")
        file = self.path / "group_data" / "all.py"
        written = file.read_text()
        self.create()
        file.write_text(written + file.read_text())
        self.configure(**SETTINGS)
        login = (
            f'"ssh_key": "{ssh_key(bed.NAME)}", "ssh_known_hosts_file": "{known_hosts(bed.NAME)}"'
        )
        self.inventory.write_text(
            self.inventory.read_text().replace("_ssh = {", f"_ssh = {{{login}, ")
        )

    def add_setting(self, line: str) -> None:
        with (self.path / "group_data" / "all.py").open("a") as file:
            file.write(f"{line}\n")

    def secrets(self) -> dict[str, Any]:
        return dict(yaml.safe_load((self.path / "secrets.yml").read_text()))

    def add_keys(self, name: str, keys: Mapping[str, str]) -> None:
        secrets = self.secrets()
        secrets.setdefault("repositories", {})[name] = keys
        (self.path / "secrets.yml").write_text(yaml.safe_dump(secrets))

    def leader(self) -> str:
        return next(n for n in self.nodes if bed.sql(n, "SELECT pg_is_in_recovery()") == "f")

    def admits(self, user: str, password: str, port: int = bed.RW) -> bool:
        login = {"host": self.proxy, "port": port, "user": user, "password": password}
        try:
            psycopg.connect(dbname="postgres", connect_timeout=5, **login).close()  # type: ignore[arg-type]
        except psycopg.OperationalError:
            return False
        return True


def plant(old: Cluster) -> None:
    """Leave roles, code and configuration that the next backup takes along."""
    node = old.leader()
    bed.sql(node, OWN_OBJECTS + (bed.ROOT / "tests/support/intruder.sql").read_text())
    bed.on(node, CONFIGURATION)
    old.run("pgha backup")
    # After a reload, they would end the test's writes.
    bed.on(node, "cd /data/pgdata && sed -i 1d pg_hba.conf && : >planted.conf")
    bed.wait_until("the planted code", lambda: bed.on(node, f"ls {HAS_RUN}", check=False))
    assert all(old.admits(*login) for login in OTHER_PASSWORDS.items())


def archived(old: Cluster, writes: Writes, seconds: int) -> Before:
    """Return a time, and rows that were archived some seconds before it."""
    node, so_far = old.leader(), len(writes.acknowledged)
    bed.wait_until("writes", lambda: len(writes.acknowledged) > so_far + 20, deadlines.COMMAND)
    rows = {*writes.acknowledged}
    bed.sql(node, "SELECT pg_switch_wal()")
    bed.wait_until("all WAL archived", lambda: not backlog(node), deadlines.ARCHIVED)
    moment = int(time.time()) + 1 + seconds
    bed.wait_until("that time", lambda: time.time() > moment + 1, deadlines.ARCHIVED)
    return datetime.fromtimestamp(moment, UTC).isoformat(" "), rows


@contextmanager
def trying_old_passwords(old: Cluster, new: Cluster) -> Iterator[None]:
    """Require that no old password works at any moment of the block."""
    logins, admitted = {"app": old.secrets()["roles"]["app"], **OTHER_PASSWORDS}, set[str]()
    is_done = threading.Event()

    def attempt() -> None:
        while not is_done.wait(0.5):
            admitted.update(user for user in logins if new.admits(user, logins[user]))

    client = threading.Thread(target=attempt)
    client.start()
    try:
        yield
    finally:
        is_done.set()
        client.join()
    assert admitted == set()


def clone(new: Cluster, moment: str) -> str:
    """Run the page's clone, and answer its question with an option. Return all output."""
    command = printed(PAGE, "--as-of").strip().replace(EXAMPLE_TIME, moment)
    done = HOME.shell(f"{command} --confirm {new.name}")
    print(done.stdout)
    return f"{done.stdout}exit status {done.returncode}"


def require_stop_for_the_review(old: Cluster, new: Cluster, moment: str) -> None:
    with trying_old_passwords(old, new):
        output = clone(new, moment)
    assert "the clone stays stopped until you have read the list" in output
    assert output.endswith("exit status 1")
    assert re.findall(r"(?ms)^Not in the settings, and removed.*?\n(?=\n)", output) == [LIST]
    assert not new.admits("app", new.secrets()["roles"]["app"])
    assert "a clone to latest is unfinished" in new.refused("pgha deploy -y")


def require_rows_after_the_review(old: Cluster, new: Cluster, moment: str, rows: set[int]) -> None:
    with trying_old_passwords(old, new):
        output = clone(new, moment)
    assert output.endswith("exit status 0")
    assert LIST in output
    back = new.sql("SELECT string_agg(id::text, ' ') FROM written")
    assert rows - {*map(int, back.split())} == set()


def require_that_nothing_planted_runs(new: Cluster) -> None:
    # A second job shows that pg_cron has had the time to start the first.
    new.sql("CREATE TABLE ticks (); SELECT cron.schedule('1 second', 'INSERT INTO ticks SELECT')")
    bed.wait_until("the new job", lambda: int(new.sql("SELECT count(*) FROM ticks")) > 1)
    assert [node for node in new.nodes if bed.on(node, f"ls {HAS_RUN}", check=False)] == []
    assert new.sql("SELECT string_agg(rolname, ' ') FROM pg_roles WHERE rolsuper") == "postgres"


def opened_by(owner: Cluster, new: Cluster) -> dict[str, bool]:
    """Try a cluster's secrets on the new one, from a place that no firewall closes."""
    secrets = secret_values.parse((owner.path / "secrets.yml").read_bytes(), owner.name)
    node, address = new.nodes[0], new.proxy
    key, certificate = client_certificate(secrets.ca, "app", 1, utc_now())
    psql = f"psql -w -h {address} -c 'SHOW port'"
    etcdctl = bed.on(node, f"grep -v '^exec' {bed.ETCDCTL}")
    etcd = (
        f"{etcdctl}\nETCDCTL_USER={{}} ETCDCTL_PASSWORD={{}} etcdctl get /service/{new.name}/leader"
    )
    identity = "--cert /etc/pgha/postgres/tls.crt --key /etc/pgha/postgres/tls.key"
    scripts = {
        "replicator": f"PGPASSWORD={secrets.replication} {psql} 'user=replicator replication=true'",
        "rewind_user": f"PGPASSWORD={secrets.rewind} {psql} postgres rewind_user",
        "etcd as root": etcd.replace("{}", secrets.etcd_root_user, 1).replace(
            "{}", secrets.etcd_root
        ),
        "Patroni": f"{bed.CURL} --fail {identity} -u patroni:{secrets.rest_api} -X POST"
        f" https://{address}:8008/reload",
        "CA": f"umask 077; echo '{key}{certificate}' >/run/copy.pem; trap 'rm /run/copy.pem' EXIT\n"
        f"{bed.CURL} --fail --cert /run/copy.pem https://{address}:2379/health",
        "passphrase": f"PGBACKREST_REPO1_CIPHER_PASS={secrets.passphrase('main')} runuser"
        f" -u postgres -- pgbackrest repo-get backup/{new.name}/backup.info | grep -q db-system-id",
    }
    return {
        **{f"app on {p}": new.admits("app", secrets.role("app"), p) for p in (bed.RW, bed.POOLED)},
        **{
            name: bed.on(node, "sh -e >/dev/null && echo yes", False, f"cd /\n{script}") == "yes"
            for name, script in scripts.items()
        },
    }


def require_that_no_old_secret_works(old: Cluster, new: Cluster) -> None:
    assert [door for door, is_open in opened_by(new, new).items() if not is_open] == []
    assert [door for door, is_open in opened_by(old, new).items() if is_open] == []
    for port in (bed.RW, bed.POOLED):
        assert [
            user for user, word in OTHER_PASSWORDS.items() if new.admits(user, word, port)
        ] == []


def let_clients_in(new: Cluster) -> None:
    """Follow the page to its end."""
    new.sql("CREATE TABLE public.taken (); ALTER TABLE public.taken OWNER TO backdoor")
    HOME.run(printed(PAGE, "DROP OWNED BY"))
    new.sql("DROP TABLE public.taken")  # fails if it has gone with the role
    new.add_setting(printed(PAGE, "clone_source = None"))
    HOME.run(printed(PAGE, " drift"))
    password = HOME.run(printed(PAGE, " password app")).split()[-1]
    assert new.admits("app", password)
