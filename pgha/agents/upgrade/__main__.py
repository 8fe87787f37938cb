"""Upgrade this member, or continue with that: `pgha-upgrade [cancel]`."""

import json
import signal
import sys
from pathlib import Path

from . import primary, replica
from .member import Failure, Member, Settings


def main(work: Path, arguments: list[str]) -> int:
    # systemd stops the unit with SIGINT.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    member = Member(Settings(**json.loads((work / "settings").read_text())), work)
    member.create_sockets()
    if member.settings.name != member.settings.primary:
        replica.run(member)
    elif arguments == ["cancel"]:
        primary.roll_back(member)
    elif not primary.run(member):
        return 1
    return 0


try:
    sys.exit(main(Path.cwd(), sys.argv[1:]))
except Failure as failure:
    sys.exit(str(failure))
