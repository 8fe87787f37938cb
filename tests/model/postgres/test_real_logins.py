"""Logins to a real PostgreSQL succeed exactly if the manual says so.

The networks 10.x become 127.x, and a relay connects from the address of each client.
--rounds is the number of generated lists of rules.
"""

import json
import os
import re
import select
import shutil
import socket
import socketserver
import threading
from contextlib import ExitStack, contextmanager, suppress

import psycopg
import pytest
from psycopg.pq import ExecStatus

from pgha.facts.postgresql import AdmittedLogins
from pgha.model.postgres import logins
from pgha.model.postgres.access import pg_hba
from pgha.model.secrets import scram
from pgha.model.tls import client_certificate, utc_now
from tests.support import access_model as model
from tests.support.clusters import CA
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]
PASSWORDS = {"scram": "in-postgresql", "ldap": "in-the-directory", "cert": ""}
SALT = "1:c2FsdA=="  # with one iteration, which is faster
HR_DIRECTLY = [{"database": "app"}, {"database": "hr", "networks": ["10.0.0.0/24"]}]
RULES = {
    "examples": [
        *HR_DIRECTLY,
        {"database": "app", "method": "ldap"},
        {"role": "app", "method": "cert"},
        {"role": "bob", "networks": ["10.1.0.0/16"], "method": "ldap"},
        {"networks": ["10.1.2.0/24"]},
    ],
    "lists_of_rejected_roles": [
        {"networks": ["10.0.0.0/12"]},
        {},
        *({"role": name, "database": "hr", "networks": ["10.1.2.0/24"]} for name in model.ROLES),
    ],
    **{f"seed_{n}": model.generated_rules(n) for n in range(int(os.environ.get("PGHA_ROUNDS", 2)))},
}


@contextmanager
def listening(handle):
    """Call a function with each connection to a free port, and return this port."""
    with socketserver.ThreadingTCPServer(
        (model.LOCAL, 0), lambda connection, *_: handle(connection)
    ) as listener:
        threading.Thread(target=listener.serve_forever, args=[0.05]).start()
        yield listener.server_address[1]
        listener.shutdown()


def answer_bind(connection):
    """Answer LDAP's first request with success, or with "invalid credentials"."""
    code = 0 if PASSWORDS["ldap"].encode() in connection.recv(1000) else 49
    connection.sendall(bytes.fromhex(f"300c 020101 6107 0a01{code:02x} 0400 0400"))


def relay(source, port):
    def handle(client):
        address = (source.replace("10.", "127.", 1), 0)
        with socket.create_connection((model.LOCAL, port), None, address) as server:
            for each in (client, server):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with suppress(ConnectionError):
                while data := (ready := select.select([client, server], [], [])[0][0]).recv(65536):
                    (server if ready is client else client).sendall(data)

    return handle


