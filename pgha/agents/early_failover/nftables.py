"""Tables of nftables. firewalld needs this library, but not the program nft."""

import ctypes
from collections.abc import Iterable
from ipaddress import IPv4Address
from threading import Lock

_lock = Lock()  # the library has global state


def load(table: str, content: str) -> None:
    """Replace a table in one transaction; without content, remove it."""
    new = f"table {table} {{{content}}}\n" if content else ""
    run(f"add table {table}\ndelete table {table}\n{new}")


def has_rule(table: str, word: str) -> bool:
    """Return whether a table still has its rules: `nft flush ruleset` removes them."""
    return word in listing(table)


def listing(table: str) -> str:
    succeeded, output = _call(f"list table {table}")
    return output if succeeded else ""


def run(commands: str) -> None:
    succeeded, output = _call(commands)
    if not succeeded:
        raise RuntimeError(f"could not change the rules of nftables: {output}")


def address_set(addresses: Iterable[str]) -> str:
    return f"{{ {', '.join(str(IPv4Address(address)) for address in sorted(addresses))} }}"


def _call(commands: str) -> tuple[bool, str]:
    with _lock:
        library = ctypes.CDLL("libnftables.so.1")
        library.nft_ctx_new.restype = ctypes.c_void_p
        context = ctypes.c_void_p(library.nft_ctx_new(0))
        library.nft_ctx_buffer_output(context)
        library.nft_ctx_buffer_error(context)
        succeeded = not library.nft_run_cmd_from_buffer(context, commands.encode())
        read = library.nft_ctx_get_output_buffer if succeeded else library.nft_ctx_get_error_buffer
        read.restype = ctypes.c_char_p
        output = read(context) or b""
        library.nft_ctx_free(context)
        return succeeded, output.decode()
