"""Staging and production in a project that was not written for pgha, with the installed package."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import run
from tests.e2e.support.installing import adapt, install
from tests.testbed.hosts import known_hosts

pytestmark = pytest.mark.long
STAGING, PRODUCTION = "inventories/staging.py", "inventories/production.py"
OWN_SECRET = "sk_live_1234"
FILES = {
    ".gitignore": "secrets/\n",
    "config.py": "import pyinfra_pgha.configure\n",
    "deploy.py": """\
from os import path
from pyinfra import local
from operations import system
system.greet()
local.include(path.join("tasks", "database.py"))
""",
    "tasks/database.py": "from pyinfra_pgha import deploy_cluster\ndeploy_cluster()\n",
    "operations/__init__.py": "GREETING = 'Ours'\n",
    "operations/system.py": """\
from pyinfra import host
from pyinfra.operations import files
from facts.host import count_secrets
from operations import GREETING
def greet():
    files.line(name="Greet", path="/tmp/greeting", line=f"{GREETING} {count_secrets(host)}")
""",
    "facts/__init__.py": "",
    "facts/host.py": "def count_secrets(host):\n    return len(host.data.secrets)\n",
    "group_data/staging.py": "cluster_name = 'staging'\n",
    "group_data/production.py": "cluster_name = 'production'\n",
    "fail.py": """\
from pyinfra import host
from pyinfra.operations import server
if host.name == "node1":
    server.shell("false")
""",
    # Like server.reboot, which waits for a shorter uptime. A container has that of its machine.
    "reboot.py": """\
from time import sleep
from pyinfra import host
from pyinfra.operations import python, server
def connect_again():
    sleep(5)
    host.disconnect()
    for _ in range(120):
        host.connect(show_errors=False)
        if host.connected:
            return
        sleep(1)
server.shell("touch /run/before; (sleep 1; reboot) </dev/null >/dev/null 2>&1 &", _sudo=True)
python.call(connect_again)
""",
    "wait.py": """\
