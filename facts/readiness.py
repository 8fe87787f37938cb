"""What the next failover needs: on each member, and on the hosts that connect to it."""

import json
from collections.abc import Mapping

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from agents.findings.model import PROGRAM, READINESS, Unmet
from facts import Fact
from facts.as_owner import AS_OWNER


class UnmetNeeds(Fact[list[Unmet] | None]):
    """Return what a member lacks, or None if it cannot run the test.

    + is_new: otherwise, a recent result of the service will do
    """

    @override
    def command(self, is_new: bool) -> StringCommand:
        recent = "" if is_new else f"find {READINESS} -mmin -2 -exec cat {{}} + | grep . || "
        script = QuoteString(f"{recent}timeout {90 if is_new else 10} {PROGRAM} ready")
        return StringCommand("cd / && runuser -u postgres -- sh -c", script, "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> list[Unmet]:
        return [Unmet(*each) for each in json.loads(output[-1])]


class FailedLogins(Fact[dict[str, str]]):
    """Run a command for each member at the same time, and return the errors by member."""

    default = dict

    @override
    def command(self, user: str, commands: Mapping[str, str]) -> StringCommand:
        script = " ".join(
            f"{{ error=$({{ {command}; }} 2>&1) || echo {name} $error; }} &"
            for name, command in commands.items()
        )
        run = f"cd / && runuser -u {user} -- sh -fc"
        return StringCommand(run, QuoteString(f"{script} wait"), "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        return dict(line.partition(" ")[::2] for line in output)


class AccessRules(Fact[list[str] | None]):
    """Return the lines of pg_hba.conf without comments, or None if there are none."""

    @override
    def command(self, data_dir: str) -> StringCommand:
        path = QuoteString(f"{data_dir}/pg_hba.conf")
        return StringCommand(f"{AS_OWNER}as_owner grep -sEv '^(#|$)'", path, "|| true")

    @override
    def process(self, output: list[str]) -> list[str]:
        return output
