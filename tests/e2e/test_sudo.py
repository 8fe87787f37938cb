"""Commands work if sudo needs a password, and ask for it once."""

import os
import pty
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.moving import PGHA, pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("with_password")]
PASSWORD, CLUSTER = "a 'secret' $word", ("-c", "inventories/docker.py")
# One for each way to a host: a script, a program with input, and one after the gate.
COMMANDS = {
    "status": "Leader",
    "switchover -y": "Leader",
    "psql -Atc TABLE/**/pg_am": "btree",
    "logs node1 -n 50": "node1",
    "backup incr": "is in repository main",
    "import --status": "there is no import",
}


@pytest.fixture(scope="module")
def with_password(deployed: None) -> None:
    for host in bed.HOSTS:
        bed.on(
            host, "chpasswd && sed -i s/NOPASSWD:// /etc/sudoers.d/*", stdin=f"deploy:{PASSWORD}"
        )


def at_a_terminal(*arguments: str) -> str:
    """Return the screen of a user who answers each question for a password."""
    terminal, program = pty.openpty()
    command = ["setsid", "-wc", *PGHA, *arguments]
    with subprocess.Popen(command, stdin=program, stdout=program, stderr=program) as process:
        os.close(program)
        screen, answers = "", 0
        with suppress(OSError):  # at the end
            while text := os.read(terminal, 4096):
                screen += text.decode(errors="replace")
                if screen.count("sudo password: ") + screen.count("password for deploy") > answers:
                    answers += bool(os.write(terminal, f"{PASSWORD}\n".encode()))
        process.wait(deadlines.DEPLOY)
    os.close(terminal)
    assert answers == 1, screen
    return screen


@pytest.mark.parametrize(("command", "result"), COMMANDS.items())
def test_a_terminal_is_asked_once(command: str, result: str) -> None:
    screen = at_a_terminal(*CLUSTER, *command.split())
    assert result in screen
    assert PASSWORD not in screen


@pytest.mark.parametrize(("command", "result"), COMMANDS.items())
def test_a_script_sets_a_variable(command: str, result: str) -> None:
    status = int(command.startswith("import"))
    assert result in pgha(*CLUSTER, *command.split(), status=status, PGHA_SUDO_PASSWORD=PASSWORD)


@pytest.mark.parametrize("command", ["status", "psql -c SELECT", "deploy -y"])
def test_without_the_password_the_hint_names_the_variable(command: str) -> None:
    assert "PGHA_SUDO_PASSWORD" in pgha(*CLUSTER, *command.split(), status=1)


def test_a_deploy_writes_files_and_keeps_the_password_out_of_command_lines() -> None:
    watch = "while [ ! -e /run/done ]; do cat /proc/[0-9]*/cmdline; sleep 0.1; done 2>/dev/null"
    with ThreadPoolExecutor() as pool:
        seen = pool.submit(bed.on, "haproxy", f"{watch} | tr '\\0' ' '", timeout=deadlines.DEPLOY)
        try:
            bed.on("haproxy", "echo '# by hand' >>/etc/haproxy/haproxy.cfg")
            pgha(*CLUSTER, "deploy", "-y", "--phases", "haproxy", PGHA_SUDO_PASSWORD=PASSWORD)
        finally:
            bed.on("haproxy", "touch /run/done")
    assert ("sudo -A" in seen.result(), "$word" in seen.result()) == (True, False)
    assert "by hand" not in bed.on("haproxy", "cat /etc/haproxy/haproxy.cfg")


def test_a_wrong_password_is_named() -> None:
    assert "did not accept" in pgha(*CLUSTER, "status", status=1, PGHA_SUDO_PASSWORD="wrong")


OWN_STEPS = """\
from pyinfra.operations import server
from pyinfra_pgha import deploy_cluster

# Each step fails if the password is in its environment, or in any command line.
NOWHERE = "! { env; cat /proc/[0-9]*/cmdline; } 2>/dev/null | grep -a '[$]word'"
server.shell(["id -un | grep -x root", NOWHERE], _sudo=True, _use_sudo_login=True)
server.shell(["printenv SSH_CLIENT", NOWHERE], _sudo=True, _preserve_sudo_env=True)
server.shell(["id -un | grep -x deploy", NOWHERE], _sudo=True, _su_user="deploy")
deploy_cluster()
"""


def test_each_host_gets_the_password_of_its_data_also_in_own_steps(tmp_path: Path) -> None:
    (tmp_path / "group_data").mkdir()
    settings = (bed.ROOT / "inventories/group_data/docker.py").read_text()
    (tmp_path / "group_data/all.py").write_text(f"{settings}\n_sudo_password = {PASSWORD!r}\n")
    (tmp_path / "config.py").write_text("import pyinfra_pgha.configure\n")
    (tmp_path / "deploy.py").write_text(OWN_STEPS)
    (tmp_path / "inventory.py").write_text(
        "from inventories.docker import *\npgbackrest[0][1]['_sudo_password'] = 'another $word'\n"
    )
    bed.on("pgbackrest", "chpasswd", stdin="deploy:another $word")
    try:
        pgha("deploy", "-y", "--phases", "haproxy", folder=tmp_path)
        assert "btree" in pgha("psql", "-Atc", "TABLE pg_am", folder=tmp_path)
    finally:
        bed.on("pgbackrest", "chpasswd", stdin=f"deploy:{PASSWORD}")
