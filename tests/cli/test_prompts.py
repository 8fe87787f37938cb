"""What ssh asks: at a real terminal, without one, and what the inventory answers."""

import os
import pty
import select
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import paramiko
import pytest
from paramiko.common import AUTH_FAILED

from pgha.operations.preflight.hosts import LATE_SECONDS
from tests.pyinfra_pgha.projects import CONFIG_LINE
from tests.support import sshd
from tests.support.clusters import ROOT
from tests.support.home import Home

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not sshd.PROGRAM.exists(), reason="there is no sshd"),
]
NAMES = ["db1", "db2", "db3"]
TRUST, PASSPHRASE = "Trust them? [y/N] ", "Enter passphrase"
COMMANDS = {
    "script": "pgha status",
    "yes": "pgha deploy -y",
    "session": "pgha psql",
    "input from a pipe": "echo SELECT | pgha psql",
    "positions": "pgha positions",
    "why": "pgha why",
    "pyinfra": "pyinfra inventory.py deploy.py",
    "pyinfra, yes": "pyinfra inventory.py deploy.py -y",
    "pyinfra, own script": "pyinfra inventory.py own.py -y",
}


def used_by(command: str) -> set[str]:
    return {*NAMES[:2]} if "psql" in command or "positions" in command else {*NAMES}


class User:
    """A user with a project, whose three hosts are aliases of one sshd. None is known yet."""

    def __init__(self, home: Path, keys: Path, port: int) -> None:
        self.home, self.keys, self.port = home, keys, port
        (home / "config.py").write_text(CONFIG_LINE)
        (home / "deploy.py").write_text("import pyinfra_pgha\npyinfra_pgha.deploy_cluster()\n")
        (home / "own.py").write_text("from pyinfra.operations import server\nserver.shell('id')\n")
        (keys / "logins").write_text("")
        self.configure()

    def configure(self, config: str = "", key: str = "right", **data: object) -> None:
        hosts = [(name, {"address": f"10.0.0.1{name[-1]}", **data}) for name in NAMES]
        (self.home / "inventory.py").write_text(
            f"etcd = {hosts}\npostgres = haproxy = etcd[:2]\npgbackrest = etcd[2:]\n"
        )
        config += "".join(f"\nHost {name}\nHostKeyAlias {name}" for name in (*NAMES, "bastion"))
        config += f"\nHost *\nHostName 127.0.0.1\nPort {self.port}\nHashKnownHosts no"
        self.variables = sshd.use_home(self.home, f"{config}\nIdentityFile {self.keys}/{key}")
        (self.home / ".ssh/known_hosts").touch()

    def trust_all(self) -> None:
        self.trust("*")

    def trust(self, names: str) -> None:
        key = (self.keys / "host.pub").read_text()
        (self.home / ".ssh/known_hosts").write_text(f"{names} {key}")

    def known(self) -> set[str]:
        lines = (self.home / ".ssh/known_hosts").read_text().splitlines()
        return {line.split()[0] for line in lines}

    def has_logged_in(self) -> bool:
        return bool((self.keys / "logins").read_text())

    def at_terminal(self, command: str, question: str, answer: str, thinking: float = 0) -> str:
        """Return the screen of a command, after the same answer to each such question."""
        programs = "".join(
            f'{name}() {{ {sys.executable} -m {name} "$@"; }}; ' for name in ("pgha", "pyinfra")
        )
        own = {"HOME": str(self.home), "XDG_STATE_HOME": "", "PYTHONPATH": str(ROOT)}
        terminal, other_end = pty.openpty()
        process = subprocess.Popen(
            ["setsid", "-wc", "sh", "-c", programs + command], cwd=self.home,
            env=os.environ | self.variables | own,
            stdin=other_end, stdout=other_end, stderr=other_end,
        )  # fmt: skip
        os.close(other_end)
        screen, answers = "", 0
        with process, os.fdopen(terminal, "r+b", 0) as file, suppress(OSError):  # at the end
            while select.select([file], [], [], 120)[0]:
                screen += file.read(4096).decode(errors="replace")
                if screen.count(question) > answers:
                    time.sleep(thinking)
                    answers += bool(file.write(f"{answer}\n".encode()))
            pytest.fail(f"the command waits: {screen}")
        assert "Traceback" not in screen
        return screen


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, int]]:
    keys = tmp_path_factory.mktemp("keys")
    sshd.create_keys(keys)
    with sshd.running(keys) as port:
        yield keys, port


@pytest.fixture
def user(server: tuple[Path, int], tmp_path: Path) -> User:
    return User(tmp_path, *server)


