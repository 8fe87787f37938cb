"""day2/drill.py on a real cluster."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.support import testbed as bed


@pytest.fixture
def reports() -> Iterator[set[Path]]:
    """The reports that existed before the test; new ones are removed after it."""
    before = set(bed.ROOT.glob("drill-*"))
    yield before
    for path in set(bed.ROOT.glob("drill-*")) - before:
        path.unlink()


def drill(*arguments: str) -> bed.Run:
    return bed.pyinfra("day2/drill.py", "-y", "--data", *arguments)


@pytest.mark.long
def test_drill_reports_a_crash_of_postgresql(cluster: None, reports: set[Path]) -> None:
    run = drill("fault=postmaster-killed", "--data", "confirm=pgha")
    assert run.code == 0, run.stderr[-4000:]
    html, document = (path.read_text() for path in sorted(set(bed.ROOT.glob("drill-*")) - reports))
    (trial,) = json.loads(document)["drills"]
    assert trial["acknowledged"] > 0
    assert trial["outage"] > 0.1
    assert not any(trial["violations"].values())
    assert "<svg" in html
    for name, secret in bed.secret_lines().items():
        assert secret not in html + document + run.stdout + run.stderr, name
    assert bed.sql(bed.primary(), "\\c app\nSELECT to_regclass('pgha_drill') IS NULL") == "t"


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (("fault=postmaster-killed", "--data", "confirm=other"), "nothing was changed"),
        (("fault=primary-killed", "--data", "confirm=pgha"), "is not a fault for drills"),
        (("confirm=pgha",), "no fault was given"),
    ],
    ids=["wrong confirmation", "fault that needs repair", "no fault"],
)
def test_drill_refuses_to_start(
    cluster: None, reports: set[Path], arguments: tuple[str, ...], problem: str
) -> None:
    before = bed.members()
    run = drill(*arguments)
    assert run.code == 1
    assert problem in run.stderr
    assert "HINT" in run.stderr
    assert bed.members().keys() == before.keys()
    assert bed.healthy()
