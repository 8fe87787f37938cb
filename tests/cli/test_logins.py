"""The inventory's data for logins: tasks with a script and those without must agree."""

import socket
import tempfile
import threading
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import paramiko
import pytest
from paramiko.common import AUTH_PARTIALLY_SUCCESSFUL, AUTH_SUCCESSFUL
from paramiko.server import InteractiveQuery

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
ACCEPTING = "StrictHostKeyChecking accept-new\n"
DENIED = "Permission denied (publickey)"


@dataclass
class Setup:
    """How a user logs in. Texts can contain {keys}, {port} and {closed}, a port without a server.

    + data: of the host in the inventory; "" leaves a usual value out
    + config: ~/.ssh/config
    + known: the key that ~/.ssh/known_hosts has for the host
    + reason: what both ways report, if they must fail
    """

    data: Mapping[str, object] = field(default_factory=dict)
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
        agent=OTHERS, config="IdentityFile {keys}/right\nIdentitiesOnly yes"
    ),
    "the first of many keys in the agent": Setup(agent=["right", *OTHERS]),
    "the last of many keys in the agent": Setup(
        agent=[*OTHERS, "right"], reason="Too many authentication failures"
    ),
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
    "an open key with a token in its name, before a locked one": Setup(
        config="IdentityFile {keys}/%h.key\nIdentityFile {keys}/locked"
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
    "an unknown host key": Setup(KEY, known="", reason="unknown host key of [127.0.0.1]"),
    "an unknown host key, and accept-new": Setup(KEY, config=ACCEPTING, known=""),
    "an unknown host key, and accept-new in the inventory": Setup(
        KEY | {"ssh_strict_host_key_checking": "accept-new"}, config=STRICT, known=""
    ),
    "an unknown host key, and strict checking in the inventory": Setup(
        KEY | {"ssh_strict_host_key_checking": "yes"},
        config=ACCEPTING,
        known="",
        reason="host key is known for",
    ),
    "an unknown host key, and strict checking": Setup(
        KEY, config=STRICT, known="", reason="host key is known for"
    ),
    "a known host key, and strict checking": Setup(KEY, config=STRICT),
    "a changed host key": Setup(KEY, known="other0", reason="has changed"),
    "the public half of a key in the agent": Setup({"ssh_key": "{keys}/right.pub"}, ["right"]),
    "an agent that the inventory forbids": Setup(
        {"ssh_allow_agent": False}, ["right"], reason=DENIED
    ),
    "a configuration in the home directory": Setup(
        KEY | ALIAS | {"ssh_config_file": "~/shop/keys/own-config"}
    ),
    "a configuration that ssh cannot read": Setup(
        KEY, config="UseKeychain yes", reason="line 1: Bad configuration option: usekeychain"
    ),
    "known hosts in the inventory": Setup(
        KEY | {"ssh_known_hosts_file": "keys/100% known"}, reason="has changed"
    ),
    "a RemoteCommand": Setup(KEY, config="RemoteCommand tmux\nRequestTTY yes"),
    "a key that others can read": Setup({"ssh_key": "{keys}/readable"}, reason="bad permissions"),
    "an IdentityFile that others can read": Setup(
        config="IdentityFile {keys}/readable", reason="bad permissions"
    ),
    "a key without its last line end": Setup({"ssh_key": "{keys}/stripped"}, reason="Load key"),
    "a missing key": Setup({"ssh_key": "keys/missing"}, reason="could not read the SSH key"),
    "arguments for paramiko": Setup(
        KEY | {"ssh_paramiko_connect_kwargs": {"banner_timeout": 30}},
        reason="cannot use ssh_paramiko_connect_kwargs",
    ),
}
ONLY_SCRIPTS = {
    "no common cipher": Setup(KEY, config="Ciphers aes128-cbc", reason="no matching cipher"),
}
CASES = [
    *(
        pytest.param(setup, task, id=f"{name}-{task}")
        for name, setup in SETUPS.items()
        for task in ("status", "psql")
    ),
    *(pytest.param(setup, "status", id=name) for name, setup in ONLY_SCRIPTS.items()),
]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, int]]:
    keys = tmp_path_factory.mktemp("keys")
    sshd.create_keys(keys)
    with sshd.running(keys) as port:
        (keys / "included").write_text(DB.format(port=port))
        (keys / "own-config").write_text(
            f"{DB.format(port=port)} UserKnownHostsFile /dev/null\n{ACCEPTING}"
        )
        (keys / "100% known").write_text(f"* {(keys / 'other0.pub').read_text()}")
        (keys / "127.0.0.1.key").symlink_to(keys / "right")
        key = (keys / "right").read_text()
        for name, text, mode in (("readable", key, 0o644), ("stripped", key.strip(), 0o600)):
            (keys / name).write_text(text)
            (keys / name).chmod(mode)
        yield keys, port


