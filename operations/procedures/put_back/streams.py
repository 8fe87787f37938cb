"""The output of a program on one host as the input of a session on another one."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

import gevent

from facts import MARK
from operations.procedures.importing.session import Session, SessionError, Tools
from operations.util.screen import Line
from pgha.text import size

CHUNK_BYTES = 1 << 16


def output_of(tools: Tools, script: str, stdin: str = "", by_line: bool = False) -> Iterator[bytes]:
    """Yield what a script prints; raises SessionError at the end if it has failed."""
    process: Any = tools.start(f"echo {MARK}; {script}")

    def write() -> None:
        with suppress(BrokenPipeError), process.stdin:  # its stderr has the reason
            process.stdin.write(stdin.encode())

    gevent.spawn(write)
    errors = gevent.spawn(process.stderr.read)
    try:
        # A banner of the login shell may come first.
        next((line for line in process.stdout if line.endswith(f"{MARK}\n".encode())), None)
        yield from (
            process.stdout if by_line else iter(lambda: process.stdout.read(CHUNK_BYTES), b"")
        )
        if process.wait():
            raise SessionError(tools.host, errors.get().decode(errors="replace"))
    finally:
        process.kill()


class Receiver(Session):
    def feed(self, script: Iterable[bytes], line: Line) -> None:
        """Run a script of any length. If it breaks off, the transaction is rolled back."""
        self.run("\\o /dev/null\n")
        process: Any = self._process
        done = 0
        try:
            with suppress(BrokenPipeError):  # `run` reports psql's error
                for chunk in script:
                    process.stdin.write(chunk)
                    done += len(chunk)
                    line.detail = size(done)
        except BaseException:
            self.close()
            raise
        self.run("\\o\nSET client_encoding = UTF8; SET client_min_messages = error")
