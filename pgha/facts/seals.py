"""The earlier states of a repository in a directory, which pgha/agents/seals keeps."""

import shlex

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact

SCRIPT = "/usr/local/sbin/pgha-seals"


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
