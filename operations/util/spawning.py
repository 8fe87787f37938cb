"""Start programs on this machine without a fork. gevent's `subprocess` takes 10 ms for each."""

import os
import signal
from collections.abc import Mapping, Sequence
from subprocess import CompletedProcess
from tempfile import TemporaryFile
from typing import IO


def start(words: Sequence[str], streams: Sequence[IO[bytes]], secrets: Mapping[str, str]) -> int:
    """Start a program with its stdin, stdout and stderr, and return its process ID.

    + secrets: variables for SSH_ASKPASS. OpenSSH before 8.4 uses that only without a terminal.
    """
    actions = [(os.POSIX_SPAWN_DUP2, each.fileno(), number) for number, each in enumerate(streams)]
    return os.posix_spawnp(
        words[0],
        list(words),
        {**os.environ, **secrets},
        file_actions=actions,
        setsid=bool(secrets),
        setsigdef=[signal.SIGPIPE],  # Python ignores it
    )


def run(*words: str, **secrets: str) -> CompletedProcess[str]:
    """Run a program without input. Its output goes through files, so it must not be secret."""
    with TemporaryFile() as stdin, TemporaryFile() as stdout, TemporaryFile() as stderr:
        _, status = os.waitpid(start(words, (stdin, stdout, stderr), secrets), 0)
        texts = (os.fsdecode(content(each)) for each in (stdout, stderr))
        return CompletedProcess(words, status, *texts)


def content(file: IO[bytes]) -> bytes:
    file.seek(0)
    return file.read()
