"""pgha's options of pytest, which pyproject.toml loads as a plugin.

The tests read each option from its variable: PGHA_SEED for --seed. So either can be set, and the
programs that a test starts have the same value.
"""

import os
import zlib

import pytest

from tests import shards

VALUES = {
    "seed": "repeat the random choices of an earlier run",
    "rounds": "the number of rounds of faults, or of generated access rules",
    "round": 'run only these rounds of a seed, such as "17 42"',
    "faults": '"every" injects each fault, instead of a few',
    "only": 'inject only these faults, such as "a b"',
    "sample": 'of similar cases, try "all", or the third that this seed selects',
    "part": "run one part of a module that is too long for a shard, such as 1/3",
    "matrix": '"whole" runs every command in every simulated state',
    "base": "what the hosts run, such as forky or el9",
    "release": "deploy this commit instead of the working tree",
    "patroni": "inject the faults with this version of Patroni from PyPI",
    "records": "append the result of each fault to this file",
    "scale": "add pgbench's tables of this scale to the cluster",
    "megabytes": "the size of the imported database",
    "minutes": "how long the disturbances of the early failover last",
    "outage-minutes": "how long the bucket is unreachable",
    "changes": "how often the primary changes under logical replication",
    "cases": "the number of generated accidents",
    "tables": "a regular expression for tables of PostgreSQL's regression database",
    "postgres-bin": "the folder of PostgreSQL's programs, for tests without hosts",
}
SWITCHES = {
    "keep": "test on the containers that run, not on a snapshot",
    "third": "run the third of the tests whose turn it is, by the counter in tests/suites.toml",
    "write": "write the output of commands into the manual",
}


def variable(option: str) -> str:
    return f"PGHA_{option.upper().replace('-', '_')}"


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("pgha")
    for option, text in VALUES.items():
        name = variable(option)
        group.addoption(f"--{option}", dest=name, help=text)
    for option, text in SWITCHES.items():
        name = variable(option)
        group.addoption(
            f"--{option}", dest=name, action="store_const", const="1", help=f"{text} ({name}=1)"
        )


def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Set the variables before the first conftest.py imports a module that reads them."""
    for name in map(variable, VALUES | SWITCHES):
        if value := getattr(early_config.known_args_namespace, name):
            os.environ[name] = value


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Apply --third. A test's name decides about its turn, so a new test moves no other one."""
    if os.environ.get(variable("third")):
        turn = shards.read().counter % 3
        items[:] = [item for item in items if zlib.crc32(item.nodeid.encode()) % 3 == turn]
