"""The results of the health checks."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

from pgha.facts.findings import MemberFindings
from tests.e2e.support import testbed as bed


def verify(*options: str) -> tuple[int, dict[str, str]]:
    """Run the health checks; return the exit status and the result of each check by name."""
    run = bed.pyinfra("verify.py", "-y", "--data", "verify_format=json", *options)
    document = json.loads(run.stdout)
    return run.code, {check["name"]: check["status"] for check in document["checks"]}


def described() -> dict[str, str]:
    """Run the health checks; return the status, evidence and hint of each as one text."""
    run = bed.pyinfra("verify.py", "-y", "--data", "verify_format=json")
    checks = json.loads(run.stdout)["checks"]
    return {each["name"]: "{status}: {evidence}\n{hint}".format(**each) for each in checks}


def kinds(member: str) -> set[str]:
    """Return the kinds of problems that a member finds now. This is faster than all checks."""
    report = MemberFindings().process([bed.on(member, str(MemberFindings().command("all")))])
    return {each.kind for each in report.findings if each.level != "ok"}


@contextmanager
def broken(host: str, break_command: str, repair_command: str) -> Iterator[None]:
    """Break something on a host until the block ends."""
    bed.on(host, break_command)
    try:
        yield
    finally:
        bed.on(host, repair_command)
