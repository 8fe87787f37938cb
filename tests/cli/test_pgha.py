"""The command `pgha`, on the fake hosts and without any."""

import json
import re
import subprocess
from pathlib import Path

import pytest
from click.testing import CliRunner

from pgha.cli import new
from pgha.model.inventory import editing, user_files
from pgha.model.secrets import store
from tests.support.clusters import ROOT, SECRETS
from tests.support.home import Home

FAKE = str(ROOT / "tests" / "inventories" / "fake.py")
HOSTS = """
postgres = [("@fake/node1", {"address": "10.0.0.11"}), ("@fake/node2", {"address": "10.0.0.12"})]
etcd = postgres[:1]
haproxy = [("@fake/haproxy", {"address": "10.0.0.31"})]
pgbackrest = [("@fake/backup", {"address": "10.0.0.41"})]
"""


@pytest.fixture
def home(tmp_path: Path) -> Home:
    return Home(tmp_path)


def use_fake_hosts(home: Home) -> None:
    (home.path / "config.py").write_text("import pyinfra_pgha.configure")
    (home.path / "inventory.py").write_text("from tests.inventories.fake import *")


def commands(home: Home) -> list[str]:
    return re.findall(r"^  ([a-z][a-z-]+)  ", home.pgha("--help").stdout, re.MULTILINE)


def test_help_lists_each_command_in_one_line(home: Home) -> None:
    lines = home.pgha("--help").stdout.splitlines()
    assert len(commands(home)) > 20
    assert [line for line in lines if line.startswith("       ")] == []
    assert [line for line in lines[1:] if line.endswith("...")] == []


def test_every_command_has_an_example(home: Home) -> None:
    for name in commands(home):
        assert f"pgha {name}" in home.pgha(name, "--help").stdout.partition("\n\n")[2], name


def test_a_deploy_prints_its_phases_and_the_result(home: Home) -> None:
    use_fake_hosts(home)
    done = home.pgha("deploy")
    assert done.returncode == 0, done.stderr
    phases = re.findall(r"^  (.+?)  +\d+ s", done.stderr, re.MULTILINE)
    assert phases[:4] == ["read the hosts", "packages", "system", "firewall"]
    assert "Starting operation" not in done.stderr, "that is for the log"
    assert "writes (primary)" in done.stdout
    (log,) = home.path.glob(".local/state/pgha/*/*.log")
    assert "Starting operation: Install packages" in log.read_text()


def test_a_file_that_cannot_be_written_is_named(home: Home) -> None:
    (home.path / "inventory.py").write_text(HOSTS)
    store.create(SECRETS, home.path / "secrets.yml")
    (home.path / "app.key").touch()
    assert "could not create app.key: File exists" in home.refused("client-certificate", "app")


def test_a_failure_begins_with_the_error_and_names_the_log(home: Home) -> None:
    use_fake_hosts(home)
    error = home.refused("deploy", PGHA_FAKE="old_patroni")
    assert error.startswith("Error: patroni 3.3.0-1 on @fake/node2 is too old")
    log = Path(error.splitlines()[-1].removeprefix("The complete log: "))
    assert "too old" in log.read_text()


def test_a_failed_operation_is_named_with_its_host(home: Home) -> None:
    error = home.refused("switchover", "-c", FAKE)
    assert "secrets.yml" in error, "there is no cluster yet"


def test_verbose_prints_the_command_of_pyinfra(home: Home) -> None:
    done = home.pgha("status", "-v", "-c", FAKE)
    assert done.stderr.splitlines()[0].endswith("tests/inventories/fake.py day2/status.py -y")


# --- what users bring -------------------------------------------------------------------------


