"""A cluster of release 0.3.0 can fail over after each step of the deploy that updates it."""

import re
import subprocess
from dataclasses import replace
from random import Random

import pytest

from pgha.chaos.catalogue import FAULTS
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.testbed import control
from tests.testbed.hosts import STATE

pytestmark = pytest.mark.long
RELEASE, MOST_STEPS = "c25e9d6c", 30
# The phase patroni begins with these. The second one is needed only once.
BEFORE_THE_GATE = ("Write the ID of the secrets", "Add the ID to the secrets")


@pytest.fixture(scope="module", autouse=True)
def released():
    states.enter_installed()
    command = bed.command("deploy.py", "-y")
    subprocess.run(command, cwd=control.release(RELEASE), check=True, timeout=deadlines.DEPLOY)


def take_one_step(*options):
    """Kill a deploy after its first operation that changes a host; return that one's name or ""."""
    command, name, has_changed, log = bed.command("deploy.py", "-y", *options), "", False, []
    with subprocess.Popen(command, cwd=bed.ROOT, stderr=subprocess.PIPE, text=True) as deploy:
        for line in deploy.stderr or ():
            log.append(line)
            if bed.STARTING in line and has_changed:
                deploy.kill()
                return name
            name = line.partition(bed.STARTING)[2].strip() or name
            has_changed |= bool(re.search(r"\] +Success", line))
    assert deploy.returncode == 0, "".join(log[-40:])
    return ""


def lose_the_primary(step):
    """Its host starts again with the files that the killed deploy has left."""
    plan, folder = replace(control.load_plan(bed.NAME), nodes={}), STATE / "released_failover"
    trial = control.run_trial(bed.NAME, FAULTS["primary-killed"], Random(), plan, folder)
    print(f"{step}: {trial}")
    assert trial.passed, f"after {step}: {trial}\nlogs: {folder}"


def test_members_with_different_versions_of_the_gate():
    """The survivors have one version each. In the second failover, both have the new one."""
    for count in (1, 2):
        replicas = [name for name in bed.NODES if name != bed.primary()]
        options = ["--data=phases=patroni", *(f"--limit={n}" for n in replicas[:count])]
        step = take_one_step(*options)
        for earlier in BEFORE_THE_GATE:
            if step == earlier:
                step = take_one_step(*options)
        assert "gate" in step
        lose_the_primary(f"{step} on {count} of 2 replicas")


def test_each_further_step():
    steps = []
    while step := take_one_step():
        steps.append(step)
        assert len(steps) < MOST_STEPS, steps
        lose_the_primary(step)
    assert len(steps) > 3
    assert bed.pyinfra("verify.py", "-y").code == 0
