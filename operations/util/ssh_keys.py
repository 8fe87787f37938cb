"""Private keys on this machine, as OpenSSH's tools see them: their passphrases, and the agent."""

import hashlib
import os
import sys
from functools import cache
from getpass import getpass
from pathlib import Path

from gevent.lock import Semaphore

from pgha.model.errors import ClusterError
from pgha.operations.util import screen, spawning

ASKPASS = Path(__file__).with_name("ssh_askpass")
HINT = "Add the key to your SSH agent with ssh-add, or run this at a terminal."

_unlocking = Semaphore()


def askpass(account: str = "") -> list[str]:
    """Return the start of a command of OpenSSH that reads its secrets from the environment.

    + account: user@host, which alone gets the password
    """
    return [
        "env",
        f"SSH_ASKPASS={ASKPASS}",
        "SSH_ASKPASS_REQUIRE=force",
        f"DISPLAY={os.environ.get('DISPLAY') or 'none'}",  # for OpenSSH before 8.4
        f"PGHA_SSH_ACCOUNT={account}",
    ]


@cache
def usable(path: Path) -> Path:
    """Return a key file, or a copy in memory. Only pyinfra accepts any mode and line ends."""
    try:
        content = path.read_bytes()
    except OSError as error:
        problem = f"could not read the SSH key {path}: {error.strerror}"
        raise ClusterError(problem, "Correct ssh_key in the inventory.") from None
    proper = content.replace(b"\r", b"").strip() + b"\n"
    is_proper = content == proper and not path.stat().st_mode & 0o077
    if is_proper or b"PRIVATE KEY" not in content or sys.platform != "linux":
        return path
    copy = os.memfd_create("key")
    os.fchmod(copy, 0o600)
    os.write(copy, proper)
    return Path(f"/proc/{os.getpid()}/fd/{copy}")


def of_agent(configuration: dict[str, str], option: str = "-L") -> list[str]:
    """Return the public keys in the agent of a configuration; with -l, their fingerprints."""
    agent = configuration.get("identityagent", "SSH_AUTH_SOCK")
    path = os.path.expandvars("$SSH_AUTH_SOCK" if agent == "SSH_AUTH_SOCK" else agent)
    done = spawning.run("env", f"SSH_AUTH_SOCK={path}", "ssh-add", option)
    return [] if done.returncode else done.stdout.splitlines()


def in_agent(path: Path, configuration: dict[str, str]) -> bool:
    fingerprint = spawning.run("ssh-keygen", "-lf", str(usable(path))).stdout.split()[1:2]
    return any(key.split()[1:2] == fingerprint for key in of_agent(configuration, "-l"))


def is_encrypted(path: Path) -> bool:
    with _unlocking:
        return "passphrase" in _error_without_passphrase(path)


@cache
def _error_without_passphrase(path: Path) -> str:
    return spawning.run("ssh-keygen", "-y", "-P", "", "-f", str(usable(path))).stderr.rpartition(
        ": "
    )[2]


def unlock(paths: list[Path], given: str) -> str:
    """Return the passphrase of one of some keys. If none is given, the user is asked once."""
    with _unlocking:
        passphrase = given or _ask(paths[0])
        if not passphrase:
            raise ClusterError(f"the SSH key {paths[0]} needs a passphrase", HINT)
        if not any(_opens(path, passphrase) for path in paths):
            raise ClusterError(f"the passphrase of the SSH key {paths[0]} is wrong", HINT)
    return passphrase


@cache
def _ask(path: Path) -> str:
    if not (os.isatty(0) or os.isatty(2)):
        return ""
    screen.clear()
    return getpass(f"passphrase of {path}: ")


@cache
def _opens(path: Path, passphrase: str) -> bool:
    words = [*askpass(), "ssh-keygen", "-yf", str(usable(path))]
    return spawning.run(*words, PGHA_SSH_PASSPHRASE=passphrase).returncode == 0


def cached_file(text: str, suffix: str) -> Path:
    """Return a file with a text that is no secret, for what ssh reads only from a file."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "pgha"
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{hashlib.sha256(text.encode()).hexdigest()[:32]}{suffix}"
    if not path.exists():
        path.write_text(f"{text}\n", encoding="utf-8")
    return path