@pytest.mark.parametrize("command", COMMANDS.values(), ids=COMMANDS)
def test_one_question_shows_the_keys_of_all_its_hosts(user: User, command: str):
    screen = user.at_terminal(command, TRUST, "y")
    words = subprocess.check_output(["ssh-keygen", "-lf", user.keys / "host.pub"], text=True)
    assert screen.count(TRUST) == 1
    for name in used_by(command):
        assert f"  {name}  ED25519 {words.split()[1]}" in screen
    assert user.known() == used_by(command)
    assert user.has_logged_in()


@pytest.mark.parametrize("command", ["pgha status", "pgha psql"])
class TestScriptAndSession:
    @pytest.mark.parametrize("answer", ["", "\x03"], ids=["Enter", "Ctrl-C"])
    def test_without_a_yes_no_key_is_trusted(self, user: User, command: str, answer: str):
        assert user.at_terminal(command, TRUST, answer).count(TRUST) == 1
        assert (user.known(), user.has_logged_in()) == (set(), False)

    def test_a_bastion_is_confirmed_before_the_hosts_behind_it(self, user: User, command: str):
        user.configure("Host db?\nProxyJump bastion")
        first, second, _ = user.at_terminal(command, TRUST, "yes").split(TRUST)
        assert (first.count("ED25519"), first.count("  bastion  ED25519")) == (1, 1)
        assert second.count("ED25519") == len(used_by(command))
        assert user.known() == {*used_by(command), "bastion"}

    def test_strict_checking_asks_nothing(self, user: User, command: str):
        user.configure("StrictHostKeyChecking yes")
        screen = user.at_terminal(command, TRUST, "y")
        assert "strict checking" in screen
        assert TRUST not in screen
        assert not user.has_logged_in()

    def test_without_a_terminal_the_error_names_the_bastion(self, user: User, command: str):
        user.configure("Host db?\nProxyJump bastion")
        error = Home(user.home).refused(*command.split()[1:], **user.variables)
        assert "unknown host key of bastion: ED25519 SHA256:" in error
        assert "For CI and Terraform" in error
        assert user.known() == set()

    def test_a_passphrase_is_typed_once_for_all_logins(self, user: User, command: str):
        user.configure("Host db?\nProxyJump bastion", key="locked")
        user.trust_all()
        screen = user.at_terminal(command, PASSPHRASE, sshd.PASSPHRASE)
        assert screen.count(PASSPHRASE) == 1
        assert sshd.PASSPHRASE not in screen
        assert user.has_logged_in()

    def test_a_key_that_ssh_could_not_save_is_reported(self, user: User, command: str):
        user.configure(ssh_known_hosts_file="missing/known_hosts")
        assert user.at_terminal(command, TRUST, "y").count("Failed to add the host") == 1

    def test_batch_mode_has_the_hint_for_ci(self, user: User, command: str):
        user.configure("BatchMode yes")
        error = Home(user.home).refused(*command.split()[1:], **user.variables)
        assert "For CI and Terraform" in error


@pytest.mark.parametrize("task", ["positions", "why"])
class TestOneUnknownHostInAnOutage:
    def test_its_key_is_confirmed(self, user: User, task: str):
        user.trust("db1,db3")
        screen = user.at_terminal(f"pgha {task}", TRUST, "y")
        assert screen.count(TRUST) == 1
        assert "host key" not in screen.partition(TRUST)[2].lower()
        assert "db2" in user.known()

    def test_without_a_terminal_there_is_the_hint_for_ci(self, user: User, task: str):
        user.trust("db1,db3")
        error = Home(user.home).refused(task, **user.variables)
        assert "unknown host key of db2" in error
        assert "replace a host" not in error
        assert "For CI and Terraform" in error


@pytest.mark.parametrize("answer", [None, "", "y"], ids=["no terminal", "Enter", "yes"])
def test_only_a_yes_confirms_what_ssh_asks(user: User, answer: str | None):
    user.configure("AddKeysToAgent ask")
    user.trust_all()
    with TemporaryDirectory() as folder, sshd.agent(Path(folder, "agent"), []):
        user.variables["SSH_AUTH_SOCK"] = f"{folder}/agent"
        if answer is None:
            Home(user.home).pgha("logs", "db1", **user.variables)
        else:
            user.at_terminal("pgha logs db1", "to agent? [y/N] ", answer)
        keys = subprocess.run(["ssh-add", "-l"], env=os.environ | user.variables)
    assert user.has_logged_in()
    assert (keys.returncode == 0) == (answer == "y")


