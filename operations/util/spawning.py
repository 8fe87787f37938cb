"""Start programs on this machine without a fork. gevent's `subprocess` takes 10 ms for each."""

import os
import signal
from collections.abc import Sequence
from subprocess import CompletedProcess
from tempfile import TemporaryFile
from typing import IO


def start(words: Sequence[str], streams: Sequence[IO[bytes]], is_detached: bool = False) -> int:
    """Start a program with its stdin, stdout and stderr, and return its process ID.

    + is_detached: from the terminal
    """
    actions = [(os.POSIX_SPAWN_DUP2, each.fileno(), number) for number, each in enumerate(streams)]
    return os.posix_spawnp(
        words[0],
        list(words),
        os.environ,
        file_actions=actions,
        setsid=is_detached,
        setsigdef=[signal.SIGPIPE],  # Python ignores it
    )


def run(*words: str) -> CompletedProcess[str]:
    """Run a program without input. Its output goes through files, so it must not be secret."""
    with TemporaryFile() as stdin, TemporaryFile() as stdout, TemporaryFile() as stderr:
        _, status = os.waitpid(start(words, (stdin, stdout, stderr)), 0)
        texts = (os.fsdecode(content(each)) for each in (stdout, stderr))
        return CompletedProcess(words, status, *texts)


def content(file: IO[bytes]) -> bytes:
    file.seek(0)
    return file.read()
