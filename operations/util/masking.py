"""Keep passwords out of the output: diffs, commands and errors of own steps, and --debug."""

import re
import sys
from collections.abc import Callable
from functools import partial
from urllib.parse import quote

import click

from pgha.operations.internals import patches
from pgha.operations.util.screen import terminal

MASK = "*MASKED*"
# A diff also shows the URL that a file had before, with an older password.
IN_URL = re.compile(r"(postgres(?:ql)?(?:\+\w+)?://[^\s:/@]+:)[^\s@]+(?=@)")
# pyinfra prints the data of hosts and the arguments of steps, as Python, JSON or both. These
# passwords are found by their names: they may be ordinary words, which must be readable elsewhere.
OF_LOGINS = re.compile(
    r"""((?:(?:ssh|ssh_key|_sudo|_su)_password["']|'password'|'passphrase'): (\\?["']))"""
    r"(?:\\+[^\\]|[^\\])*?(?=\2[,}]|\2?\n|$)"
)
DEBUG_OPTIONS = ("debug", "debug_all", "debug_operations")

_passwords: set[str] = set()


def hide(password: str) -> None:
    """Mask a password in all that this process prints from now on."""
    if not _passwords:
        patches.mask_debug_file(_without_passwords)
        _mask_output(_without_passwords)
    _passwords.update((password, quote(password, safe="")))


def hide_logins() -> None:
    """Mask the passwords of SSH and sudo, if an option of pyinfra would print them."""
    context = click.get_current_context(silent=True)
    if context and any(context.params.get(option) for option in DEBUG_OPTIONS):
        _mask_output(partial(OF_LOGINS.sub, rf"\1{MASK}"))


def _without_passwords(text: str) -> str:
    for password in _passwords:
        text = text.replace(password, MASK)
    return IN_URL.sub(rf"\1{MASK}", text)


def _mask_output(mask: Callable[[str], str]) -> None:
    def write_masked(write: Callable[[str], int], text: str) -> int:
        # click also writes b"", to find out whether a stream is binary.
        return write(mask(text) if isinstance(text, str) else text)

    for stream in {sys.stdout, sys.stderr, terminal()}:
        vars(stream)["write"] = partial(write_masked, stream.write)
