"""A login with any password: libpq refuses to send an empty one, but other drivers do."""

import base64
import hashlib
import hmac
import socket
import ssl
import struct

from tests.e2e.support import deadlines

ASK_FOR_TLS, PROTOCOL = 80877103, 3 << 16


def is_accepted(address: str, port: int, database: str, user: str, password: str) -> bool:
    """Return whether the server confirms this password, whatever it does afterwards."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_connection((address, port), deadlines.COMMAND) as plain:
        plain.sendall(struct.pack("!II", 8, ASK_FOR_TLS))
        assert plain.recv(1) == b"S"
        with context.wrap_socket(plain) as tls, tls.makefile("rb") as answers:

            def ask(kind: bytes, body: bytes) -> bytes | None:
                """Return the next step of the login, or None after an error."""
                tls.sendall(kind + struct.pack("!I", len(body) + 4) + body)
                answer, length = struct.unpack("!cI", answers.read(5))
                return answers.read(length - 4)[4:] if answer == b"R" else None

            start = struct.pack("!I", PROTOCOL) + f"user\0{user}\0database\0{database}\0\0".encode()
            if not ask(b"", start):
                return False
            first = b"n=,r=test"
            choice = b"SCRAM-SHA-256\0" + struct.pack("!I", len(first) + 3) + b"n,," + first
            challenge = ask(b"p", choice)
            return bool(challenge and ask(b"p", _response(first, challenge, password)))


def _response(first: bytes, challenge: bytes, password: str) -> bytes:
    nonce, salt, rounds = (part[2:] for part in challenge.split(b","))
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(salt), int(rounds))
    key, final = hmac.digest(salted, b"Client Key", "sha256"), b"c=biws,r=" + nonce
    signed = b",".join([first, challenge, final])
    signature = hmac.digest(hashlib.sha256(key).digest(), signed, "sha256")
    answer = bytes(a ^ b for a, b in zip(key, signature, strict=True))
    return final + b",p=" + base64.b64encode(answer)
