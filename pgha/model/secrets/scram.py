"""SCRAM-SHA-256 verifiers (RFC 5802, RFC 7677), so that no password is sent to PostgreSQL."""

import base64
import hashlib
import hmac
import os
from functools import cache

ITERATIONS = 4096  # PostgreSQL's default (scram_iterations)
SALT_BYTES = 16
# No password matches it, since no key is known whose hash is all zeros.
OF_NO_PASSWORD = f"SCRAM-SHA-256${ITERATIONS}:{'A' * 22}==${'A' * 43}=:{'A' * 43}="


def verifier(password: str, iterations_and_salt: str | None = None) -> str:
    """Return a password as PostgreSQL stores it.

    + password: in ASCII, because other characters would need SASLprep
    + iterations_and_salt: "4096:<base64>" from an existing verifier to compare with; None for new
    """
    iterations, salt = ITERATIONS, os.urandom(SALT_BYTES)
    if iterations_and_salt:
        count, _, encoded = iterations_and_salt.partition(":")
        iterations, salt = int(count), base64.b64decode(encoded)
    salted = hashlib.pbkdf2_hmac("sha256", password.encode("ascii"), salt, iterations)
    client_key = hmac.digest(salted, b"Client Key", "sha256")
    server_key = hmac.digest(salted, b"Server Key", "sha256")
    stored_key = hashlib.sha256(client_key).digest()
    head = f"SCRAM-SHA-256${iterations}:{base64.b64encode(salt).decode()}"
    return f"{head}${base64.b64encode(stored_key).decode()}:{base64.b64encode(server_key).decode()}"


@cache  # each takes milliseconds, and a deploy compares all roles several times
def is_verifier_of(password: str, scram: str | None, sha256: str | None) -> bool:
    """Return whether a stored verifier is that of a password.

    + scram, sha256: "iterations:salt" and the hash of the verifier, None without a password
    """
    if not scram or not sha256:
        return False
    return hashlib.sha256(verifier(password, scram).encode()).hexdigest() == sha256
