"""An import connects only to a source that it has authenticated, unless the address allows less.

Both sides are servers on this machine, which also takes the place of the primary.
"""

import shlex
import socket
import subprocess
from dataclasses import replace

import pytest

from pgha.model.errors import ClusterError
from pgha.operations import run, sessions
from pgha.operations.sessions.importing import actions, address, move, replication, schema, start
from pgha.operations.sessions.importing.move import Move, Primary, State
from pgha.operations.sessions.psql import SessionError, Tools
from tests.support.clusters import cluster_with
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]
PASSWORD = "hunter-2"
# Each role has the name of its method.
METHODS = ("scram-sha-256", "md5", "password", "trust", "cert")
SCRAM = METHODS[0]
WEAKENING = "PGSSLMODE=disable PGCHANNELBINDING=disable PGREQUIRESSL=0"


def set_tls(server, value):
    server.sql(f"ALTER SYSTEM SET ssl = {value}; SELECT pg_reload_conf()")
    while server.sql("SHOW ssl") != value:
        pass


@pytest.fixture(scope="module")
def servers():
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with running_server() as source, running_server() as target:
        for name, subject in (("server", "localhost"), ("client", "cert")):
            request = f"openssl req -x509 -newkey rsa -nodes -subj /CN={subject}"
            files = f"-keyout {name}.key -out {name}.crt"
            subprocess.run(
                f"{request} {files}".split(), cwd=source.data, user="postgres", check=True
            )
        for name in METHODS:
            source.sql(
                f"SET password_encryption = '{'md5' if name == 'md5' else SCRAM}';"
                f"CREATE ROLE \"{name}\" LOGIN SUPERUSER PASSWORD '{PASSWORD}'"
            )
        rules = [f"host{'ssl' * (m == 'cert')} all {m} 127.0.0.1/32 {m}" for m in METHODS]
        (source.data / "pg_hba.conf").write_text("\n".join(["local all all trust", *rules]))
        source.run("pg_ctl", "stop", "-D", source.data)
        source.port, source.environment["PGPORT"] = port, str(port)
        options = f"-k {source.home} -h 127.0.0.1 -c wal_level=logical -c ssl_ca_file=client.crt"
        source.run("pg_ctl", "start", "-D", source.data, "-l", source.home / "log", "-o", options)
        source.sql("CREATE DATABASE shop")
        source.sql("CREATE TABLE items AS SELECT 7 AS id; ALTER TABLE items ADD PRIMARY KEY (id)",
                   database="shop")  # fmt: skip
        yield source, target


@pytest.fixture
def source(servers):
    set_tls(servers[0], "on")
    return servers[0]


@pytest.fixture
def primary(servers, monkeypatch):
    """The primary, on which variables would allow clear text."""
    target, processes = servers[1], []

    def start_here(_host, words, **streams):
        words = ["env", "-i", "PATH=/usr/bin:/bin", *WEAKENING.split(), *words]
        streams |= {"stdin": subprocess.PIPE, "user": "postgres", "cwd": "/"}
        processes.append(subprocess.Popen(words, **streams))
        return processes[-1]

    monkeypatch.setattr(sessions, "start", start_here)
    monkeypatch.setattr(move, "SOCKET_DIR", str(target.home))
    version = int((target.data / "PG_VERSION").read_text())
    cluster = cluster_with(postgresql_version=version, postgresql_port=target.port)
    yield Primary(cluster, Tools("node1", str(target.bin)))
    for process in processes:
        with process:
            process.kill()


def state_of(source, user, more=""):
    url = f"postgresql://{user}:{PASSWORD}@localhost:{source.port}/shop?hostaddr=127.0.0.1&{more}"
    return State("pgha", "shop", address.parse(url))


def offered(call):
    """Return the addresses in the refusal of a call, as a user would paste them."""
    with pytest.raises(ClusterError, match="could not authenticate the source") as error:
        call()
    assert PASSWORD not in str(error.value)
    words = [shlex.split(line.partition(": ")[2]) for line in error.value.details]
    return [{**address.parse(word), "password": PASSWORD} for (word,) in words]


def assert_connects(primary, state, is_encrypted=True):
    each = Move(primary, state)
    each.log_in()
    ssl = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
    assert each.source.session.value(ssl) == is_encrypted
    assert schema.of_source(each, "--schema-only")
    assert start._replication_error(each) == ""


def test_a_source_with_tls_and_scram_needs_no_option(source, primary):
    assert_connects(primary, state_of(source, SCRAM))