def test_a_new_folder_is_a_cluster(home: Home) -> None:
    done = home.pgha(
        "new", "shop", "--database", "10.1.0.1, 10.1.0.2 10.1.0.3",
        "--haproxy", "10.1.0.4,10.1.0.5", "--backup", "10.1.0.6",
        "--clients", "10.1.0.0/16,192.168.1.7", "--user", "admin",
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    names = ("shop-node1", "shop-node3", "shop-haproxy2", "shop-backup")
    text = (home.path / "shop" / "inventory.py").read_text()
    assert [name for name in names if f'"{name}"' not in text] == []
    settings = (home.path / "shop" / "group_data" / "all.py").read_text()
    assert '["10.1.0.0/16", "192.168.1.7"]' in settings
    (suggested,) = re.findall(r"sops -d ([\w.]+)", (ROOT / "docs/settings.md").read_text())
    ask = f"git init -q && git check-ignore secrets.yml secrets.old.yml {suggested}"
    ignored = subprocess.check_output(["sh", "-c", ask], cwd=home.path / "shop", text=True)
    assert ignored.split() == ["secrets.yml", "secrets.old.yml"]
    assert "has a cluster already" in home.refused("new", "shop")


@pytest.mark.parametrize("command", ["plan", "deploy"])
def test_the_addresses_of_the_examples_are_refused(home: Home, command: str) -> None:
    assert "&& pgha plan" in home.pgha("new", "shop", "--haproxy", "192.0.2.99").stdout
    inventory = home.path / "shop" / "inventory.py"
    inventory.write_text(inventory.read_text().replace('("shop-', '("@fake/shop-'))
    error = home.refused("-c", "shop", command)
    assert "examples: 192.0.2.11, 192.0.2.12, 192.0.2.13 and 192.0.2.41\n" in error


def test_enter_accepts_no_address_of_the_examples(tmp_path: Path) -> None:
    with CliRunner().isolation(input="\n10.1.0.1 10.1.0.2 10.1.0.3\n\n\n10.1.0.4\n\n\n"):
        inventory, *_ = new.create(tmp_path / "shop", {}, asks=True)
    assert re.findall(r'", {"ssh_hostname": "(.*?)"', inventory.read_text()) == [
        f"10.1.0.{number}" for number in range(1, 5)
    ]
    assert "\nhaproxy = _nodes " in inventory.read_text()


@pytest.mark.parametrize("proxies", ["1 2 3", "3 2 1", "2 3", "3 9", "8 9"])
@pytest.mark.parametrize("number", [1, 2, 3])
def test_the_line_of_a_host_can_be_deleted(tmp_path: Path, proxies: str, number: int) -> None:
    given = {"database": "1 2 3", "haproxy": proxies, "backup": "4"}
    addresses = {key: re.sub(r"\d", r"10.1.0.\g<0>", text) for key, text in given.items()}
    inventory, *_ = new.create(tmp_path / "shop", addresses, asks=False)
    assert editing.without_hosts(inventory, [f"shop-node{number}"])


def test_a_single_database_host_runs_everything(home: Home) -> None:
    assert home.pgha("new", "staging", "--database", "10.1.0.1").returncode == 0
    hosts = user_files.hosts(home.path / "staging" / "inventory.py")
    assert {name for name, _ in hosts} == {"staging-node1"}


@pytest.mark.parametrize(
    ("option", "value", "problem"),
    [("clients", "10.1.0.0/33", "is not a network"), ("backup", "10.0.0.1,10.0.0.2", "several"),
     ("user", 'a"b', "cannot be used")],
)  # fmt: skip
def test_a_new_cluster_refuses_wrong_answers(
    home: Home, option: str, value: str, problem: str
) -> None:
    assert problem in home.refused("new", "shop", f"--{option}", value)
    assert not (home.path / "shop").exists()


def test_without_a_cluster_a_command_says_how_to_get_one(home: Home) -> None:
    assert "pgha new" in home.refused("status")
    assert "there is no file or folder shop" in home.refused("-c", "shop", "status")


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b"\xef\xbb\xbfx = 1\n", "line 1: invalid non-printable character U+FEFF"),
        (b'x = [\n    ("a", {})\n    ("b", {}),\n]\n', "line 2: 'tuple' object is not callable"),
        (b'x = [("a", {"x": 1 "y": 2})]\n', "line 1: invalid syntax. Perhaps you forgot a"),
        (b"x = 1\n    y = 2\n", "line 2: unexpected indent\n    HINT: Remove this line's indent"),
    ],
)  # fmt: skip
@pytest.mark.parametrize("name", ["inventory.py", "group_data/all.py"])
def test_a_file_that_python_cannot_read_is_named_with_its_line(
    home: Home, name: str, content: bytes, problem: str
) -> None:
    (home.path / "group_data").mkdir()
    (home.path / "inventory.py").write_text(HOSTS)
    (home.path / name).write_bytes(content)
    for command in ("status", "live"):
        assert f"{name}, {problem}" in home.refused(command)


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("etcd = [_nodes[0]]", "inventory.py, line 6: NameError: name '_nodes' is not defined"),
        ('etcd = [("@fake/node1", {"address": "10.0.0.99"})]', "@fake/node1 has two addresses"),
    ],
)
def test_a_wrong_inventory_is_refused(home: Home, line: str, problem: str) -> None:
    (home.path / "inventory.py").write_text(f"{HOSTS}{line}\n")
    for command in ("status", "live"):
        assert problem in home.refused(command)


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (["deploy", "--set", "haproxy_rw_prt=5010"], "Did you mean haproxy_rw_port?"),
        (["deploy", "--set", "candidate=node2"], "pgha deploy has no option or setting candidate"),
    ],
)
def test_unknown_settings_are_refused(home: Home, arguments: list[str], problem: str) -> None:
    assert problem in home.refused("-c", FAKE, *arguments)


def test_a_setting_in_the_file_of_the_wrong_group_is_refused(home: Home) -> None:
    (home.path / "inventory.py").write_text(HOSTS)
    (home.path / "group_data").mkdir()
    (home.path / "group_data" / "haproxy.py").write_text("postgresql_port = 6000\n")
    assert "postgresql_port has no effect on @fake/haproxy" in home.refused("live")
    (home.path / "group_data" / "haproxy.py").rename(home.path / "group_data" / "postgres.py")
    assert "this cluster has no monitoring" in home.refused("live")


def test_the_live_page_of_a_cluster_without_monitoring(home: Home) -> None:
    (home.path / "inventory.py").write_text(HOSTS)
    assert "this cluster has no monitoring" in home.refused("live")


def test_drift_as_json(home: Home) -> None:
    done = home.pgha("drift", "--json", "-c", FAKE, "--exclude", "@fake/node3")
    assert done.returncode == 3, done.stderr
    assert json.loads(done.stdout)["not_compared"] == ["@fake/node3"]
    assert json.loads(done.stdout)["drift"]
