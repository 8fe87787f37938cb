"""What two sites share, and what they must not."""

import os
import subprocess
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest

from pgha.agents.site_guard.lag import Lag
from pgha.facts.sites import Sites
from pgha.model import sites
from pgha.model.cluster import ARCHIVE_PUSH, MARK_RECEIVED
from pgha.model.errors import ClusterError
from pgha.model.postgres import access, patroni_config, pools
from pgha.model.secrets import PASSWORDS, rotate
from pgha.operations import checks, haproxy
from pgha.operations.checks import site as check
from pgha.operations.checks.result import Readings
from pgha.operations.pgbackrest import hosts
from tests.support import harness
from tests.support.clusters import SECRETS, cluster_with, other_site
from tests.support.rendered import BARE, HAPROXY_CFG, sections
from tests.support.sites import FIRST, LOST, OWN, SECOND, THEIRS, site


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"cluster_name": "lyon"}, "both sites have the cluster_name lyon"),
        ({"addresses": {"node2": "10.1.0.31"}}, "node2 has the address of lyon-haproxy"),
        (
            {"groups": {"Lyon_node1": ["postgres"]}, "addresses": {"Lyon_node1": "10.0.0.14"}},
            "Lyon_node1 has the name of the host lyon-node1",
        ),
        ({"cluster_standby_of": "../rome"}, "are both set"),
    ],
)
def test_clusters_that_cannot_be_a_pair_are_refused(changes, problem):
    with pytest.raises(ClusterError, match=problem):
        cluster_with(cluster_standby="../lyon", **changes)


def test_settings_of_the_database_must_be_the_same():
    other = other_site(postgresql_version=17, postgresql_parameters={"wal_level": "logical"})
    assert sites.differences(FIRST) == []
    assert sites.differences(replace(FIRST, other=other)) == [
        "postgresql_version", "postgresql_parameters.wal_level",
    ]  # fmt: skip


def test_the_second_site_takes_the_passwords_of_the_database_only():
    theirs = rotate(SECRETS, [*PASSWORDS, "app"])
    taken = sites.with_shared_passwords(SECOND, SECRETS, theirs)
    assert (taken.replication, taken.roles) == (theirs.replication, theirs.roles)
    assert (taken.etcd_root, taken.rest_api) == (SECRETS.etcd_root, SECRETS.rest_api)
    assert taken.generation == SECRETS.generation + 1
    assert sites.with_shared_passwords(SECOND, taken, theirs) == taken
    assert sites.with_shared_passwords(FIRST, SECRETS, theirs) == SECRETS
    assert (
        sites.with_shared_passwords(FIRST, replace(SECRETS, roles={}), theirs).roles == theirs.roles
    )


def test_only_a_new_second_site_follows_and_no_deploy_changes_a_role():
    assert "standby_cluster" not in patroni_config.bootstrap_configuration(FIRST)
    following = patroni_config.bootstrap_configuration(SECOND)
    assert following["standby_cluster"]["host"] == "10.1.0.11,10.1.0.12,10.1.0.13"
    promoted = {key: value for key, value in following.items() if key != "standby_cluster"}
    for live in (following, promoted | {"pgha_site": following["pgha_site"] | {"term": 7}}):
        assert patroni_config.merge_settings(live, SECOND).patch == {}


def test_the_other_site_reaches_postgresql_but_not_etcd():
    rules = {rule.port: rule.sources for rule in FIRST.firewall_rules(FIRST.host("node1"))}
    assert {"10.1.0.11/32", "10.1.0.31/32"} <= {*rules[5432]} & {*rules[8008]}
    assert rules[8433] == ("10.1.0.41/32",)
    assert not [source for source in (*rules[2379], *rules[2380]) if source.startswith("10.1.")]
    assert "hostssl replication replicator 10.1.0.12/32 scram-sha-256" in access.pg_hba(FIRST)
    assert pools.connection_limit(FIRST) == pools.connection_limit(cluster_with()) // 2


