"""Runs pg_rewind, and hides the primary's spare and partial WAL segments from it.

    python3 rewind.py PG_REWIND ARGUMENT...

pg_rewind copies all of pg_wal. Most of that are segments that wait to be reused: up to max_wal_size
without any WAL that recovery would read. Recovery does not read the .partial segments of earlier
promotions either. No option excludes these files. So this program relays the connection, and adds
a condition to the query that lists the files. All else passes unchanged.
"""

import asyncio
import os
import re
import shlex
import socket
import ssl
import struct
import sys
from asyncio import IncompleteReadError, StreamReader, StreamWriter
from collections.abc import Mapping
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

SSL_REQUEST, LENGTH = struct.pack("!II", 8, 80877103), struct.Struct("!I")
LIST_BEGINS, LIST_ENDS = b"WITH RECURSIVE files", b"AND oid::text = files.filename\n\0"
# WAL that the primary writes after this query arrives by streaming, as it does without the relay.
WITHOUT_SPARES = b"""
WHERE CASE WHEN path = 'pg_wal/' AND filename ~ '^[0-9A-F]{24}$' AND NOT pg_is_in_recovery()
    THEN right(filename, 16) <= right(pg_walfile_name(pg_current_wal_insert_lsn()), 16) COLLATE "C"
    WHEN path ~ '^pg_wal/' THEN filename !~ '^[0-9A-F]{24}[.]partial'
    ELSE true END\0"""


def without_spares(query: bytes) -> bytes:
    """Return a query. If a later pg_rewind lists the files differently, it copies all again."""
    is_list = query.startswith(LIST_BEGINS) and query.endswith(LIST_ENDS)
    return query[:-1] + WITHOUT_SPARES if is_list else query


async def main(command: list[str]) -> int:
    index = command.index("--source-server") + 1
    source = dict(word.partition("=")[::2] for word in shlex.split(command[index]))
    with TemporaryDirectory() as private:
        # Without the relay, such as for a list of another site's members, it only copies more.
        with suppress(OSError, ValueError, LookupError):
            password = _password(source["user"])
            relay = partial(_relay, *await _connect(source))
            await asyncio.start_unix_server(relay, f"{private}/.s.PGSQL.{source['port']}")
            command[index] += f" host={private}"
            os.environ["PGPASSWORD"] = password
        return await (await asyncio.create_subprocess_exec(*command)).wait()


def _password(user: str) -> str:
    """Return the password that Patroni has written for the primary's address."""
    line = Path(os.environ["PGPASSFILE"]).read_text().splitlines()[0]
    return re.sub(r"\\(.)", r"\1", line.split(f":{user}:", 1)[1])


async def _relay(
    answers: StreamReader, server: StreamWriter, requests: StreamReader, client: StreamWriter
) -> None:
    with closing(client), suppress(IncompleteReadError):
        server.write(_framed(await _body(requests)))  # the first message has no type
        # libpq refuses an offer of channel binding on a connection without TLS.
        kind, offer = await answers.readexactly(1), await _body(answers)
        client.write(kind + _framed(offer.replace(b"SCRAM-SHA-256-PLUS\0", b"")))
        await asyncio.gather(_pass_requests(requests, server), _pass_answers(answers, client))


async def _connect(source: Mapping[str, str]) -> tuple[StreamReader, StreamWriter]:
    context = ssl.create_default_context(cafile=source["sslrootcert"])
    context.check_hostname = source["sslmode"] == "verify-full"
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # libpq is not strict either
    connection = socket.create_connection((source["host"], int(source["port"])), timeout=10)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    connection.sendall(SSL_REQUEST)
    connection.recv(1)
    return await asyncio.open_connection(
        sock=connection, ssl=context, server_hostname=source["host"]
    )


async def _pass_requests(requests: StreamReader, server: StreamWriter) -> None:
    with closing(server):
        while kind := await requests.read(1):
            server.write(kind + _framed(without_spares(await _body(requests))))


async def _pass_answers(answers: StreamReader, client: StreamWriter) -> None:
    with closing(client):
        while data := await answers.read(1 << 20):
            client.write(data)
            await client.drain()


async def _body(stream: StreamReader) -> bytes:
    (length,) = LENGTH.unpack(await stream.readexactly(LENGTH.size))
    return await stream.readexactly(length - LENGTH.size)


def _framed(body: bytes) -> bytes:
    return LENGTH.pack(len(body) + LENGTH.size) + body


if __name__ == "__main__":
    sys.exit(asyncio.run(main(sys.argv[1:])))