@pytest.mark.parametrize("method", METHODS[1:])
def test_other_logins_are_refused_with_addresses_that_work(source, primary, method):
    files = f"sslcert={source.data}/client.crt&sslkey={source.data}/client.key"
    state = state_of(source, method, files if method == "cert" else "")
    verified, unverified = offered(lambda: actions.begin(primary, state, preview=True))
    verified["sslrootcert"] = f"{source.data}/server.crt"
    for values in (verified, unverified):
        assert_connects(primary, replace(state, source=values))


def test_pg_dump_and_the_test_of_replication_refuse_by_themselves(source, primary):
    each = Move(primary, state_of(source, "password"))
    assert "channel binding" in start._replication_error(each)
    with pytest.raises(SessionError, match="channel binding"):
        schema.of_source(each)


@pytest.mark.parametrize("more", ["", "sslmode=", "channel_binding=disable", "requiressl=0"])
def test_clear_text_needs_an_sslmode(source, primary, more):
    set_tls(source, "off")
    state = state_of(source, SCRAM, more)
    (values,) = offered(Move(primary, state).log_in)
    assert_connects(primary, replace(state, source=values), is_encrypted=False)


def test_a_socket_is_refused_with_an_address_that_works(source, primary):
    values = address.parse(f"host={source.home} port={source.port} user=trust dbname=shop")
    state = State("pgha", "shop", values)
    _, values = offered(Move(primary, state).log_in)
    assert_connects(primary, replace(state, source=values), is_encrypted=False)


def test_a_ca_verifies_the_certificate_and_its_name(source, primary):
    own, other = (f"sslrootcert={source.data}/{name}.crt" for name in ("server", "client"))
    assert_connects(primary, state_of(source, "md5", own))
    for more in (other, f"{own}&host=another"):
        assert offered(Move(primary, state_of(source, "md5", more)).log_in)


def test_a_ca_is_not_ignored_beside_sslmode_require(source, primary):
    for more in ("sslrootcert=/missing.crt", f"sslrootcert={source.data}/server.crt&host=another"):
        with pytest.raises(SessionError, match="certificate"):
            Move(primary, state_of(source, "md5", f"sslmode=require&{more}")).log_in()


def test_other_errors_and_an_own_sslmode_suggest_no_weaker_address(source, primary):
    for more in ("password=wrong", f"sslmode=verify-full&sslrootcert={source.data}/client.crt"):
        with pytest.raises(SessionError):
            Move(primary, state_of(source, SCRAM, more)).log_in()


def test_an_md5_password_works_when_it_is_set_again(source, primary):
    change = "SET password_encryption = '{}'; ALTER ROLE md5 PASSWORD '" + PASSWORD + "'"
    source.sql(change.format(SCRAM))
    try:
        assert_connects(primary, state_of(source, "md5"))
    finally:
        source.sql(change.format("md5"))


@pytest.fixture
def begun(servers, source, primary, monkeypatch):
    """An import as 0.6.0 has saved and subscribed it: without an sslmode."""
    monkeypatch.setattr(run, "settings_folders", list)
    target, state = servers[1], state_of(source, SCRAM)
    target.sql("CREATE DATABASE shop")
    target.sql("CREATE TABLE items (id int PRIMARY KEY)", database="shop")
    primary.save(state)
    each = Move(primary, replace(state))
    replication.publish(each.source)
    replication.create_slot(each.source)
    replication.subscribe(each.copy, state.source, copies=True)
    yield state
    assert actions.finish(primary, None, keeps=False) == 0
    assert source.sql("SELECT count(*) FROM pg_replication_slots") == "0"


def subscribed(primary):
    return address.parse(primary.session.value("SELECT subconninfo FROM pg_subscription"))


def test_an_import_of_0_6_0_continues_with_a_secure_subscription(servers, primary, begun):
    assert actions.resume(primary, None) == 0
    for values in (subscribed(primary), primary.imports()["shop"].source):
        assert (values["sslmode"], values["channel_binding"]) == ("require", "require")
    assert servers[1].sql("TABLE items", database="shop") == "7"


def test_an_import_of_0_6_0_in_clear_text_needs_an_address_that_says_so(source, primary, begun):
    set_tls(source, "off")
    for step in (
        lambda: actions.resume(primary, None),
        lambda: actions.show(primary, None),
        lambda: actions.move_writes(primary, None, to_cluster=True, way_back=True),
        lambda: actions.finish(primary, None, keeps=False),
    ):
        (values,) = offered(step)
    assert actions.begin(primary, State("pgha", "shop", values), preview=False) == 0
    assert subscribed(primary)["sslmode"] == "disable"
    assert actions.show(primary, None) == 0
