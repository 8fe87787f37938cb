"""Own steps on a real sshd, beside the simulated cluster: the connection, and its passwords."""

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from pgha.model.secrets import store
from tests.pyinfra_pgha.projects import CONFIG_LINE
from tests.support import command_line, sshd
from tests.support.clusters import ROOT, SECRETS
from tests.support.scripts import ENVIRONMENT, Run

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not sshd.PROGRAM.exists(), reason="there is no sshd"),
]
HEAD = """\
import os, signal
from pyinfra import host
from pyinfra.operations import files, python, server
from pyinfra_pgha import connection_url, deploy_cluster
"""
SUDO_PASSWORD = "a 'sudo' $word"
# Like sudo, it needs the password from SUDO_ASKPASS. Unlike it, it always keeps the environment.
SUDO = f"""#!{sys.executable}
import getopt, os, subprocess, sys
options, command = getopt.getopt(sys.argv[1:], "AEHVknip:u:")
given = dict(options)
if "-A" not in given:
    sys.exit("sudo: a password is required")
answer = subprocess.check_output([os.environ["SUDO_ASKPASS"], given.get("-p", "")], text=True)
assert answer == {SUDO_PASSWORD!r} + "\\n"
os.execvp(command[0], command)
"""


class Web:
    """The host `web` of a project."""

    def __init__(self, home: Path, keys: Path, port: int) -> None:
        self.home = home
        self.keys = keys
        self.data = {"ssh_hostname": "127.0.0.1", "ssh_port": port, "ssh_key": f"{keys}/right"}
        own = {"HOME": str(home), "PGHA_SIMULATION": "{}", "PYTHONPATH": str(ROOT)}
        self.variables = os.environ | ENVIRONMENT | sshd.use_home(home, "") | own
        (home / ".ssh/known_hosts").write_text(f"* {(keys / 'host.pub').read_text()}")
        (home / "config.py").write_text(CONFIG_LINE)
        store.create(SECRETS, home / "secrets.yml")
        (keys / "logins").write_text("")

    def prepare(self, steps: list[str], **data: object) -> tuple[str, ...]:
        """Write the project, and return pyinfra's arguments for a run on this host alone."""
        (self.home / "inventory.py").write_text(
            f"from tests.inventories.running import *\nweb = (['web'], {self.data | data})\n"
        )
        (self.home / "deploy.py").write_text(HEAD + "\n".join([*steps, "deploy_cluster()\n"]))
        return "inventory.py", "deploy.py", "-y", "--limit", "web"

    def run(self, steps: list[str], *options: str, **data: object) -> Run:
        words = (*self.prepare(steps, **data), *options)
        return Run(*command_line.run(words, self.variables, "pyinfra", self.home))

    def succeeds(self, steps: list[str], *options: str, **data: object) -> str:
        run = self.run(steps, *options, **data)
        assert run.code == 0, run.stderr
        return run.stdout + run.stderr


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, int]]:
    keys = tmp_path_factory.mktemp("keys")
    sshd.create_keys(keys)
    (keys / "bin").mkdir()
    (keys / "bin/sudo").write_text(SUDO)
    (keys / "bin/sudo").chmod(0o755)
    sftp = "Subsystem sftp /usr/lib/openssh/sftp-server"
    with sshd.running(keys, sftp, runs_commands=True) as port:
        yield keys, port


@pytest.fixture
def web(server: tuple[Path, int], tmp_path: Path) -> Web:
    return Web(tmp_path, *server)


@pytest.mark.parametrize("protocol", ["sftp", "scp"])
def test_a_large_file_goes_both_ways_while_the_keys_are_renewed(web: Web, protocol: str):
    web.variables |= sshd.use_home(web.home, "RekeyLimit 1M")
    content = os.urandom(5_000_000)
    (web.home / "sent").write_bytes(content)
    steps = [
        f"files.put('sent', '{web.home}/there')",
        f"files.get('{web.home}/there', 'back', force=True)",
    ]
    web.succeeds(steps, ssh_file_transfer_protocol=protocol)
    assert (web.home / "back").read_bytes() == content


