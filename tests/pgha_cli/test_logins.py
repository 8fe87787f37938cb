"""Tasks with a script log in with paramiko, and the others with ssh. Both must agree."""

import os
import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from tests.support import sshd
from tests.support.home import Home

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not sshd.PROGRAM.exists(), reason="there is no sshd"),
]
OTHERS = [f"other{number}" for number in range(7)]
KEY, ALIAS = {"ssh_key": "{keys}/right"}, {"ssh_hostname": "db", "ssh_port": ""}
DB = "Host db\n HostName 127.0.0.1\n Port {port}\n"
BASTION = "Host bastion\n HostName 127.0.0.1\n Port {port}\n IdentityFile {keys}/right\n"
STRICT = "StrictHostKeyChecking yes\n"
DENIED = "Permission denied (publickey)"


@dataclass
class Setup:
    """How a user logs in. Texts can contain {keys}, {port} and {closed}, a port without a server.

    + data: of the host in the inventory; "" leaves a usual value out
    + config: ~/.ssh/config
    + known: the key that ~/.ssh/known_hosts has for the host
    + reason: what both ways report, if they must fail
    """

    data: dict[str, str] = field(default_factory=dict)
    agent: list[str] = field(default_factory=list)
    config: str = ""
    known: str = "host"
    reason: str = ""


SETUPS = {
    "a key file": Setup(KEY),
    "a key file relative to the inventory": Setup({"ssh_key": "keys/right"}),
    "a wrong key file": Setup({"ssh_key": "{keys}/other0"}, reason=DENIED),
    "a wrong key file, and the right key in the agent": Setup(
        {"ssh_key": "{keys}/other0"}, ["right"], reason=DENIED
    ),
    "no key": Setup(reason=DENIED),
    "an agent": Setup(agent=["right"]),
    "a key file, and an agent with many keys": Setup(KEY, OTHERS),
    "an IdentityFile, and an agent with many keys": Setup(
        agent=OTHERS, config="IdentityFile {keys}/right"
    ),
    "the first of many keys in the agent": Setup(agent=["right", *OTHERS]),
    "the last of many keys in the agent": Setup(agent=[*OTHERS, "right"]),
    "an agent with many wrong keys": Setup(agent=OTHERS, reason="Too many authentication failures"),
    "a passphrase in the inventory": Setup(
        {"ssh_key": "{keys}/locked", "ssh_key_password": sshd.PASSPHRASE}
    ),
    "a passphrase for an IdentityFile": Setup(
        {"ssh_key_password": sshd.PASSPHRASE}, config="IdentityFile {keys}/locked"
    ),
    "a wrong passphrase": Setup(
        {"ssh_key": "{keys}/locked", "ssh_key_password": "other"}, reason="locked is wrong"
    ),
    "a passphrase, and no terminal": Setup(
        {"ssh_key": "{keys}/locked"}, reason="locked needs a passphrase"
    ),
    "a passphrase, and the key in the agent": Setup(
        {"ssh_key": "{keys}/locked"}, [*OTHERS, "locked-open"]
    ),
    "a passphrase, and the IdentityFile in the agent": Setup(
        agent=[*OTHERS, "locked-open"], config="IdentityFile {keys}/locked"
    ),
    "a certificate beside the key": Setup({"ssh_key": "{keys}/signed"}),
    "a certificate in the agent": Setup(agent=["signed"]),
    "a certificate, and its key in the agent": Setup(
        {"ssh_key": "{keys}/locked-signed"}, ["locked-signed-open"]
    ),
    "a CertificateFile": Setup(
        config="IdentityFile {keys}/unsigned\nCertificateFile {keys}/signed-cert.pub"
    ),
    "a CertificateFile for a key file": Setup(
        {"ssh_key": "{keys}/unsigned"}, config="CertificateFile {keys}/signed-cert.pub"
    ),
    "the CertificateFile of another key": Setup(
        KEY, config="CertificateFile {keys}/signed-cert.pub"
    ),
    "an alias with a port": Setup(KEY | ALIAS, config=DB),
    "an alias in an included file": Setup(KEY | ALIAS, config="Include {keys}/included"),
    "a port in the inventory, and another in the configuration": Setup(KEY, config="Port {closed}"),
    "a closed port": Setup(KEY | ALIAS, config=DB.replace("{port}", "{closed}"), reason="onnect"),
    "ProxyJump": Setup(KEY | ALIAS, config=f"{DB} ProxyJump bastion\n{BASTION}"),
    "ProxyJump, and a port in the inventory": Setup(
        KEY,
        config="Host 127.0.0.1\n ProxyJump bastion\n" + BASTION.replace("127.0.0.1", "localhost"),
    ),
    "ProxyJump none": Setup(KEY | ALIAS, config=f"{DB} ProxyJump none\nHost *\n ProxyJump x"),
    "ProxyJump to a closed port": Setup(
        KEY | ALIAS,
        config=f"{DB.replace('{port}', '{closed}')} ProxyJump bastion\n{BASTION}",
        reason="Connection refused",
    ),
    "ProxyCommand": Setup(KEY | ALIAS, config=f"{DB} ProxyCommand ssh -W %h:%p bastion\n{BASTION}"),
    "ProxyCommand, and a port in the inventory": Setup(
        KEY, config=f"Host 127.0.0.1\n ProxyCommand ssh -W %h:%p bastion\n{BASTION}"
    ),
    "a ProxyCommand that fails": Setup(
        KEY | ALIAS,
        config=f"{DB} ProxyCommand ssh -W %h:%p -p {{closed}} bastion\n{BASTION}",
        reason="Connection refused",
    ),
    "an unknown host key": Setup(KEY, known=""),
    "an unknown host key, and strict checking": Setup(
        KEY, config=STRICT, known="", reason="host key is known for"
    ),
    "a known host key, and strict checking": Setup(KEY, config=STRICT),
    "a changed host key": Setup(KEY, known="other0", reason="has changed"),
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, int]]:
    keys = tmp_path_factory.mktemp("keys")
    sshd.create_keys(keys)
    with sshd.running(keys) as port:
        (keys / "included").write_text(DB.format(port=port))
        yield keys, port


