"""clone.py on five @fake hosts: its summary, and refusals before any change."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from pgha.model.errors import ClusterError
from tests.support.clusters import READER, SOURCE, cluster_with
from tests.support.matrix import RESTORING, USES, Condition, run_cell
from tests.support.scripts import TARGET, Run, data, refused, restore


def clone(*arguments: str, secrets: Path, situation: str = "", has_source: bool = True) -> Run:
    source = data(clone_source=json.dumps(SOURCE)) if has_source else []
    options = (*source, *data(target=TARGET), *arguments)
    return restore(*options, secrets=secrets, situation=situation, script="day2/clone.py")


def test_a_dry_run_prints_the_summary(secrets_file: Path) -> None:
    run = clone("--dry", secrets=secrets_file, situation="another_database")
    assert run.code == 0, run.stderr
    for line in (
        "Clone of shop into pgha to time 2026-03-01 11:00:00.000000+00",
        "  replaces     another database, which is running now",
        "  from         backup 20260301-010000F (2026-03-01 01:01:00 UTC) of shop at 10.0.2.41",
        # The only host that can read the source, whether it is the primary or not.
        "  primary      @fake/node1; the replicas are re-created from it",
        "  lost         everything in this cluster; only the old data still has it",
        "  note         roles that only the original has are locked, and lose their passwords",
    ):
        assert line in run.stderr.splitlines()


def test_refuses_without_a_source(secrets_file: Path) -> None:
    error = refused(clone("--dry", secrets=secrets_file, has_source=False))
    assert "clone_source is not set" in error


def test_refuses_the_name_of_the_original_as_confirmation(secrets_file: Path) -> None:
    error = refused(clone("-y", *data(confirm="shop"), secrets=secrets_file))
    assert "cluster pgha was not confirmed" in error


def test_an_unreadable_source_is_reported_with_the_settings_that_open_it(
    secrets_file: Path,
) -> None:
    error = refused(clone("--dry", secrets=secrets_file, situation="source_unreadable"))
    assert "@fake/node1 cannot read backups of shop at 10.0.2.41" in error
    assert '"address": "10.0.0.11", "key": "ssh-ed25519 Knode1"}]' in error


@pytest.mark.parametrize(
    ("situation", "problem"),
    [
        ("main_unreadable", "repository main could not be read"),
        ("main_without_stanza", "repository main has no stanza"),
    ],
)
def test_refuses_without_a_repository_for_the_clones_own_backups(
    situation: str, problem: str, secrets_file: Path
) -> None:
    assert problem in refused(clone("--dry", secrets=secrets_file, situation=situation))


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("source", SOURCE | {"stanza": "Shop"}, "clone_source.stanza cannot be 'Shop'"),
        ("source", SOURCE | {"address": "shop"}, "clone_source.address cannot be 'shop'"),
        ("source", SOURCE | {"host_key": "x"}, "clone_source.host_key cannot be 'x'"),
        ("readers", [READER | {"key": 'x" y'}], "clone_readers cannot be 'x\" y'"),
        ("readers", [READER | {"key": "ssh-ed25519 AAAA\nssh-ed25519 BBBB"}], "clone_readers"),
        ("readers", [READER | {"name": "a b"}], "clone_readers cannot be 'a b'"),
        ("readers", [READER | {"address": "10.0.1.0/24"}], "clone_readers cannot be"),
    ],
)
def test_refuses_invalid_settings(name: str, value: Any, problem: str) -> None:
    with pytest.raises(ClusterError) as error:
        cluster_with(**{f"clone_{name}": value})
    assert problem in str(error.value)
    assert "docs/clone.md" in str(error.value)


# --- after a break-in -------------------------------------------------------------------------

EARLIER = {"origin": "shop", "as_of": "2026-03-01 11:00:00+00"}
PLANS = {name: plan | EARLIER for name, plan in RESTORING["plans"].items()}
NAMED = [("role app", "LOGIN", True), ("role replicator", "REPLICATION", True)]
PLANTED = [("role app", "SUPERUSER", True), ("role e\x1bve", "its objects and privileges", False)]
LIST = """Not in the settings, and removed or disabled:
  role app: SUPERUSER
Not in the settings, and kept:
  role e\\x1bve: its objects and privileges
"""


@pytest.mark.parametrize(
    ("mark", "findings", "text", "starts"),
    [
        ("reached", NAMED + PLANTED, LIST, False),
        ("promoted", NAMED + PLANTED, LIST, True),
        ("reached", NAMED, "is done", True),
        ("reached", None, "could not read the roles and jobs", False),
    ],
    ids=["first run", "second run", "nothing to review", "no list"],
)
def test_an_earlier_state_starts_only_in_a_run_that_has_begun_with_the_list(
    mark: str, findings: Any, text: str, starts: bool, secrets_file: Path, tmp_path: Path
) -> None:
    progress = {"marks": {"node1": mark}, "moved": {"node1": ["/data/pgdata.restored"]}}
    state = Condition(fields={"plans": PLANS, "findings": findings, **progress})
    run, changes = run_cell(USES["clone"], state, secrets_file, tmp_path)
    assert text in run.output
    has_started = any("systemctl enable --now patroni" in line for line in changes)
    assert (run.code == 0, has_started) == (starts, starts), run.output


def test_a_quarantine_needs_no_other_host(secrets_file: Path, tmp_path: Path) -> None:
    others = Condition(fields={"down": ["node1", "node2", "node3", "haproxy"]})
    run, changes = run_cell(USES["quarantine"], others, secrets_file, tmp_path)
    assert run.code == 0, run.output
    assert "no route to host" not in run.output
    assert "authorized_keys" in changes[-1]


def test_another_time_does_not_continue_a_clone(secrets_file: Path, tmp_path: Path) -> None:
    earlier = replace(USES["clone"], line="clone latest --as-of 2026-03-01T10:00Z --confirm pgha")
    run, changes = run_cell(earlier, Condition(fields={"plans": PLANS}), secrets_file, tmp_path)
    assert "a clone to latest is unfinished" in run.output
    assert (run.code, changes) == (1, [])
