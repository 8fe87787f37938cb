"""Common drivers work on each port, and again after a switchover."""

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.drivers import COMMANDS, PORTS, install, read_until, start

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def outputs(deployed: None) -> dict[tuple[str, str], str]:
    """What each application printed, before and after a switchover."""
    install(bed.on("haproxy", "cat /etc/pgha/ca.crt"))
    with bed.connect(bed.RW) as connection:
        connection.execute("CREATE TABLE IF NOT EXISTS visits (at timestamptz DEFAULT now())")
    running = {(driver, port): start(driver, port) for driver in COMMANDS for port in PORTS}
    printed = {key: read_until("ready", process.stdout) for key, process in running.items()}
    switchover = bed.pyinfra("day2/switchover.py", "-y")
    for key, process in running.items():
        printed[key] += process.communicate("\n", deadlines.COMMAND)[0]
    assert switchover.code == 0, switchover.stderr[-4000:]
    return printed


@pytest.mark.parametrize("port", PORTS)
@pytest.mark.parametrize("driver", COMMANDS)
def test_an_application_works_before_and_after_a_switchover(
    outputs: dict[tuple[str, str], str], driver: str, port: str
) -> None:
    assert outputs[driver, port].splitlines()[:1] == ["ready"], outputs[driver, port]
    assert outputs[driver, port].splitlines()[-1] == "done", outputs[driver, port]
