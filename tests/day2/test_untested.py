"""Plans name the versions that pgha is not tested with. The simulated hosts have Patroni 99."""

import pytest

from pgha.model.systems import versions
from pgha.model.systems.platforms import Platform
from tests.support.scripts import simulate


@pytest.mark.parametrize(("script", "version"), [("deploy.py", "99"), ("day2/upgrade.py", "99.1")])
def test_a_plan_warns_once(script, version, secrets_file):
    run = simulate(script, "--dry", secrets=secrets_file, updates=["patroni"])
    assert run.output.count(f"Warning: Patroni {version} is newer than ") == 1


@pytest.mark.parametrize(
    ("version", "packages", "count"),
    [
        (19, {"postgresql-19": "19.99-1", "patroni": "4.1.99-1"}, 0),
        (20, {"postgresql-20": "20~beta1-1", "patroni": "4.2.0-1"}, 2),
        (18, {"pgbouncer": "1.26.2-1"}, 0),
        (18, {"pgbouncer": "1.27.0-1"}, 1),
        (18, {}, 0),
    ],
)
def test_only_a_newer_series_is_untested(version, packages, count):
    assert len(versions.untested(Platform("debian", "trixie", version), packages)) == count
