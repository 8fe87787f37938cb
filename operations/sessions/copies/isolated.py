"""Usage: isolated.py CHANNEL PORT COMMAND...

Runs a command in Linux namespaces in which it reaches only one port. The listening socket of that
port goes to the parent process, through the file descriptor CHANNEL.
"""

import ctypes
import fcntl
import os
import socket
import struct
import sys
from contextlib import suppress
from pathlib import Path

NEW_MOUNTS, NEW_USER, NEW_NETWORK = 0x20000, 0x10000000, 0x40000000
BIND, ALL_PRIVATE = 0x1000, 0x44000
SET_FLAGS, UP = 0x8914, 1


def isolate() -> None:
    user, group, sockets = os.geteuid(), os.getegid(), _sockets()
    _call("unshare", NEW_MOUNTS | NEW_NETWORK | (NEW_USER if user else 0))
    maps = {"setgroups": "deny", "uid_map": f"{user} {user} 1", "gid_map": f"{group} {group} 1"}
    for name, text in maps.items() if user else ():
        Path("/proc/self", name).write_text(text)
    # First, or the next mounts would also hide the sockets from all other processes.
    _call("mount", None, b"/", None, ALL_PRIVATE, None)
    for path in sockets:
        _call("mount", b"/dev/null", bytes(path), None, BIND, None)
    with socket.socket() as control:
        fcntl.ioctl(control, SET_FLAGS, struct.pack("16sH22x", b"lo", UP))


def _sockets() -> set[Path]:
    """Return the sockets in files. They lead to Docker, to ssh, or to a local PostgreSQL."""
    rows = os.fsdecode(Path("/proc/net/unix").read_bytes()).splitlines()
    names = {row.split(maxsplit=7)[-1] for row in rows} | {"/var/run/docker.sock"}
    found = set()
    # ssh removes the suffix of its ControlPath after it has bound the socket.
    for path in map(Path, names | {name.rpartition(".")[0] for name in names}):
        with suppress(OSError):
            if path.is_absolute() and path.is_socket():
                found.add(path.resolve())
    return found


def _call(function: str, *arguments: object) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        raise OSError(f"{function}: {os.strerror(ctypes.get_errno())}")


if __name__ == "__main__":
    channel, port, *command = sys.argv[1:]
    try:
        isolate()
        listener = socket.create_server(("127.0.0.1", int(port)))
        with socket.socket(fileno=int(channel)) as parent:
            socket.send_fds(parent, [b"."], [listener.fileno()])
        os.execvp(command[0], command)  # noqa: S606  # a list, without a shell
    except OSError as error:
        sys.exit(str(error))
