"""The commands for a host with ufw and many networks."""

from pgha.operations import firewall
from tests.support import harness, many_rules

LONGEST_ARGUMENT = 128 * 1024  # MAX_ARG_STRLEN of Linux


def test_each_command_fits_into_an_argument_of_the_shell() -> None:
    state = {
        "paths": "desired",
        "but": {"/usr/sbin/ufw": {}},
        "units": {"pgha-firewall.service": "running"},
    }
    case = {
        "cluster": many_rules.settings("three networks", 1000),
        "facts": {"FilesAndUnits": state, "UfwRules": {}},
    }
    lines = [*map(harness.line_of, harness.run(firewall.configure, case).commands)]
    assert "".join(lines).count("/24 to any port 5432") == 3000
    assert max(map(len, lines)) < LONGEST_ARGUMENT
