"""HAProxy's statistics: the results of its health checks, and its sessions."""

import csv
from collections.abc import Iterator, Sequence

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact


def statistics(port: int) -> StringCommand:
    """Return the command that reads the statistics page on 127.0.0.1."""
    return StringCommand(
        "curl --silent --fail --noproxy '*' --max-time 5"
        f" 'http://127.0.0.1:{port}/;csv' || true; echo end"
    )


def rows(output: Sequence[str]) -> Iterator[dict[str, str]]:
    yield from csv.DictReader([line.removeprefix("# ") for line in output[:-1]])


class HaproxyChecks(Fact[dict[str, list[str]] | None]):
    """Return the last check status of each server, one for each proxy that checks it.

    For example "L7OK" (passed), "L7STS" (another HTTP status) or "L6RSP" (TLS failed).

    + port: of the statistics page, on 127.0.0.1
    """

    program = "curl"

    @override
    def command(self, port: int) -> StringCommand:
        return statistics(port)

    @override
    def process(self, output: list[str]) -> dict[str, list[str]]:
        checks: dict[str, list[str]] = {}
        for row in rows(output):
            if status := row["check_status"]:
                # During a check, HAProxy shows the previous status after an asterisk.
                checks.setdefault(row["svname"], []).append(status.removeprefix("* "))
        return checks


class HaproxySessions(Fact[dict[str, int] | None]):
    """Return the number of sessions of each proxy that clients connect to."""

    program = "curl"

    @override
    def command(self, port: int) -> StringCommand:
        return statistics(port)

    @override
    def process(self, output: list[str]) -> dict[str, int]:
        frontends = (row for row in rows(output) if row["svname"] == "FRONTEND")
        return {row["pxname"]: int(row["scur"]) for row in frontends}
