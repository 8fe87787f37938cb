"""The lock that keeps two runs from changing a cluster at the same time."""

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact

FILE = "/run/pgha.lock"
TAKEN = "taken"
# A process holds the lock until sshd's process for this connection, an ancestor of this shell, has
# ended. Without SSH there is none, and no lock. After a lost connection, the same run takes the
# lock again: the process of the new connection waits for that of the old one.
SCRIPT = f"""
connection=$$
until grep -q ^sshd "/proc/$connection/comm"; do
  connection=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$connection/status")
  [ "${{connection:-0}}" -gt 1 ] || exec echo {TAKEN}
done
exec 9>>{FILE}
if flock -n 9; then printf '%s\\n' "$run" >{FILE}
elif [ "$(cat {FILE})" != "$run" ]; then exec cat {FILE}; fi
setsid sh -c "while [ -d /proc/$connection ]; do flock -w 1 9 && sleep 1; done" \\
  </dev/null >/dev/null 2>&1 &
echo {TAKEN}
"""


class LockHolder(Fact[str | None]):
    """Take the lock and return TAKEN, or return the other run that holds it.

    This fact has an effect.

    + run: describes this run for others
    """

    @override
    def command(self, run: str) -> StringCommand:
        return StringCommand("run=", QuoteString(run), SCRIPT.rstrip(), _separator="")

    @override
    def process(self, output: list[str]) -> str:
        return "".join(output)
