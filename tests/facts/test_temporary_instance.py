"""The log of a service, and a temporary instance that tests PostgreSQL's parameters."""

import shlex

import pytest

from pgha.agents.findings.memory import HostMemory
from pgha.facts.parameters import TemporaryInstance, start_script
from pgha.facts.services import LastError
from pgha.model.systems.logs import Cause


def test_last_error() -> None:
    fact = LastError()
    assert fact.default() == Cause()
    command = str(fact.command(unit="patroni", seconds=300))
    assert "--since -300s -u patroni" in command
    fatal = "2026-12-17 20:59:18.199 UTC [265] FATAL:  data directory has wrong ownership"
    assert fact.process([fatal]) == Cause("data directory has wrong ownership", is_fatal=True)


HOST = ["MemTotal:  8192000 kB", "CommitLimit:  4096000 kB", "HugePages_Total:   10"]


def test_temporary_instance_starts() -> None:
    output = [*HOST, "overcommit 2", "shared_memory_size 143",
              "shared_memory_size_in_huge_pages 72", "started"]  # fmt: skip
    assert TemporaryInstance().process(output) == {
        "error": Cause(), "rule": "", "memory_mib": 143, "huge_pages": 72,
        "host": HostMemory(total_mib=8000, commit_limit_mib=4000, huge_pages=10),
    }  # fmt: skip


@pytest.mark.parametrize(
    ("lines", "problem"),
    [
        (["FATAL:  no such library", "postgres: stopped"], "no such library"),
        (["postgres: max_connections is too low"], "postgres: max_connections is too low"),
    ],
)
def test_temporary_instance_does_not_start(lines: list[str], problem: str) -> None:
    result = TemporaryInstance().process([*HOST, "overcommit 0", *lines])
    assert result is not None
    assert result["error"].problem == problem
    assert result["host"].commit_limit_mib is None


def test_an_invalid_access_rule_is_found() -> None:
    lines = [*HOST, "overcommit 0", 'rule unrecognized option name: "ldapservr"', "started"]
    result = TemporaryInstance().process(lines)
    assert result is not None
    assert (result["error"], result["rule"]) == (Cause(), 'unrecognized option name: "ldapservr"')


def test_a_parameter_reaches_the_temporary_instance_as_it_is() -> None:
    value = """it's "100 %" $HOME"""
    script = start_script("/usr/bin", 5432, {"search_path": value}, [])
    options = next(line for line in script.splitlines() if "postgres -D" in line)
    assert f"search_path={value}" in shlex.split(options)
    words = shlex.split(next(line for line in script.splitlines() if "pg_ctl" in line))
    assert f"search_path={value}" in shlex.split(words[words.index("-o") + 1])