@pytest.mark.parametrize(
    ("require", "display", "is_used"),
    [("force", "", True), ("", ":0", True), ("", "", False), ("never", ":0", False)],
)
def test_the_users_askpass_answers_as_for_ssh(user: User, require, display, is_used):
    user.configure(key="locked")
    user.trust_all()
    program = user.home / "askpass"
    program.write_text(f"#!/bin/sh\necho '{sshd.PASSPHRASE}'\n")
    program.chmod(0o755)
    variables = user.variables | {"SSH_ASKPASS": str(program), "SSH_ASKPASS_REQUIRE": require}
    variables |= {"DISPLAY": display, "WAYLAND_DISPLAY": ""}
    error = Home(user.home).pgha("psql", **variables).stderr
    assert user.has_logged_in() == is_used
    assert ("HINT: Add the key to your agent" in error) != is_used
    plain = subprocess.run(["setsid", "-w", "ssh", "db1", "true"], env=os.environ | variables)
    assert (plain.returncode == 0) == is_used


def test_the_status_waits_for_a_new_host_although_most_hosts_have_answered(user: User):
    user.trust("db1,db2")
    user.at_terminal("pgha status", TRUST, "y", thinking=3 * LATE_SECONDS)
    assert "db3" in user.known()


def test_an_adoption_reads_only_a_host_whose_key_is_known(user: User):
    words = ["adopt", "shop", "--from=10.0.0.11", "--haproxy=10.0.0.31", "--backup=10.0.0.41"]
    words += ["--clients=10.0.0.0/24", f"--user={sshd.USER}"]
    assert "For CI and Terraform" in Home(user.home).refused(*words, **user.variables)
    assert not user.has_logged_in()
    user.trust_all()
    Home(user.home).refused(*words, **user.variables)  # sshd runs no command
    assert user.has_logged_in()


def test_no_secret_reaches_the_environment_of_a_host(user: User, tmp_path_factory):
    keys = tmp_path_factory.mktemp("accepting")
    for name in ("host", "authorized", "ca.pub"):
        (keys / name).symlink_to(user.keys / name)
    (keys / "bin").mkdir()
    (keys / "bin/sudo").write_text(f"#!/bin/sh\nenv >>{keys}/environment\n")
    (keys / "bin/sudo").chmod(0o755)
    with sshd.running(keys, "AcceptEnv *", runs_commands=True) as user.port:
        secrets = {"ssh_key_password": sshd.PASSPHRASE, "ssh_password": "of the login"}
        user.configure("SendEnv PG* SSH_ASKPASS*", "locked", **secrets)
        user.trust_all()
        variables = user.variables | {"PGHA_SUDO_PASSWORD": "of sudo", "PGTZ": "UTC"}
        Home(user.home).pgha("logs", "db1", **variables)
    environment = (keys / "environment").read_text()
    assert "PGTZ=UTC" in environment
    assert [each for each in (*secrets.values(), "of sudo") if each in environment] == []


def test_programs_of_own_steps_do_not_inherit_the_password_of_sudo(user: User):
    (user.home / "bin/rsync").write_text("#!/bin/sh\nenv >environment\n")
    (user.home / "bin/rsync").chmod(0o755)
    (user.home / "own.py").write_text(
        "from pyinfra.operations import files\nfiles.rsync('own.py', 'copy')\n"
        "from pgha.operations.util.connection import child_environment\n"
        "print('a child run gets', child_environment()['PGHA_SUDO_PASSWORD'])\n"
    )
    user.variables["PGHA_SUDO_PASSWORD"] = "of sudo"
    screen = user.at_terminal("pyinfra inventory.py own.py -y --limit db1", TRUST, "y")
    assert "of sudo" not in (user.home / "environment").read_text()
    assert "a child run gets of sudo" in screen


class WantsPassword(paramiko.ServerInterface):
    """It notes the passwords that it gets. sshd would need an account for that."""

    def __init__(self) -> None:
        self.passwords: set[str] = set()

    def check_auth_password(self, _, password):
        self.passwords.add(password)
        return AUTH_FAILED


@pytest.mark.parametrize("task", ["status", "psql"])
@pytest.mark.parametrize(("name", "gets_it"), [("db?", True), ("bastion", False)])
def test_only_the_host_gets_the_password(user: User, task: str, name: str, gets_it: bool):
    server = WantsPassword()
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with suppress(OSError):
                while True:
                    transport = paramiko.Transport(listener.accept()[0])
                    transport.add_server_key(paramiko.Ed25519Key(filename=f"{user.keys}/host"))
                    transport.start_server(threading.Event(), server)

        threading.Thread(target=serve, daemon=True).start()
        config = f"Host {name}\nPort {listener.getsockname()[1]}\nHost db?\nProxyJump bastion"
        user.configure(config, ssh_password="a 'secret' $word")
        user.trust_all()
        Home(user.home).pgha(task, **user.variables)
    assert server.passwords == {"a 'secret' $word" if gets_it else ""}
