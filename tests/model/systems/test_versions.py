"""Versions of programs: comparing them, and refusing those that are too old."""

import pytest

from pgha.model.errors import ClusterError
from pgha.model.systems.platforms import RELEASES, Platform
from pgha.model.systems.versions import Feature, Program, numbers, refuse_old

DEBIAN = Platform("debian", "trixie", 18)


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("4.1.5-2~deb13u1", (4, 1, 5)),
        ("1:2.3.3-1", (2, 3, 3)),
        ("17.12-0+deb13u1", (17, 12)),
        ("19~rc1-1", (19,)),
        ("3.2.8-1PGDG.rhel8", (3, 2, 8)),
        ("", ()),
    ],
)
def test_packaging_is_no_part_of_a_version(version: str, expected: tuple[int, ...]) -> None:
    assert numbers(version) == expected


def test_every_feature_is_newer_than_the_oldest_supported_version() -> None:
    for feature in Feature:
        assert not feature.is_in(feature.program.oldest), feature
        assert feature.is_in(feature.since[-1])


@pytest.mark.parametrize(
    ("version", "is_fixed"),
    [
        ("1.24.1-1", False),
        ("1.24.1-1+deb13u2", False),
        ("1.24.1-1+deb13u3", True),
        ("1.25.1-1", False),
        ("1.26.0-6", False),
        ("1.26.1-1.pgdg13+1", True),
    ],
)
def test_an_update_of_debian_has_a_fix_without_a_new_version(version: str, is_fixed: bool) -> None:
    assert Feature.SAFE_LOGIN.is_in(version) == is_fixed


def test_a_newer_postgresql_can_need_a_newer_program() -> None:
    installed = {Program.PGBACKREST.package(DEBIAN): "2.54.2-1"}
    refuse_old("node1", Platform("debian", "trixie", 17), installed)
    with pytest.raises(ClusterError, match=r"needs pgBackRest 2\.55 or newer"):
        refuse_old("node1", DEBIAN, installed)


def test_a_pgbouncer_that_would_lose_prepared_statements_is_refused() -> None:
    refuse_old("haproxy", DEBIAN, {"pgbouncer": "1.22.0-1build4"})
    with pytest.raises(ClusterError, match=r"needs PgBouncer 1\.22 or newer"):
        refuse_old("haproxy", DEBIAN, {"pgbouncer": "1.21.0-1.pgdg120+1"})


def test_packages_of_other_programs_are_ignored() -> None:
    refuse_old("node1", DEBIAN, {"firewalld": "0.1", "postgresql-17": "17.1"})


def test_unlisted_releases_are_not_supported() -> None:
    system = Platform("debian", "questing", 18).system
    assert (system.name, system.support) == ("Debian or Ubuntu questing", "not supported")
    assert next(iter(RELEASES.values())).support == "tested"


@pytest.mark.parametrize(
    ("release", "version", "names"),
    [
        ("9", 18, {"python3.12", "pgaudit_18", "postgis36_18"}),
        ("8", 15, {"python3.12", "pgaudit17_15"}),
        ("10", 19, {"python3", "postgis37_19"}),
    ],
)
def test_packages_whose_names_depend_on_a_version(release, version, names):
    platform = Platform("el", release, version)
    assert names <= {*platform.packages(frozenset(["pgbackrest"]), False, ["pgaudit", "postgis"])}
