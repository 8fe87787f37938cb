"""A real sshd on this machine, with its own keys. It runs no command, but notes each login."""

import getpass
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

PROGRAM = Path("/usr/sbin/sshd")
USER = getpass.getuser()
PASSPHRASE = "open sesame"


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def _keygen(*arguments: object) -> None:
    subprocess.run(["ssh-keygen", "-q", *map(str, arguments)], check=True)


def create_keys(folder: Path) -> None:
    """sshd accepts `right`, `locked`, and the certificates of `signed` and `locked-signed`."""
    for name in ("host", "ca", "right", "signed", *(f"other{number}" for number in range(7))):
        _keygen("-t", "ed25519", "-N", "", "-f", folder / name)
    for name in ("locked", "locked-signed"):
        _keygen("-t", "ed25519", "-N", "", "-f", folder / f"{name}-open")
        (folder / name).touch(mode=0o600)
        (folder / name).write_bytes((folder / f"{name}-open").read_bytes())
        _keygen("-p", "-a", 1, "-P", "", "-N", PASSPHRASE, "-f", folder / name)
    for name in ("signed", "locked-signed-open"):
        _keygen("-s", folder / "ca", "-I", name, "-n", USER, folder / f"{name}.pub")
    (folder / "locked-signed-open-cert.pub").rename(folder / "locked-signed-cert.pub")
    (folder / "unsigned").touch(mode=0o600)  # the same key, without a certificate beside it
    (folder / "unsigned").write_bytes((folder / "signed").read_bytes())
    accepted = [(folder / f"{name}.pub").read_text() for name in ("right", "locked-open")]
    (folder / "authorized").write_text("".join(accepted))


@contextmanager
def running(folder: Path) -> Iterator[int]:
    """Start sshd with the keys in a folder, and yield its port. Logins go to the file `logins`."""
    port = free_port()
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    (folder / "sshd_config").write_text(
        f"ListenAddress 127.0.0.1:{port}\nHostKey {folder}/host\nPidFile none\nStrictModes no\n"
        f"AuthorizedKeysFile {folder}/authorized\nTrustedUserCAKeys {folder}/ca.pub\n"
        "PasswordAuthentication no\nKbdInteractiveAuthentication no\n"
        f"UsePAM {'yes' if os.geteuid() == 0 else 'no'}\n"  # or a locked account is refused
        f"ForceCommand echo login >>{folder}/logins\n"
    )
    words = [str(PROGRAM), "-De", "-f", str(folder / "sshd_config")]
    # Since OpenSSH 9.8, sshd refuses an address for a while after failed logins.
    unpunished = [*words, "-o", "PerSourcePenalties=no"]
    if subprocess.run([*unpunished, "-t"], capture_output=True).returncode == 0:
        words = unpunished
    with (folder / "sshd.log").open("w") as log, subprocess.Popen(words, stderr=log) as server:
        try:
            while "Server listening" not in (folder / "sshd.log").read_text():
                assert server.poll() is None, (folder / "sshd.log").read_text()
                time.sleep(0.02)
            yield port
        finally:
            server.terminate()


@contextmanager
def agent(socket_path: Path, keys: list[Path]) -> Iterator[None]:
    """Run an SSH agent with some keys, in their order."""
    words = ["ssh-agent", "-D", "-a", str(socket_path)]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as process:
        try:
            while not socket_path.exists():
                assert process.poll() is None
                time.sleep(0.02)
            environment = os.environ | {"SSH_AUTH_SOCK": str(socket_path)}
            if keys:
                subprocess.run(["ssh-add", "-q", *keys], env=environment, check=True)
            yield
        finally:
            process.terminate()
