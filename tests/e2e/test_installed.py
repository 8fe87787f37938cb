"""The installed package, in an empty folder: the quick start, and everyday commands as printed."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import ACCIDENT, EXAMPLES, printed, run
from tests.e2e.support.installing import NETWORK, adapt, build_wheel, install
from tests.testbed.hosts import known_hosts


@pytest.fixture(scope="module")
def bare_hosts() -> None:
    """Bare hosts. Each has a second address: .111 beside .11, for example."""
    states.enter_bare(is_hardened=False)
    for name, host in bed.HOSTS.items():
        bed.on(name, f"ip address add {host.address.replace(NETWORK, f'{NETWORK}1')}/24 dev eth0")


@pytest.fixture(scope="module")
def shop(bare_hosts: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The folder of a deployed cluster, whose hosts have public and private addresses."""
    home = tmp_path_factory.mktemp("home")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", os.environ["PATH"])  # `install` changes it
        patch.setenv("HOME", str(home))
        install(build_wheel(home / "dist"), home / "wheel")
        run(printed("quick-start", "pgha new"), home)
        folder = home / "shop"
        _adapt(folder)
        run(printed("quick-start", "pgha plan"), folder)
        run(printed("quick-start", "pgha deploy"), folder)
        yield folder


def _adapt(folder: Path) -> None:
    """Give each host a public and a private address."""
    keys, inventory = folder / "known_hosts", folder / "inventory.py"
    keys.write_text(known_hosts(bed.NAME).read_text().replace(NETWORK, f"{NETWORK}1"))
    addresses = '"ssh_hostname": "{0}1{1}", "address": "{0}{1}"'.format(NETWORK, r"\1")
    inventory.write_text(
        re.sub(r'"ssh_hostname": "192.0.2.(\d+)"', addresses, inventory.read_text())
    )
    adapt(folder, keys)


def test_the_checks_pass(shop: Path) -> None:
    assert "checks passed" in run(printed("quick-start", "pgha check"), shop)


def test_a_switchover_to_a_named_host(shop: Path) -> None:
    if re.search(r"shop-node2 .* Leader ", run("pgha status", shop)):
        run("pgha switchover node1", shop)  # any member can be the first primary
    run(printed("failover", "switchover node2").splitlines()[-1], shop)
    assert re.search(r"shop-node2 .* Leader ", run("pgha status", shop))
    assert "shop-node2" in run("pgha patronictl list", shop)
    assert run("pgha psql -Atc 'SELECT pg_is_in_recovery()'", shop) == "f\n"
    assert run("pgha psql --replica -Atc 'SELECT pg_is_in_recovery()'", shop) == "t\n"


def test_a_restore_and_sessions(shop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run("pgha psql app -c 'CREATE TABLE orders AS SELECT 7 AS id'", shop)
    now = run("pgha psql app -Atc 'SELECT clock_timestamp()'", shop).strip()
    run("pgha psql app -c 'DROP TABLE orders'", shop)
    monkeypatch.setitem(EXAMPLES, ACCIDENT, now)
    run(printed("restore", '+01:00" --preview'), shop)
    restore = printed("restore", 'pgha restore "2026-03-01 14:29:00+01:00"\n')
    run(f"{restore.strip()} --confirm shop", shop)
    assert run("pgha psql app -Atc 'SELECT id FROM orders'", shop) == "7\n"
    assert run("echo 'SELECT id FROM orders' | pgha psql --replica app -At", shop) == "7\n"


def test_the_package_of_a_git_url_continues_with_the_cluster(shop: Path, tmp_path: Path) -> None:
    install(f"git+file://{bed.ROOT}", tmp_path / "git")
    assert "This deploy changed nothing." in run(printed("quick-start", "pgha deploy"), shop)