@pytest.mark.skipif(Path("/etc/pgha").exists(), reason="it would write this machine's history")
@pytest.mark.parametrize(
    ("last", "statuses"),
    [
        ("server.shell('true')", [None, 0]),
        ("server.shell('false')", [None, 1]),
        ("server.shell(f'{logged}; kill -INT {os.getpid()}; sleep 1')", [None, 130]),
        ("server.shell(f'{logged}; kill -KILL {os.getpid()}')", [None]),
    ],
)
def test_the_history_gets_the_end_of_a_run(web: Web, last: str, statuses: list[int | None]):
    journal = web.home / "journal"
    (web.keys / "bin/logger").write_text(f"#!/bin/sh\ncat >>{journal}\n")
    (web.keys / "bin/logger").chmod(0o755)
    steps = [
        "from pgha.operations.preflight import history",
        "from pgha.operations.util import connection",
        "connection.unlock_sudo(['web'])",
        "history.begin_on(['web'], history._send)",
        f"logged = 'until test -s {journal}; do sleep 0.1; done'",
        last,
    ]
    web.run(steps, _sudo_password=SUDO_PASSWORD)
    assert [json.loads(line)["status"] for line in journal.read_text().splitlines()] == statuses


def test_the_history_asks_for_no_password_of_sudo(web: Web):
    steps = [
        "from pgha.operations.preflight import history",
        "assert not history._send('web', ['{}'])",
    ]
    assert "sudo password" not in web.succeeds(steps)


def test_the_history_asks_for_no_passphrase_but_uses_a_known_one(web: Web):
    key, asked, askpass = (web.home / name for name in ("key", "asked", "askpass"))
    key.write_bytes((web.keys / "right").read_bytes())
    key.chmod(0o600)
    subprocess.run(["ssh-keygen", "-qp", "-a1", "-N", "phrase", "-f", key], check=True)
    askpass.write_text(f"#!/bin/sh\necho >>{asked}; echo phrase\n")
    askpass.chmod(0o755)
    web.variables |= {"SSH_ASKPASS": str(askpass), "SSH_ASKPASS_REQUIRE": "force"}
    steps = [
        "from pyinfra import inventory",
        "from pgha.operations.preflight import history",
        "from pgha.operations.sessions import audit",
        "from pgha.operations.util import ssh, ssh_prompts",
        "audit.sessions._ssh = lambda name, line: ssh.command(inventory.get_host(name), line)",
        "history.APPEND = 'cat'",
        "assert audit._send('web', [])",
        "ssh_prompts._typed.clear()",
        "assert not audit._send('web', [])",
    ]
    web.succeeds(steps, ssh_key=str(key), _sudo_password=SUDO_PASSWORD)
    assert asked.read_text() == "\n"


def test_a_command_has_its_input_terminal_and_status(web: Web):
    steps = [
        "server.shell('test $(wc -c) = 3000001', _stdin='x' * 3000000)",
        "server.shell('test -t 0', _get_pty=True)",
        "server.shell('echo $((6001 + 6)) >&2; exit 255', _success_exit_codes=[255])",
    ]
    assert "6007" in web.succeeds(steps, "-vvv")


@pytest.mark.parametrize("forwards", [True, False])
def test_only_the_inventory_forwards_the_agent(web: Web, forwards: bool):
    web.variables |= sshd.use_home(web.home, "ForwardAgent yes")
    with TemporaryDirectory() as short, sshd.agent(Path(short, "agent"), [web.keys / "other0"]):
        web.variables["SSH_AUTH_SOCK"] = f"{short}/agent"
        run = web.run(["server.shell('ssh-add -l')"], ssh_forward_agent=forwards)
    assert (run.code == 0) == forwards, run.stderr


