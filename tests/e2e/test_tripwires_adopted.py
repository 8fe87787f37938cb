"""A server with the tripwires is adopted and upgraded, and both are undone once."""

import pytest

from tests.e2e.support import adopting, states, tripwires
from tests.e2e.support import testbed as bed
from tests.e2e.support.adopting import ADDRESS, STANDALONE
from tests.e2e.support.folder import Folder
from tests.e2e.support.moving import pgha
from tests.support.tripwires import ADOPTION_STEPS, DATABASE, HOSTILE, OWNER
from tests.testbed.hosts import STATE
from tests.testbed.system import system_of

pytestmark = pytest.mark.long
HOME = STATE / bed.NAME / "home"


@pytest.fixture(scope="module")
def folder():
    states.enter_bare()
    HOME.mkdir(exist_ok=True)
    with pytest.MonkeyPatch.context() as patch:
        folder = Folder(adopting.make_home(HOME, patch) / "shop")
        if not folder.inventory.exists():  # it does with --keep
            describe_server(folder)
        yield folder


def describe_server(folder):
    adopting.install({"node1": f"version=17\n{STANDALONE}"})
    tripwires.sql(tripwires.CREATE_OWNER)
    tripwires.fill(DATABASE, OWNER, HOSTILE | tripwires.SINCE_17)
    members = ("--from", ADDRESS["node1"], "--database", f"{ADDRESS['node2']},{ADDRESS['node3']}")
    pgha("adopt", "shop", *members, *adopting.OTHER_HOSTS, folder=HOME)
    hosts = system_of(bed.NAME)
    folder.configure(
        packages_source=hosts.packages_source,
        packages_pgdg_apt_url=hosts.pgdg_apt_url,
        postgresql_min_free_mib=256,
    )


@tripwires.each_of(ADOPTION_STEPS)
def test_a_task_succeeds_and_runs_no_code_of_an_owner(folder, task, command):
    if task == "upgrade --major":
        tripwires.make_upgradable(folder.primary().removeprefix("shop-"))
        command = f"pgha backup && pgha upgrade --major 18 --test && {command}"
    assert tripwires.fired_by(lambda: folder.run(command)) == set()