from pyinfra.operations import server
server.shell("until rm /tmp/continue; do touch /tmp/waiting; sleep 0.2; done; rm /tmp/waiting")
""",
}


def inventory(login: str, **groups: str) -> str:
    """Return an inventory with one host in each of these groups."""
    lines = (
        f"{group} = [('{name}', {{'ssh_hostname': '{bed.HOSTS[name].address}', **_ssh}})]"
        for group, name in groups.items()
    )
    return "\n".join([login, *lines, "etcd = haproxy = postgres\n"])


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    home = tmp_path_factory.mktemp("home")
    folder = home / "infra"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", os.environ["PATH"])  # `install` changes it
        patch.setenv("XDG_STATE_HOME", str(home / "state"))
        install(f"git+file://{bed.ROOT}", home / "git")  # test_project.py installs a wheel
        states.enter_bare(is_hardened=False, PGHA_NODES="3", PGHA_SHARED="1")
        run("pgha new infra && git init infra", home)
        adapt(folder, known_hosts(bed.NAME))
        lines = (folder / "inventory.py").read_text().splitlines()
        login = next(line for line in lines if line.startswith("_ssh"))
        (folder / "inventory.py").unlink()
        own = f"secrets = {{'stripe': '{OWN_SECRET}'}}\nhaproxy_rw_port = 5555\n"
        files = FILES | {
            "group_data/all.py": (folder / "group_data/all.py").read_text() + own,
            STAGING: inventory(login, postgres="node1", pgbackrest="pgbackrest"),
            PRODUCTION: inventory(login, postgres="node2", pgbackrest="node2", proxy="node3"),
        }
        for name, text in files.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text)
        yield folder


def secrets(project: Path) -> dict[str, str]:
    return {path.stem: path.read_text() for path in project.glob("inventories/*.yml")}


def test_each_environment_gets_its_own_cluster_and_secrets(project: Path) -> None:
    output = run(f"pyinfra {STAGING} deploy.py -y 2>&1", project)
    output += run(f"pgha -c {PRODUCTION} deploy 2>&1", project)
    assert output.count(":5555/app") >= 2
    assert OWN_SECRET not in output
    assert secrets(project).keys() == {"secrets-staging", "secrets-production"}
    assert bed.on("node1", "cat /etc/pgha/ca.crt") != bed.on("node2", "cat /etc/pgha/ca.crt")
    assert {bed.on(name, "cat /tmp/greeting").strip() for name in ("node1", "node3")} == {"Ours 1"}
    assert "secrets-" not in run("git add -n .", project)
    assert "production" in run(f"pgha -c {project / PRODUCTION} status", project)


def test_staging_does_not_get_the_secrets_of_production(project: Path) -> None:
    before = secrets(project), bed.on("node1", "cat /etc/pgha/ca.crt")
    source = "PGHA_SECRETS_FILE=inventories/secrets-production.yml"
    for command in ("deploy", "deploy --phases certificates", "rotate passwords -y", "check"):
        output = run(f"! {source} pgha -c {STAGING} {command} 2>&1", project)
        assert "does not belong to node1" in output
    assert (secrets(project), bed.on("node1", "cat /etc/pgha/ca.crt")) == before


def test_each_program_finds_nothing_to_do_after_the_other(project: Path) -> None:
    for command in (f"pgha -c {STAGING} deploy", f"pyinfra {PRODUCTION} deploy.py -y"):
        assert "This deploy changed nothing." in run(command, project)


def test_enter_does_not_continue_a_rotation_without_the_first_member(project: Path) -> None:
    before, files = secrets(project), "cat /etc/pgbackrest.conf /etc/pgha/applied.json"
    on_host = bed.on("pgbackrest", files)
    run(f"! yes '' | pyinfra {STAGING} fail.py deploy.py --data rotate=all", project)
    assert (secrets(project), bed.on("pgbackrest", files)) == (before, on_host)


def test_pgha_does_not_continue_without_the_first_member_either(project: Path) -> None:
    script = project / "deploy.py"
    script.write_text(FILES["fail.py"] + FILES["deploy.py"])
    try:
        output = run(f"! yes '' | pgha -c {STAGING} deploy 2>&1", project)
    finally:
        script.write_text(FILES["deploy.py"])
    assert "node1" in output
    assert "certificates" not in output


@pytest.mark.parametrize(
    ("command", "file"),
    [
        (f"pgha -c {STAGING} rotate passwords -y", "secrets-staging"),
        (f"pyinfra {PRODUCTION} deploy.py -y --data rotate=all", "secrets-production"),
    ],
)
def test_a_rotation_leaves_the_other_cluster_alone(project: Path, command: str, file: str) -> None:
    before = secrets(project)
    run(command, project)
    changed = {name for name, text in secrets(project).items() if text != before[name]}
    assert changed == {file}
    for each in (STAGING, PRODUCTION):
        assert "matches its settings" in run(f"pgha -c {each} drift", project)


def test_a_function_as_the_inventory_does_not_return_to_the_defaults(project: Path) -> None:
    groups = "dict(postgres=postgres, etcd=etcd, haproxy=haproxy, pgbackrest=pgbackrest)"
    text = f"from inventories.staging import *\ndef groups():\n    return {groups}\n"
    (project / "hosts.py").write_text(text)
    output = run("! pyinfra hosts.groups tasks/database.py -y 2>&1", project)
    assert "reads group_data/ only for an inventory that is a file" in output


def is_locked() -> bool:
    return bool(bed.on("node1", "flock -n /run/pgha.lock true || echo locked").strip())


@contextmanager
def waiting(project: Path, command: str) -> Iterator[None]:
    """Enter while a run is at the step of wait.py on node1, and let it end afterwards."""
    words = ["bash", "-c", command]
    with subprocess.Popen(words, cwd=project, stdin=subprocess.DEVNULL) as process:
        try:
            bed.wait_until("the step", lambda: bed.on("node1", "ls /tmp/waiting 2>&-", False), 180)
            yield
        finally:
            bed.on("node1", "install -o deploy /dev/null /tmp/continue")
        process.wait(deadlines.DEPLOY)
    bed.wait_until("the release of the lock", lambda: not is_locked(), 20)


QUICK = "-y --limit node1 --data phases=firewall"


@pytest.mark.parametrize("reader", ["head -1", "grep -qm1 Wait.for.all"])
def test_a_closed_pipe_neither_loses_the_lock_nor_keeps_it(project: Path, reader: str) -> None:
    with waiting(project, f"pyinfra {STAGING} deploy.py wait.py {QUICK} 2>/dev/null | {reader}"):
        assert is_locked()
    for command in (f"pyinfra {STAGING} deploy.py {QUICK}", f"pgha -c {STAGING} deploy"):
        run(f"{command} 2>&1 | {reader} || true", project)
        bed.wait_until("the release of the lock", lambda: not is_locked(), 20)


def test_an_own_reboot_neither_loses_the_lock_nor_keeps_it(project: Path) -> None:
    with waiting(project, f"pyinfra {STAGING} deploy.py reboot.py wait.py {QUICK}"):
        assert not bed.on("node1", "ls /run/before 2>&-", check=False)
        assert is_locked()
