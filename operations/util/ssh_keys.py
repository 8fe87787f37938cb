"""Private keys on this machine: which need a passphrase, and which the SSH agent has."""

import os
from base64 import b64decode, b64encode
from contextlib import suppress
from functools import cache
from getpass import getpass
from pathlib import Path

from paramiko import Agent, AgentKey, PKey, SSHException
from paramiko.pkey import PublicBlob
from pyinfra.api.exceptions import PyinfraError
from pyinfra.connectors.ssh_util import load_key_with_certificate

from operations.util import screen
from pgha.errors import ClusterError

HINT = "Add the key to your SSH agent with ssh-add, or run this at a terminal."


def of_agent() -> tuple[AgentKey, ...]:
    """Return the agent's keys, over a new connection: two logins cannot share one."""
    try:
        return tuple(Agent().get_keys())
    except SSHException:
        return ()


def in_agent(path: Path) -> AgentKey | None:
    """Return the agent's copy of a key. The public half of a key file is not encrypted."""
    content = _decoded(path)
    return next((key for key in of_agent() if key.blob in content), None)


def is_encrypted(path: Path) -> bool:
    # PEM has a header that says so. OpenSSH's own format begins with the key derivation function.
    return b"ENCRYPTED" in path.read_bytes() or b"bcrypt" in _decoded(path)[:64]


def _decoded(path: Path) -> bytes:
    lines = [line for line in path.read_bytes().splitlines() if not line.startswith(b"-----")]
    try:
        return b64decode(b"".join(lines))
    except ValueError:
        return b""


@cache
def load(path: Path) -> PKey:
    return load_key_with_certificate(str(path))


@cache
def unlock(path: Path, given: str) -> tuple[PKey, str]:
    """Return an encrypted key and its passphrase. If none is given, the user is asked once."""
    passphrase = given or _ask(path)
    if not passphrase:
        raise ClusterError(f"the SSH key {path} needs a passphrase", HINT)
    try:
        return load_key_with_certificate(str(path), passphrase), passphrase
    except PyinfraError:
        raise ClusterError(f"the passphrase of the SSH key {path} is wrong", HINT) from None


@cache
def _ask(path: Path) -> str:
    if not (os.isatty(0) or os.isatty(2)):
        return ""
    screen.clear()
    return getpass(f"passphrase of {path}: ")


def add_certificate(key: PKey, candidates: list[Path]) -> None:
    """Give a key the first of some certificates that was issued for it."""
    public_half = key.asbytes().partition(key.get_name().encode())[2]
    for path in candidates:
        with suppress(OSError, ValueError):
            if public_half in PublicBlob.from_file(str(path)).key_blob:
                key.load_certificate(str(path))
                return


def public_file(key: AgentKey) -> Path:
    """Return a file with the public half of an agent's key. ssh selects a key only by a file."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "pgha"
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{key.get_fingerprint().hex()}.pub"
    if not path.exists():
        path.write_text(f"{key.name} {b64encode(key.blob).decode()}\n")
    return path
