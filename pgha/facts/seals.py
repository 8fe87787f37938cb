"""The earlier states of a repository in a directory, which pgha/agents/seals keeps."""

import json
import shlex
from typing import NamedTuple

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.agents.seals.status import STATUS, Status
from pgha.facts import Fact

SCRIPT = "/usr/local/sbin/pgha-seals"


class LastPass(NamedTuple):
    """The result of the last pass, and its age by the clock of the repository host."""

    status: Status
    seconds: int


class SealStatus(Fact[LastPass | None]):
    """Return the last pass of the sealing, or None if there has been none."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(f"[ ! -e {STATUS} ] || {{ date +%s && cat {STATUS} && echo; }}")

    @override
    def process(self, output: list[str]) -> LastPass:
        status: Status = json.loads("".join(output[1:]))
        return LastPass(status, int(output[0]) - status["at"])


class SealedView(Fact[str]):
    """Have a view of a repository built. Return its path on the repository host, or the error.

    + reader: the login on the repository host of another cluster, or "" on this cluster's
    """

    has_own_timeout = True

    @override
    def command(self, repository: int, at: int, reader: str = "") -> StringCommand:
        program = _ssh(reader) if reader else SCRIPT
        return StringCommand(
            f"cd / && answer=$({program} as-of {repository} {at} 2>&1);"
            ' echo "$answer" | grep -m1 "^/[^ ]*$" || echo "failed: $answer"'
        )

    @override
    def process(self, output: list[str]) -> str:
        return " ".join(output)


class ReaderLogin(Fact[bool]):
    """Return whether the repository host of another cluster accepts this host's key."""

    @override
    def command(self, reader: str) -> StringCommand:
        return StringCommand(f"{_ssh(reader)} true >/dev/null 2>&1; echo $?")

    @override
    def process(self, output: list[str]) -> bool:
        return output == ["0"]


def _ssh(reader: str) -> str:
    return f"runuser -u postgres -- ssh -n {shlex.quote(reader)}"
