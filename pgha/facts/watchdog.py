"""The watchdog of a database host. Nothing here opens the device: that would arm it."""

from typing import Literal, cast

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact

State = Literal["missing", "denied", "armed", "taken", "ready"]
SCRIPT = """
is_open() { find "$@" -lname /dev/watchdog -o -lname /dev/watchdog0 2>/dev/null | grep -q .; }
patroni=$(systemctl show -p MainPID --value patroni)
if [ ! -c /dev/watchdog ]; then echo missing
elif is_open /proc/$patroni/fd; then echo armed
elif is_open /proc/[0-9]*/fd; then echo taken
elif runuser -u postgres -- test -w /dev/watchdog; then echo ready
else echo denied; fi
"""


class Watchdog(Fact[State | None]):
    """Return the watchdog's state: it is "armed" by Patroni, and "taken" by another program."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(SCRIPT.strip())

    @override
    def process(self, output: list[str]) -> State:
        return cast(State, output[0])
