"""Usage: isolated.py CHANNEL PORT COMMAND...

Runs a command in Linux namespaces in which it reaches only one port. The listening socket of that
port goes to the parent process, through the file descriptor CHANNEL.
"""

import ctypes
import fcntl
import os
import re
import socket
import struct
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

NEW_MOUNTS, NEW_USER, NEW_NETWORK = 0x20000, 0x10000000, 0x40000000
BIND, ALL_PRIVATE = 0x1000, 0x44000
SET_FLAGS, UP = 0x8914, 1
# A search in these file systems may hang.
REMOTE = re.compile(r" - (autofs|nfs|cifs|smb|ceph|9p|fuse)")


def isolate() -> None:
    user, group, sockets = os.geteuid(), os.getegid(), _sockets()
    try:
        _call("unshare", NEW_MOUNTS | NEW_NETWORK)
    except PermissionError:
        _call("unshare", NEW_MOUNTS | NEW_NETWORK | NEW_USER)
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")
    # First, or the next mounts would also hide the sockets from all other processes.
    _call("mount", None, b"/", None, ALL_PRIVATE, None)
    for path in sockets:
        with suppress(FileNotFoundError):  # its server has ended
            _call("mount", b"/dev/null", bytes(path), None, BIND, None)
    with socket.socket() as control:
        fcntl.ioctl(control, SET_FLAGS, struct.pack("16sH22x", b"lo", UP))


def _sockets() -> set[Path]:
    """Return the sockets in files. They lead to Docker, to ssh, or to a database.

    They work across network namespaces, and the kernel has no list of all their paths.
    """
    names = {row.split(maxsplit=7)[-1] for row in _rows("net/unix")}
    # ssh removes the suffix of its ControlPath after it has bound the socket.
    names |= {name.rpartition(".")[0] for name in names}
    names |= {value.removeprefix("unix://") for value in os.environ.values()}  # as in DOCKER_HOST
    paths = [Path(name) for name in names if name.startswith("/")]
    for folder in {"/run", "/tmp", ".", os.environ.get("XDG_RUNTIME_DIR", ".")}:  # noqa: S108
        paths += _special_files(Path(folder), depth=4)
    for volume in _volumes():
        paths += [volume, *_special_files(volume, depth=2)]
    sockets = set()
    for path in paths:
        with suppress(OSError):
            if path.is_socket():
                sockets.add(path.resolve())
    return sockets


def _rows(file: str, processes: str = "[0-9]*") -> set[str]:
    """Return the lines that processes have in one of their files in /proc."""
    rows = set[bytes]()
    for process in Path("/proc").glob(processes):
        with suppress(OSError):  # it has ended
            rows.update((process / file).read_bytes().splitlines())
    return {*map(os.fsdecode, rows)}


def _special_files(folder: Path, depth: int) -> Iterator[Path]:
    with suppress(OSError), os.scandir(folder) as entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                yield from _special_files(Path(entry), depth - 1) if depth > 1 else ()
            elif not entry.is_file(follow_symlinks=False):
                yield Path(entry)


def _volumes() -> set[Path]:
    """Return what any process has mounted, such as a container, with the paths that it has here."""
    own = _mounts(_rows("mountinfo", "self"))
    return {
        point / shared.relative_to(root)
        for device, shared in {mount[:2] for mount in _mounts(_rows("mountinfo"))}
        for own_device, root, point in own
        if device == own_device and shared.is_relative_to(root)
    }


def _mounts(rows: set[str]) -> list[tuple[str, Path, Path]]:
    """Return the device of each mount, its path on that device, and its mount point."""
    fields = (row.split(" ")[2:5] for row in rows if not REMOTE.search(row))
    return [(device, _path(root), _path(point)) for device, root, point in fields]


def _path(escaped: str) -> Path:
    return Path(re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), escaped))


def _call(function: str, *arguments: object) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        number = ctypes.get_errno()
        raise OSError(number, f"{function}: {os.strerror(number)}")


if __name__ == "__main__":
    channel, port, *command = sys.argv[1:]
    try:
        isolate()
        listener = socket.create_server(("127.0.0.1", int(port)))
        with socket.socket(fileno=int(channel)) as parent:
            socket.send_fds(parent, [b"."], [listener.fileno()])
        os.execvp(command[0], command)  # noqa: S606  # a list, without a shell
    except OSError as error:
        sys.exit(re.sub(r"^\[Errno \d+] ", "", str(error)))
