"""The project of docs/pyinfra.md, with the installed package and stock pyinfra, from bare hosts."""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import adapted, printed, run
from tests.e2e.support.installing import adapt, build_wheel, install
from tests.testbed.hosts import known_hosts

pytestmark = pytest.mark.long
PAGE = (bed.ROOT / "docs/pyinfra.md").read_text()
WEB = "haproxy2"  # the container of shop-web: the cluster has only one HAProxy host


def block_after(text: str) -> str:
    """Return the first block of code after some words of the page."""
    block = re.search(r"```\w+\n(.*?)```", PAGE.partition(text)[2], re.DOTALL)
    assert block is not None
    return block[1]


@pytest.fixture(scope="module")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The project, before its first run."""
    home = tmp_path_factory.mktemp("home")
    folder = home / "shop"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", os.environ["PATH"])  # `install` changes it
        patch.setenv("XDG_STATE_HOME", str(home / "state"))
        install(build_wheel(home / "dist"), home / "wheel")
        states.enter_bare(is_hardened=False)
        run("pgha new shop", home)
        adapt(folder, known_hosts(bed.NAME))
        inventory = folder / "inventory.py"
        web = block_after("host to `inventory.py`").replace("192.0.2.61", bed.HOSTS[WEB].address)
        inventory.write_text(adapted(inventory.read_text() + web))
        for name in ("templates/shop.env.j2", "files/order.sh", "deploy.py"):
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(block_after(f"`{name}`:"))
        yield folder


def order() -> bool:
    """Run the application, and return whether it could write."""
    return "INSERT 0 1" in bed.on(WEB, "sh /srv/shop/order.sh", check=False, user="deploy")


def primary(shop: Path) -> str:
    return str(json.loads(run("pgha status --json || true", shop))["primary"] or "")


def test_one_run_sets_up_the_cluster_and_its_application(shop: Path) -> None:
    preview, deploy = printed("pyinfra", "deploy.py --dry").splitlines()
    assert "Configure the shop" in run(preview, shop)
    assert not (shop / "secrets.yml").exists()
    output = run(f"{deploy} --diff -vv 2>&1", shop)
    assert "DATABASE_URL='postgresql://app:*MASKED*@" in output
    assert yaml.safe_load((shop / "secrets.yml").read_text())["roles"]["app"] not in output
    assert order()
    assert bed.on(WEB, "stat -c %U /srv/shop/order.sh; ls /etc | grep -c pgha", False).split() == [
        "deploy", "0",
    ]  # fmt: skip
    assert "checks passed" in run("pgha check", shop)


def test_the_package_of_a_git_url_changes_nothing(shop: Path, tmp_path: Path) -> None:
    install(f"git+file://{bed.ROOT}", tmp_path / "git")
    assert "This deploy changed nothing." in run("pyinfra inventory.py deploy.py -y", shop)
    assert run(printed("pyinfra", "--limit web"), shop).count("This deploy changed nothing.") == 2


def test_plan_drift_and_deploy_include_the_own_steps(shop: Path) -> None:
    bed.on(WEB, "rm /srv/shop/shop.env")
    change = "Configure the shop  shop-web"
    assert run("pgha plan", shop).endswith(f"A deploy would change\n  {change}\n")
    assert run("pgha drift || echo $?", shop).endswith("shop-web  Configure the shop\n3\n")
    assert run("pgha deploy", shop).endswith(f"This deploy changed\n  {change}\n")


def test_a_run_holds_the_lock_during_its_own_steps(shop: Path) -> None:
    waiting = "until [ -e /tmp/continue ]; do touch /tmp/waiting; sleep 0.2; done"
    (shop / "wait.py").write_text(
        "from pyinfra import host\nfrom pyinfra.operations import server\n"
        f"if 'web' in host.groups:\n    server.shell({waiting!r})\n"
    )
    words = ["pyinfra", "inventory.py", "wait.py", "deploy.py", "-y", "--data=phases=system"]
    with subprocess.Popen(words, cwd=shop, stdin=subprocess.DEVNULL) as process:
        try:
            bed.wait_until("the step", lambda: bed.on(WEB, "ls /tmp/waiting 2>&-", False), 120)
            assert "another run is changing" in run("pgha switchover -y 2>&1 || true", shop)
        finally:
            bed.on(WEB, "touch /tmp/continue")
        assert process.wait(deadlines.DEPLOY) == 0


def test_a_lost_web_host_blocks_no_switchover(shop: Path) -> None:
    before = primary(shop)
    bed.docker("pause", bed.container(WEB))
    try:
        assert "shop-web" not in run("pgha switchover -y 2>&1", shop)
    finally:
        bed.docker("unpause", bed.container(WEB))
    assert primary(shop) != before


def test_the_application_writes_after_a_failover(shop: Path) -> None:
    bed.wait_until("a healthy cluster", lambda: "ready" in run("pgha status", shop), 120)
    assert order()
    bed.docker("kill", bed.container(primary(shop).removeprefix("shop-")))
    bed.wait_until("a write", order, 120)
    assert int(run("pgha psql app -Atc 'SELECT count(*) FROM orders'", shop)) >= 3
