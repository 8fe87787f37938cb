"""How the directories of the data and of the WAL are laid out on a database host."""

import shlex
from typing import TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER


class Listing(TypedDict):
    """A directory, and the names in it without lost+found. One that is missing is empty."""

    is_mount: bool
    names: list[str]


class DirectoryListing(Fact[Listing | None]):
    @override
    def command(self, path: str) -> StringCommand:
        script = 'mountpoint -q "$0" && echo mount || echo plain; [ ! -d "$0" ] || ls -Aq "$0"'
        return StringCommand(f"{AS_OWNER}as_owner sh -c {shlex.join([script, f'{path}/'])}")

    @override
    def process(self, output: list[str]) -> Listing:
        kind, *names = output
        return Listing(is_mount=kind == "mount", names=[n for n in names if n != "lost+found"])


class Mounts(TypedDict):
    """The mount points that hold three directories; "" for one that is missing."""

    data: str
    pg_wal: str
    wal_dir: str


class WalMounts(Fact[Mounts | None]):
    @override
    def command(self, data_dir: str, wal_dir: str) -> StringCommand:
        paths = shlex.join(f"{path}/" for path in (data_dir, f"{data_dir}/pg_wal", wal_dir))
        return StringCommand(
            f'{AS_OWNER}for path in {paths}; do echo "on=$(as_owner test -d "$path"'
            ' && as_owner findmnt -fno TARGET -T "$path")"; done'
        )

    @override
    def process(self, output: list[str]) -> Mounts:
        data, pg_wal, wal_dir = (line.removeprefix("on=") for line in output)
        return Mounts(data=data, pg_wal=pg_wal, wal_dir=wal_dir)


# Before the first deploy, neither the directory nor the script exists.
ROOM = """[ ! -e "$1/data" ] || exit 0; "$0" "$1" 2>/dev/null | grep . && exit; path=$1
until [ -e "$path" ]; do path=$(dirname "$path"); done; df -m --output=avail "$path" | tail -n 1"""


class RoomForCopy(Fact[int | None]):
    """Return the MiB that a restored copy may use; None while there is such a copy.

    + script: pgha-keep-reserve
    """

    @override
    def command(self, path: str, script: str) -> StringCommand:
        return StringCommand(AS_OWNER + shlex.join(["as_owner", "sh", "-c", ROOM, script, path]))

    @override
    def process(self, output: list[str]) -> int:
        return int(output[-1])
