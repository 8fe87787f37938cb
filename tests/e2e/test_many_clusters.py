"""The commands of docs/many-clusters.md, with three clusters of one host each."""

import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from pgha.model.dashboards import DASHBOARDS
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import adapted, printed
from tests.e2e.support.folder import Folder
from tests.e2e.support.prometheus import query

pytestmark = pytest.mark.long

PAGE, SERVER = "many-clusters", "pgbackrest"
HOSTS = {"canary": "node1", "wiki": "node2", "shop": "node3"}


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    states.enter_installed(PGHA_SHARED="1")
    top = Folder(tmp_path_factory.mktemp("clusters"))
    top.create(adapted(printed(PAGE, "monitoring_networks =")).replace("ers =", "ers |="))
    shutil.move(top.path / "group_data" / "all.py", top.path / "common.py")
    (top.path / "group_data").rmdir()
    for name, host in HOSTS.items():
        folder = Folder(top.path / name)
        folder.create()
        settings = "\n".join(printed(PAGE, text) for text in ("import Path", "exec("))
        (folder.path / "group_data/all.py").write_text(settings.replace("shop", name))
        folder.describe([host], haproxy="_nodes", pgbackrest="_nodes")
        # With the same name for all hosts, only the cluster tells their metrics apart.
        folder.inventory.write_text(folder.inventory.read_text().replace(host, "node1"))
    with ThreadPoolExecutor() as pool:
        [*pool.map(lambda name: top.run(f"pgha -c {name} deploy -y"), HOSTS)]
    return top


def shown(parameter):
    return [bed.sql(host, f"SHOW {parameter}") for host in HOSTS.values()]


def levels(top, task):
    clusters = json.loads(top.shell(f"pgha {task} . --json").stdout)["clusters"]
    return [(each["folder"], each["status"]) for each in clusters]


def test_all_have_the_common_settings_and_their_own(top):
    assert shown("log_min_duration_statement") == ["2s"] * 3
    assert shown("max_connections") == ["150"] * 3
    for task in ("status", "check", "drift"):
        assert len(re.findall(r"(ok|warning) +node1", top.run(f"pgha {task} ."))) == 3


def test_a_rollout_stops_at_the_first_failed_check(top):
    top.run("sed -i s/2s/3s/ common.py")
    sequence = "\\c app\nCREATE TABLE t (id serial); SELECT setval('t_id_seq', 2147483647)"
    bed.sql(HOSTS["canary"], sequence)
    assert "t_id_seq" in top.refused(printed(PAGE, "deploy -y"))
    assert shown("log_min_duration_statement") == ["3s", "2s", "2s"]
    assert levels(top, "check")[0] == ("canary", "failed")
    assert levels(top, "drift") == [("shop", "warning"), ("wiki", "warning"), ("canary", "ok")]
    top.run("pgha drift . || [ $? = 3 ]")
    bed.sql(HOSTS["canary"], "\\c app\nDROP TABLE t")
    top.run(printed(PAGE, "deploy -y"))
    assert shown("log_min_duration_statement") == ["3s"] * 3


def test_a_fault_in_one_cluster_fires_one_alert_with_its_name(top):
    top.run(printed(PAGE, "--into"))
    install = "apt-get -q update && apt-get -qy install --no-install-recommends prometheus curl"
    bed.on(SERVER, install, timeout=deadlines.INSTALL)
    bed.docker("cp", f"{top.path}/prometheus/.", f"{bed.container(SERVER)}:/etc/prometheus")
    bed.on(SERVER, "chown -R prometheus /etc/prometheus && systemctl restart prometheus")
    all_up = "min by (cluster) (up) == 1"
    bed.wait_until("all targets", lambda: len(query(all_up)) == 3, deadlines.ALERT)
    bed.sql(HOSTS["wiki"], "ALTER ROLE app NOLOGIN")

    def firing():
        answer = json.loads(bed.on(SERVER, "curl -s --noproxy '*' localhost:9090/api/v1/alerts"))
        return [each for each in answer["data"]["alerts"] if each["state"] == "firing"]

    bed.wait_until("an alert", firing, deadlines.ALERT)
    (alert,) = firing()
    assert alert["labels"]["cluster"] == "wiki"
    assert alert["annotations"]["summary"].startswith("wiki: PostgreSQL refuses logins")
    for panel in DASHBOARDS["clusters"][1]:
        assert sorted(labels["cluster"] for labels, _ in query(panel.query)) == sorted(HOSTS), panel
    overview = {panel.title: panel.query for panel in DASHBOARDS["overview"][1]}
    for title, values in {"Firing alerts": [0, 1, 0], "Members that run": [1, 1, 1]}.items():
        assert [query(overview[title].replace("$cluster", name))[0][1] for name in HOSTS] == values


def test_a_lost_cluster_and_broken_settings_hide_no_other(top):
    top.run("echo 'cluster_nme = 1' >>wiki/group_data/all.py")
    bed.docker("kill", bed.container(HOSTS["shop"]))
    _, shop, wiki, canary = top.refused("pgha status .").splitlines()
    assert re.search("shop +failed .* could not connect", shop)
    assert re.search("wiki +failed .*cluster_nme", wiki)
    assert re.search("canary +ok +node1", canary)
