"""Keep passwords that a user's own steps handle out of the output: diffs, commands and errors."""

import re
import sys
from typing import TextIO
from urllib.parse import quote

from operations.util.screen import terminal

MASK = "*MASKED*"
# A diff also shows the URL that a file had before, with an older password.
IN_URL = re.compile(r"(postgres(?:ql)?(?:\+\w+)?://[^\s:/@]+:)[^\s@]+(?=@)")

_passwords: set[str] = set()


def hide(password: str) -> None:
    """Mask a password in all that this process prints from now on."""
    _passwords.update((password, quote(password, safe="")))
    for stream in (sys.stdout, sys.stderr, terminal()):
        if "write" not in vars(stream):
            _mask_writes(stream)


def _mask_writes(stream: TextIO) -> None:
    write = stream.write

    def write_masked(text: str) -> int:
        if isinstance(text, str):  # click also writes b"", to find out whether a stream is binary
            for password in _passwords:
                text = text.replace(password, MASK)
            text = IN_URL.sub(rf"\1{MASK}", text)
        return write(text)

    vars(stream)["write"] = write_masked