def test_a_lost_connection_fails_the_command(web: Web):
    run = web.run(["server.shell('kill -9 $PPID', _shell_executable=None)"])
    assert run.code == 1
    assert "Traceback" not in run.stderr


def test_the_connection_survives_ctrl_c_and_ends_with_a_killed_run(web: Web):
    steps = [
        "def end():",
        "    signal.signal(signal.SIGINT, lambda *_: None)",
        "    os.killpg(0, signal.SIGINT)",
        f"    host.run_shell_command('echo $PPID >{web.home}/sshd', _shell_executable=None)",
        "    os.kill(os.getpid(), signal.SIGKILL)",
        "python.call(end)",
    ]
    words = [sys.executable, "-m", "pyinfra", *web.prepare(steps)]
    done = subprocess.run(words, cwd=web.home, env=web.variables, start_new_session=True)
    assert done.returncode == -9
    process = Path("/proc", (web.home / "sshd").read_text().strip())
    for _ in range(600):
        if not process.exists():
            return
        time.sleep(0.05)
    pytest.fail("the connection is still open, so the host would keep the lock")


def test_a_run_without_ssh_is_refused(web: Web):
    web.variables["PATH"] = str(web.keys / "bin")
    run = web.run(["server.shell('true')"])
    assert run.code == 1
    assert "cannot log in without ssh" in run.stderr
    assert "Traceback" not in run.stderr


@pytest.mark.parametrize(
    "option", ["-vvv", "--debug", "--debug-all", "--debug-operations", "--debug-facts"]
)
def test_no_level_of_detail_shows_a_password(web: Web, option: str):
    output = web.succeeds(
        ["server.shell('true', _sudo=True)", "print(os.environ)"],
        option,
        ssh_key=f"{web.keys}/locked",
        ssh_key_password=sshd.PASSPHRASE,
        ssh_password="a login's word",
        _sudo_password=SUDO_PASSWORD,
    )
    assert re.findall(r".{0,60}(?:sesame|s word|\$word)", output) == []


@pytest.mark.parametrize(
    "arguments",
    ["", "_use_sudo_login=True", "_sudo_user='www'", "_chdir='/', _env={'A': 'b'}, _stdin='c'"],
)
def test_no_command_line_has_the_password_of_sudo(web: Web, arguments: str):
    steps = [
        f"server.shell('true', _sudo=True, {arguments})",
        f"files.put('deploy.py', '{web.home}/copy', _sudo=True)",
    ]
    web.succeeds(steps, _sudo_password=SUDO_PASSWORD)
    commands = (web.keys / "logins").read_text()
    assert "sudo -A" in commands
    assert "$word" not in commands


def test_a_preserved_environment_lacks_the_password(web: Web):
    step = "server.shell('env', _sudo=True, _preserve_sudo_env=True)"
    output = web.succeeds([step], "-vvv", _sudo_password=SUDO_PASSWORD)
    assert "SSH_CONNECTION" in output
    assert "$word" not in output + (web.keys / "logins").read_text()


def test_a_password_that_pyinfra_asks_for_is_in_no_command_line(web: Web):
    steps = [
        "import pyinfra.connectors.util",
        f"pyinfra.connectors.util.getpass = lambda _: {SUDO_PASSWORD!r}",
        "server.shell('echo $((6001 + 6))', _sudo=True, _success_exit_codes=[0, 1])",
    ]
    assert "6007" in web.succeeds(steps, "-vvv")
    assert "$word" not in (web.keys / "logins").read_text()


def test_the_debug_file_lacks_the_password_of_a_url(web: Web):
    assert web.run(["files.put(src='URL=' + connection_url('app'), dest='env')"]).code == 1
    text = (web.home / "pyinfra-debug.log").read_text()
    assert "*MASKED*" in text
    assert SECRETS.role("app") not in text
