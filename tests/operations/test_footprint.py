"""What deploys leave on a host is found again, and nothing else."""

import subprocess
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import pytest
from pyinfra.api import FactBase

from pgha.facts import membership
from pgha.facts.footprint import MatchingPaths
from pgha.facts.foreign import HEADER
from pgha.model.cluster import Node
from pgha.model.deploy.footprint import FIREWALL, Footprint, unneeded
from pgha.model.deploy.membership import ListedHost
from pgha.model.tls import DIRECTORY
from pgha.operations import haproxy
from pgha.operations.firewall import firewalld
from pgha.operations.migrations.footprint import guess
from pgha.operations.monitoring.server import ALERTMANAGER_CONFIG
from pgha.operations.pgbackrest.clones import HOME
from pgha.operations.procedures.leaving import services, traces
from pgha.operations.procedures.leaving.backups import MOVE
from pgha.operations.procedures.leaving.software import LEFT_BY
from tests.support import harness
from tests.support.clusters import cluster_with
from tests.support.rendered import PATRONI, PLATFORMS, written


def read(fact: FactBase[Any], **arguments: Any) -> Any:
    """Return a fact of this machine."""
    command = fact.command(**arguments).get_raw_value()  # type: ignore[union-attr]
    done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=True)
    return fact.process(done.stdout.splitlines())


@pytest.mark.parametrize("transport", ["ssh", "tls"])
@pytest.mark.parametrize("platform", PLATFORMS)
def test_every_file_of_a_deploy_is_removed(platform: str, transport: str) -> None:
    """A new file needs a pattern in operations/procedures/leaving/traces.py."""
    cluster = cluster_with()
    node = Node(cluster, cluster.hosts[0], harness.PLATFORMS[platform])
    parts = traces.of(node).values()
    managed = [pattern for part in parts for pattern in part.managed]
    own = [pattern for part in parts for pattern in part.own]
    own += [  # other operations remove these
        DIRECTORY, HOME, firewalld.POLICY, ALERTMANAGER_CONFIG, *LEFT_BY["haproxy"],
        f"{node.platform.postgres_home}/.ssh", f"{cluster.postgresql.data_dir}.restore",
    ]  # fmt: skip
    left = {
        path
        for (_, path), text in written(platform, transport).items()
        if not any(fnmatch(path, pattern) or fnmatch(path, f"{pattern}/*") for pattern in own)
        and not (HEADER in text and any(fnmatch(path, pattern) for pattern in managed))
    }
    assert left == set()


def test_a_file_without_the_header_is_not_ours(tmp_path: Path) -> None:
    (tmp_path / "pgha-ours").write_text(f"#!/bin/sh\n# {HEADER}: …\n")
    (tmp_path / "pgha-theirs").write_text("#!/bin/sh\n")
    found = read(MatchingPaths(), patterns=[f"{tmp_path}/none*"], managed=[f"{tmp_path}/pgha-*"])
    assert found == [f"{tmp_path}/pgha-ours"]


def test_a_link_matches_after_its_target_is_gone(tmp_path: Path) -> None:
    (tmp_path / "pgha_disks.prom").symlink_to(tmp_path / "gone")
    assert read(MatchingPaths(), patterns=[f"{tmp_path}/*"]) == [f"{tmp_path}/pgha_disks.prom"]


def test_units_follow_from_their_files() -> None:
    names = ["etcd.service.d/pgha.conf", "pgha-check@.service", "pgha-check@verify.timer",
             "pgbouncer.service.d/exporter.conf", "pgha-check@.service.pgha-new"]  # fmt: skip
    paths = [*(f"/etc/systemd/system/{name}" for name in names), "/usr/local/bin/pgha-check"]
    assert traces.units(paths) == ["etcd.service", "pgha-check@.service", "pgha-check@verify.timer"]


def test_only_this_servers_part_of_a_tablespace_is_deleted(tmp_path: Path) -> None:
    for name in ("data/pg_tblspc", "far/PG_18_202506291/5", "far/PG_17_202406281", "other/file"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "data/PG_VERSION").write_text("18\n")
    (tmp_path / "data/pg_tblspc/16400").symlink_to(tmp_path / "far")
    (tmp_path / "data/link").symlink_to(tmp_path / "other")
    subprocess.run(["sh", "-c", services.EMPTY, f"{tmp_path}/data/"], check=True)
    left = sorted(str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*"))
    assert left == ["data", "far", "far/PG_17_202406281", "other", "other/file"]


def test_only_this_clusters_backups_are_set_aside(tmp_path: Path) -> None:
    for name in ("archive/shop", "backup/shop", "backup/other"):
        (tmp_path / name).mkdir(parents=True)
    subprocess.run(["sh", "-c", MOVE, "sh", "shop", "old", f"{tmp_path}/"], check=True)
    left = sorted(str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*"))
    assert left == [
        "backup", "backup/other", "old", "old/archive", "old/archive/shop", "old/backup",
        "old/backup/shop",
    ]  # fmt: skip


def test_the_files_of_a_deploy_name_the_other_hosts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    files = written("debian")
    (tmp_path / "patroni").write_text(files["node1", PATRONI["debian"]])
    (tmp_path / "haproxy").write_text(files["haproxy", haproxy.CONFIG])
    (tmp_path / "leaving").write_text("leaving node4 10.0.0.14\n")
    monkeypatch.setattr(membership, "FILES", f"{tmp_path}/*")
    assert read(membership.ConfiguredHosts()) == [
        ListedHost("haproxy", "haproxy", "10.0.0.31"),
        *(ListedHost("postgres", f"node{n}", f"10.0.0.1{n}") for n in (1, 2, 3)),
        ListedHost("leaving", "node4", "10.0.0.14"),
    ]


# --- packages and accounts --------------------------------------------------------------------

SOFTWARE = ["firewalld", "curl", "haproxy", "keepalived"]


def test_without_a_footprint_the_log_of_apt_decides() -> None:
    assert guess(SOFTWARE, ["firewalld", "haproxy"], ["haproxy"]) == Footprint(
        ["firewalld", "haproxy"], ["haproxy"], []
    )


def test_without_that_log_general_tools_stay() -> None:
    assert guess(SOFTWARE, ["prometheus"], []) == Footprint(
        ["haproxy", "keepalived", "prometheus"], [], [FIREWALL]
    )


def test_an_account_goes_only_with_the_packages_that_brought_it() -> None:
    own = Footprint(["haproxy", "etcd-server", "pgbackrest"], ["etcd", "haproxy", "prometheus"])
    assert unneeded(own, installed=["etcd-server"]) == ["haproxy"]