def prepare(home: Path, setup: Setup, keys: Path, port: int) -> dict[str, str]:
    """Write the user's files, and the folder shop. Return the user's variables."""
    values = {"keys": keys, "port": port, "closed": sshd.free_port()}
    (home / "shop").mkdir()
    (home / "shop/keys").symlink_to(keys)
    given = {
        name: value.format(**values) if isinstance(value, str) else value
        for name, value in setup.data.items()
    }
    data = {"address": "10.0.0.11", "ssh_hostname": "127.0.0.1", "ssh_port": port} | given
    host = ("db1", {name: value for name, value in data.items() if value != ""})
    (home / "shop/inventory.py").write_text(f"postgres = etcd = haproxy = pgbackrest = [{host}]\n")
    return sshd.use_home(home, setup.config.format(**values))


@pytest.mark.parametrize(("setup", "task"), CASES)
def test_both_ways_log_in_or_give_the_same_reason(setup, task, server, tmp_path):
    keys, port = server
    variables = prepare(tmp_path, setup, keys, port)
    if setup.known:
        key = (keys / f"{setup.known}.pub").read_text()
        (tmp_path / ".ssh/known_hosts").write_text(f"[127.0.0.1]:{port},[localhost]:{port} {key}")
    (keys / "logins").write_text("")
    with (
        tempfile.TemporaryDirectory() as short,  # the path of a socket has at most 107 bytes
        sshd.agent(Path(short, "agent"), [keys / each for each in setup.agent]),
    ):
        variables["SSH_AUTH_SOCK"] = f"{short}/agent"
        done = Home(tmp_path).pgha("-c", "shop", task, **variables)
    assert "Traceback" not in done.stderr
    if setup.reason:
        assert done.returncode == 1
        assert setup.reason in done.stderr
    else:
        # sshd runs no command, so neither gets further than its first one. ssh would end with 255.
        problem = "db1 did not answer" if task == "status" else "could not open a session on db1"
        assert (problem in done.stderr, done.returncode) == (True, 1)
        assert (keys / "logins").read_text()


class SecondFactor(paramiko.ServerInterface):
    """After the key, it sends a push message. sshd would need a module of PAM for that."""

    has_key = False
    has_logged_in = False

    def get_allowed_auths(self, *_):
        return "keyboard-interactive" if self.has_key else "publickey"

    def check_auth_publickey(self, *_):
        self.has_key = True
        return AUTH_PARTIALLY_SUCCESSFUL

    def check_auth_interactive(self, *_):
        return InteractiveQuery("", "A message was sent to your phone.")

    def check_auth_interactive_response(self, *_):
        self.has_logged_in = True
        return AUTH_SUCCESSFUL


def test_a_script_passes_a_second_factor(server, tmp_path):
    keys, _ = server
    factor = SecondFactor()
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            transport = paramiko.Transport(listener.accept()[0])
            transport.add_server_key(paramiko.Ed25519Key(filename=str(keys / "host")))
            transport.start_server(server=factor)

        threading.Thread(target=serve, daemon=True).start()
        variables = prepare(tmp_path, Setup(KEY, config=ACCEPTING), keys, listener.getsockname()[1])
        Home(tmp_path).pgha("-c", "shop", "status", **variables)
    assert factor.has_logged_in
