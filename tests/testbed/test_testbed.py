"""Where test hosts get their packages from, without containers."""

import runpy
from pathlib import Path

import pytest

from pgha.model.inventory.validation import build_cluster
from tests.support.clusters import DEFAULTS, ROOT, five_hosts
from tests.testbed import engine, system
from tests.testbed.system import DEBIAN_MIRROR, System

PLAIN, LOCAL = System("debian13", "distribution", 17), System("debian13", "pgdg", 18, DEBIAN_MIRROR)


@pytest.mark.parametrize(
    ("package", "is_reachable", "expected"),
    [
        ("postgresql-18_18.6-3_amd64.deb", False, LOCAL),
        ("postgresql-18_18.6-3_arm64.deb", True, System("debian13", "pgdg", 18)),
        ("postgresql-18_18.6-3_arm64.deb", False, PLAIN),
        ("README.md", False, PLAIN),
    ],
)
def test_debian_13_prefers_local_packages_to_pgdg_and_that_to_its_own(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    package: str,
    is_reachable: bool,
    expected: System,
) -> None:
    (tmp_path / package).touch()
    monkeypatch.setattr(system, "LOCAL_PACKAGES", tmp_path)
    monkeypatch.setattr("platform.machine", lambda: "x86_64")
    monkeypatch.setattr(system, "pgdg_responds", lambda: is_reachable)
    assert system.choose("debian13") == expected


def test_local_packages_are_used_without_a_look_at_pgdg(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system, "has_local_packages", lambda: True)
    monkeypatch.setattr(system, "pgdg_responds", lambda: pytest.fail("PGDG was contacted"))
    assert system.choose("debian13") == LOCAL


def test_the_system_is_kept_for_later_commands(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(system, "STATE", tmp_path)
    with pytest.raises(engine.TestbedError, match="the testbed pgha has no hosts"):
        system.system_of("pgha")
    system.record("pgha", LOCAL)
    assert system.system_of("pgha") == LOCAL


@pytest.mark.parametrize("base", ["debian13", "debian13-pg17", "forky", "el8", "rockylinux:9"])
def test_the_settings_of_the_hosts_are_valid(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, base: str
) -> None:
    monkeypatch.setattr(system, "STATE", tmp_path)
    monkeypatch.setattr(system, "has_local_packages", lambda: True)
    monkeypatch.setenv("PGHA_TESTBED", "pgha")
    system.record("pgha", system.choose(base))
    settings = runpy.run_path(str(ROOT / "inventories" / "group_data" / "docker.py"))
    del settings["haproxy_virtual_ip"]  # the hosts have addresses of another network
    packages = build_cluster(
        five_hosts(**{name: value for name, value in settings.items() if name in DEFAULTS})
    ).packages
    mirrors = {"debian13": packages.pgdg_apt_url, "el8": packages.pgdg_yum_url}
    if base in mirrors:
        assert mirrors[base].endswith("/pgdg")
