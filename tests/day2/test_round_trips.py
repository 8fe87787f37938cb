"""Each command costs a round trip, so a new fact belongs in a list that is read together."""

import pytest

from tests.support.scripts import simulate

# On real hosts, a deploy reads all files in advance, and checks that pass read no log.
ONLY_HERE = ("FilesAndUnits", "LastError")
# The host that answers first also gets this one.
ON_ANY_HOST = ("HostRecord",)


@pytest.mark.parametrize(
    ("script", "result", "limits"),
    [
        ("day2/status.py", "Last backup", {"node1": 2, "node3": 2, "haproxy": 2, "pgbackrest": 2}),
        # These members have no dynamic configuration, so a check reads it again.
        ("verify.py", "certificates", {"node1": 12, "node3": 7, "haproxy": 8, "pgbackrest": 5}),
        # These hosts lack their packages, so this includes the plan of an installation.
        ("day2/drift.py", "Configure", {"node1": 13, "node3": 14, "haproxy": 8, "pgbackrest": 9}),
    ],
)
def test_a_host_gets_few_commands(script, result, limits, secrets_file, tmp_path):
    run = simulate(script, secrets=secrets_file, reads=str(tmp_path / "reads"))
    assert result in run.output, run.stderr[-1500:]
    lines = [line.split() for line in (tmp_path / "reads").read_text().splitlines()]
    for host, limit in limits.items():
        facts = [
            fact for name, fact in lines if name == host and fact not in ONLY_HERE + ON_ANY_HOST
        ]
        assert 0 < len(facts) <= limit, (host, facts)