def prepare(home: Path, setup: Setup, keys: Path, port: int) -> None:
    """Write the user's files, and the folder shop."""
    values = {"keys": keys, "port": port, "closed": sshd.free_port()}
    for folder in (".ssh", "bin", "shop"):
        (home / folder).mkdir()
    (home / "shop/keys").symlink_to(keys)
    # ssh finds the home directory in /etc/passwd. It must read nothing of the real one.
    usual = f"Host *\n UserKnownHostsFile {home}/.ssh/known_hosts\n IdentityFile {home}/.ssh/id\n"
    (home / ".ssh/config").write_text(f"{setup.config.format(**values)}\n{usual}")
    program = home / "bin/ssh"
    program.write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {home}/.ssh/config "$@"\n')
    program.chmod(0o755)
    given = {name: value.format(**values) for name, value in setup.data.items()}
    data = {"address": "10.0.0.11", "ssh_hostname": "127.0.0.1", "ssh_port": port} | given
    host = ("db1", {name: value for name, value in data.items() if value})
    (home / "shop/inventory.py").write_text(f"postgres = etcd = haproxy = pgbackrest = [{host}]\n")


@pytest.mark.parametrize("task", ["status", "psql"])
@pytest.mark.parametrize("name", SETUPS)
def test_both_ways_log_in_or_give_the_same_reason(name, task, server, tmp_path):
    setup, (keys, port) = SETUPS[name], server
    prepare(tmp_path, setup, keys, port)
    if setup.known:
        key = (keys / f"{setup.known}.pub").read_text()
        (tmp_path / ".ssh/known_hosts").write_text(f"[127.0.0.1]:{port},[localhost]:{port} {key}")
    (keys / "logins").write_text("")
    with (
        tempfile.TemporaryDirectory() as short,  # the path of a socket has at most 107 bytes
        sshd.agent(Path(short, "agent"), [keys / each for each in setup.agent]),
    ):
        variables = {"SSH_AUTH_SOCK": f"{short}/agent", "XDG_CACHE_HOME": ""}
        path = f"{tmp_path}/bin:{os.environ['PATH']}"
        done = Home(tmp_path).pgha("-c", "shop", task, PATH=path, **variables)
    assert "Traceback" not in done.stderr
    if setup.reason:
        assert done.returncode == 1
        assert setup.reason in done.stderr
    else:
        # sshd runs no command, so the status gets no further than its first one.
        assert "db1 did not answer" in done.stderr if task == "status" else done.returncode == 0
        assert (keys / "logins").read_text()