def test_haproxy_forwards_only_without_a_primary_of_its_own():
    case = {"cluster": {"cluster_standby": "../lyon"}, "host": "haproxy", "facts": BARE}
    config = sections(harness.run(haproxy.configure, case).files[HAPROXY_CFG])
    rule = "use_backend other_site if { nbsrv(primary_now) eq 0 } { nbsrv(other_site) eq 1 }"
    assert rule in config["listen rw"]
    assert "ca-file /etc/pgha/sites.crt" in config["listen other_site"][-1]


def archived(tmp_path: Path, slot: str = "pgha_site") -> str:
    """Run archive_command at a following site, and return the arguments of pgBackRest."""
    case = {"cluster": {"cluster_standby": "../lyon"}, "facts": BARE}
    script = harness.run(hosts.configure_database_host, case).files[ARCHIVE_PUSH]
    script = script.replace(MARK_RECEIVED, "echo marked >>pushed")
    (tmp_path / "push").write_text(script.replace("/run/postgresql", str(tmp_path)))
    (tmp_path / "standby.signal").touch()
    (tmp_path / "postgresql.conf").write_text(f"primary_slot_name = '{slot}'\n")
    (tmp_path / "pushed").write_text("")
    (tmp_path / "pgbackrest").write_text('#!/bin/sh\necho "$@" >>pushed\n')
    (tmp_path / "pgbackrest").chmod(0o755)
    environment = {"PATH": f"{tmp_path}:/usr/bin:/bin"}
    subprocess.run(["sh", "push", "pg_wal/1"], cwd=tmp_path, env=environment, check=True)
    return (tmp_path / "pushed").read_text()


@pytest.mark.parametrize(("slot", "pushes"), [("pgha_site", True), ("node2", False)])
def test_only_the_leader_of_a_following_site_archives(tmp_path: Path, slot, pushes):
    assert bool(archived(tmp_path, slot)) == pushes


def test_the_leader_archives_what_pg_rewind_has_copied(tmp_path: Path):
    start = tmp_path / "postmaster.opts"
    start.touch()
    os.utime(start, (0, 0))
    assert "marked" in archived(tmp_path)
    assert "marked" not in archived(tmp_path)
    os.utime(start, (2**31, 2**31))
    assert "marked" in archived(tmp_path)


def trusting(role, ca, **options):
    return site(role, trusts=sites.fingerprint(ca), **options)


@pytest.mark.parametrize(
    ("other", "lag", "status", "evidence"),
    [
        (trusting("standby_leader", OWN), Lag([(1, 9)], 9), "ok", "pgha accepts writes, lyon fol"),
        (trusting("standby_leader", ""), Lag(), "warning", "lyon does not have the other site's"),
        (trusting("standby_leader", OWN), Lag([(1, 8), (12, 9)], 8), "failed", "1 B, 11 s"),
        (trusting("standby_leader", OWN, streams=False), Lag(), "failed", "does not stream on m1"),
        (trusting("primary", OWN), Lag(), "failed", "both sites accept writes"),
        (LOST, Lag(), "failed", "lyon does not answer"),
    ],
)
def test_check(other, lag, status, evidence):
    outcome = check.evaluate(FIRST, Sites(trusting("primary", THEIRS), other, lag), OWN)
    assert outcome.status == status
    assert evidence in outcome.evidence


@pytest.mark.parametrize(
    ("first", "status"), [(trusting("standby_leader", OWN), "ok"), (LOST, "failed")]
)
def test_the_check_waits_for_a_lag_but_not_for_a_lost_site(first, status):
    own, other = trusting("primary", THEIRS), trusting("standby_leader", OWN)
    readings = [(first, Lag([(1, 8), (16, 1 << 24)], 8)), (other, Lag([(20, 1 << 24)], 1 << 24))]
    (row,) = (each for each in checks.CHECKS if each.name == "site")
    row = replace(row, collect=lambda *_: (Sites(own, *readings.pop(0)), OWN))
    collected = Readings(dict)
    case = {"cluster": {"cluster_standby": "../lyon"}}
    with patch("pgha.operations.checks.time.sleep"):
        harness.run(
            checks.run_checks, case | {"arguments": {"checks": [row], "readings": collected}}
        )
    assert check.evaluate(FIRST, *collected["site"]["node1"]).status == status
