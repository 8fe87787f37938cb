"""A real sshd on this machine, with its own keys. It notes each command, and seldom runs it."""

import getpass
import os
import shutil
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
    """sshd accepts `right`, `rsa` and `locked`, and `signed` and `locked-signed` as certified."""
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
    _keygen("-t", "rsa", "-b", 2048, "-N", "", "-f", folder / "rsa")
    _keygen("-t", "ecdsa", "-N", "", "-f", folder / "host-ecdsa")
    _keygen("-s", folder / "ca", "-I", "host", "-h", "-n", "127.0.0.1", folder / "host.pub")
    accepted = [(folder / f"{name}.pub").read_text() for name in ("right", "locked-open", "rsa")]
    (folder / "authorized").write_text("".join(accepted))


@contextmanager
def running(folder: Path, more: str = "", runs_commands: bool = False) -> Iterator[int]:
    """Start sshd with the keys in a folder, and yield its port. Commands go to the file `logins`.

    + more: lines of sshd_config
    """
    port = free_port()
    then = 'eval "$SSH_ORIGINAL_COMMAND"' if runs_commands else "true"
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    (folder / "sshd_config").write_text(
        f"ListenAddress 127.0.0.1:{port}\nHostKey {folder}/host\nPidFile none\nStrictModes no\n"
        f"AuthorizedKeysFile {folder}/authorized\nTrustedUserCAKeys {folder}/ca.pub\n"
        "PasswordAuthentication no\nKbdInteractiveAuthentication no\n"
        f"UsePAM {'yes' if os.geteuid() == 0 else 'no'}\n"  # or a locked account is refused
        f"SetEnv HOME={folder} PATH={folder}/bin:/usr/bin:/bin\nPermitUserRC no\n"
        "KexAlgorithms curve25519-sha256,ecdh-sha2-nistp256\nMaxStartups 30\n"
        f'ForceCommand echo "$SSH_ORIGINAL_COMMAND" >>{folder}/logins; {then}\n{more}\n'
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


def use_home(home: Path, config: str) -> dict[str, str]:
    """Write ~/.ssh/config, and return the variables with which ssh uses no other home directory."""
    for folder in (".ssh", "bin"):
        (home / folder).mkdir(exist_ok=True)
    (home / ".ssh/config").write_text(
        f"{config}\nHost *\n UserKnownHostsFile {home}/.ssh/known_hosts\n"
        f" GlobalKnownHostsFile /dev/null\n IdentityFile {home}/.ssh/id\n"
        " Include /etc/ssh/ssh_config\n"  # ssh would also read that without -F
    )
    program = home / "bin/ssh"  # ssh finds the home directory in /etc/passwd
    program.write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {home}/.ssh/config "$@"\n')
    program.chmod(0o755)
    return {"PATH": f"{home}/bin:{os.environ['PATH']}", "SSH_AUTH_SOCK": "", "XDG_CACHE_HOME": ""}