class Bench:
    """A server with TLS, a directory, and a port for each source."""

    def __init__(self, server, stack):
        self.server = server
        for name in (*model.USERS, "server"):
            path = server.home / f"{name}.pem"
            path.write_text("".join(client_certificate(CA, name, 1, utc_now())))
            path.chmod(0o600)
        shutil.chown(server.home / "server.pem", "postgres")
        (server.home / "ca.crt").write_text(CA.certificate)
        verifier = scram.verifier(PASSWORDS["scram"], SALT)
        server.sql(
            "CREATE ROLE staff; CREATE ROLE team IN ROLE staff;"
            + "".join(f"CREATE ROLE {name} LOGIN;" for name in model.USERS if name != "postgres")
            + "".join(f"ALTER ROLE {name} PASSWORD '{verifier}';" for name in model.USERS)
            + "".join(f"GRANT {groups[0]} TO {name};" for name, groups in model.GROUPS.items())
            + "".join(f"CREATE DATABASE {name};" for name in model.DATABASES)
        )
        with socket.create_server((model.LOCAL, 0)) as free:
            server.port = free.getsockname()[1]
        server.environment["PGPORT"] = str(server.port)
        self.ldap_port = stack.enter_context(listening(answer_bind))
        self.ports = {
            s: stack.enter_context(listening(relay(s, server.port))) for s in model.SOURCES
        }

    def start(self, lines):
        home, text = self.server.home, "\n".join(lines).replace(" 10.", " 127.")
        (self.server.data / "pg_hba.conf").write_text(f"{text}\n")
        options = f"-k {home} -h {model.LOCAL} -c fsync=off -c ssl=on -c ssl_ca_file={home}/ca.crt"
        options += f" -c ssl_cert_file={home}/server.pem -c ssl_key_file={home}/server.pem"
        self.server.run(
            "pg_ctl", "restart", "-D", self.server.data, "-l", home / "log", "-o", options
        )

    def connect(self, role, database, source, method="scram", **options):
        pem = str(self.server.home / (f"{role}.pem" if method == "cert" else "none"))
        return psycopg.connect(
            host=model.LOCAL, user=role, dbname=database, sslcert=pem,
            sslkey=pem, password=PASSWORDS[method], sslmode="require", gssencmode="disable",
            autocommit=True, **{"port": self.ports[source], **options},
        )  # fmt: skip

    def methods(self, role, database, source):
        """Return the methods with which a login succeeds."""
        accepted = []
        for method in PASSWORDS:
            try:
                self.connect(role, database, source, method).close()
                accepted.append(method)
            except psycopg.OperationalError as error:
                if "pg_hba.conf" in str(error):  # before any authentication
                    break
                if "FATAL" not in str(error) and "no password" not in str(error):
                    raise
        return accepted


@pytest.fixture(scope="module")
def bench():
    with running_server() as server, ExitStack() as stack:
        yield Bench(server, stack)


@pytest.mark.parametrize("name", RULES)
def test_a_login_succeeds_exactly_if_the_manual_says_so(bench, name):
    cluster = model.cluster_of(RULES[name], bench.ldap_port)
    bench.start(pg_hba(cluster))
    real = {login: bench.methods(*login) for login in model.LOGINS}
    assert real == model.expected_methods(cluster), RULES[name]


def test_the_plan_names_exactly_the_clients_that_are_locked_out(bench):
    cluster = model.cluster_of(HR_DIRECTLY)
    through_haproxy = [login for login in model.LOGINS if login[2] == model.PROXIES[0]]

    def admitted():
        return {login[:2] for login in through_haproxy if bench.methods(*login)}

    def named():
        answer = json.loads(bench.server.sql(AdmittedLogins.query))
        old = [line.replace(" 127.0.0.", " 10.0.0.") for line in answer["lines"]]
        known = (logins.Login(*fields) for fields in answer["logins"])
        return {login[:2]: login.sessions for login in logins.locked_out(cluster, old, known)}

    bench.start(
        line for line in pg_hba(cluster) if not re.fullmatch(r"hostssl all all \S+ reject", line)
    )
    before = admitted()
    with bench.connect("eve", "hr", model.PROXIES[0]):
        sessions = named()
    bench.start(pg_hba(cluster))
    assert sessions.keys() == before - admitted()
    assert sessions["eve", "hr"] == 1
    assert named() == {}


def test_a_role_for_logical_replication_can_copy_all_databases(bench):
    """PostgreSQL allows this, and docs/cdc.md warns of it."""
    bench.start(pg_hba(model.cluster_of([{"database": "app"}])))
    bench.server.sql("ALTER ROLE eve REPLICATION")
    login = "eve", "app", model.LOCAL
    with pytest.raises(psycopg.OperationalError, match="entry for replication"):
        bench.connect(*login, replication="true")
    # Without the relay, since libpq's blocking calls also stop its thread.
    with bench.connect(*login, replication="database", port=bench.server.port) as connection:
        result = connection.pgconn.exec_(b"BASE_BACKUP (CHECKPOINT 'fast', WAIT false)")
        assert result.status == ExecStatus.COPY_OUT
        files = b"".join(iter(lambda: bytes(connection.pgconn.get_copy_data(0)[1]), b""))
        connection.pgconn.finish()
    assert scram.verifier(PASSWORDS["scram"], SALT).encode() in files
