"""What the next failover needs: on each member, and on the hosts that connect to it."""

import json
from collections.abc import Mapping
from typing import NamedTuple

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.agents.findings.model import PROGRAM, READINESS, Unmet
from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER


class Tested(NamedTuple):
    """What a member lacks, and how many seconds ago that was tested."""

    unmet: list[Unmet]
    age: int = 0


class UnmetNeeds(Fact[Tested | None]):
    """Return the result of a member's readiness test, or None if it cannot run the test.

    + is_new: otherwise, the result of a service that works will do
    """

    @override
    def command(self, is_new: bool) -> StringCommand:
        # The service sets the file's mtime to that of its oldest result.
        recent = f'date +%s; find {READINESS} -cmin -2 -printf "%Ts\\n" -exec cat {{}} + | grep .'
        test = f"timeout {90 if is_new else 10} {PROGRAM} ready"
        script = QuoteString(test if is_new else f"{recent} || {test}")
        return StringCommand("cd / && runuser -u postgres -- sh -c", script, "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> Tested | None:
        *times, result = output
        if result.isdigit():
            return None
        age = int(times[0]) - int(times[1]) if times[1:] else 0
        return Tested([Unmet(*each) for each in json.loads(result)], age)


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
