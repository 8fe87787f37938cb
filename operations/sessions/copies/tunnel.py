"""A port on the control machine that leads to the copy. Hardened hosts forbid `ssh -L`."""

import os
import secrets
import shlex
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any
from urllib.parse import quote

import gevent

from pgha.facts import MARK
from pgha.model.secrets.scram import verifier
from pgha.model.sql import literal, name_of
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.sessions.psql import CHUNK_BYTES

ADDRESS = "127.0.0.1"
# Connects stdin and stdout to a socket, until either side ends.
RELAY = """
import os, socket, subprocess, sys, threading
server = socket.socket(socket.AF_UNIX)
server.connect(sys.argv[1])
def send():
    for data in iter(lambda: os.read(0, 65536), b""):
        server.sendall(data)
    server.shutdown(socket.SHUT_RDWR)
threading.Thread(target=send, daemon=True).start()
subprocess.call("cat", stdin=server)
"""


def admit(copy: Database, role: str, port: int) -> dict[str, str]:
    """Make a new password the only way in; return the environment for a client of the tunnel."""
    password = secrets.token_hex(16)
    copy.session.run(
        "UPDATE pg_authid SET rolpassword = NULL;"  # noqa: S608
        f" ALTER ROLE {name_of(role)} PASSWORD '{verifier(password)}' VALID UNTIL 'infinity';"
        f" COPY (SELECT 'local all all scram-sha-256') TO {literal(f'{copy.folder}/pg_hba.conf')};"
        " SELECT pg_reload_conf()"
    )
    login = f"{quote(role, safe='')}:{password}@{ADDRESS}:{port}/{quote(copy.name, safe='')}"
    return {
        **{name: value for name, value in os.environ.items() if not name.startswith("PG")},
        "PGHOST": ADDRESS, "PGPORT": str(port), "PGDATABASE": copy.name, "PGUSER": role,
        "PGPASSWORD": password, "PGSSLMODE": "disable",
        "DATABASE_URL": f"postgresql://{login}?sslmode=disable",
    }  # fmt: skip


def listen() -> socket.socket:
    return socket.create_server((ADDRESS, 0))


@contextmanager
def serving(copy: Database, listener: socket.socket) -> Iterator[None]:
    def accept() -> None:
        while True:
            gevent.spawn(_relay, copy, listener.accept()[0])

    server = gevent.spawn(accept)
    try:
        yield
    finally:
        server.kill()


def _relay(copy: Database, client: socket.socket) -> None:
    arguments = shlex.join(["-Ic", RELAY, f"{copy.folder}/.s.PGSQL.{copy.port}"])
    python = '"$(command -v python3 || echo python3.12)"'
    process: Any = copy.tools.start(f"echo {MARK}; exec {python} {arguments}")

    def send() -> None:
        with suppress(OSError), process.stdin:
            while data := client.recv(CHUNK_BYTES):
                process.stdin.write(data)
                process.stdin.flush()

    with suppress(OSError), client:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # A banner of the login shell may come first.
        next((line for line in process.stdout if line.endswith(f"{MARK}\n".encode())), None)
        gevent.spawn(send)
        while data := process.stdout.read1(CHUNK_BYTES):
            client.sendall(data)
