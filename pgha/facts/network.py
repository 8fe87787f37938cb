"""The connections that a host can open, and the interfaces of its addresses."""

import shlex
from typing import TypedDict

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.tls import CA_FILE

# Bash itself connects when it opens /dev/tcp/…, so this starts no program for each target.
CONNECT = """
printf '%s timed out\\n' "$@"
for target; do
  { error=$( { : </dev/tcp/${target%:*}/${target##*:}; } 2>&1) && error=accepted
    echo "$target ${error%%[[:cntrl:]]*}"; } &
done
wait
"""


class ConnectionErrors(Fact[dict[str, str] | None]):
    """Return why TCP connections fail, by target; a target that accepts one is left out.

    + targets: such as "192.0.2.11:2379"; all are tried in parallel
    + seconds: how long all of them together may take, or a tenth of a second each if that is more
    """

    @override
    def command(self, targets: list[str], seconds: int) -> StringCommand:
        seconds = max(seconds, len(targets) // 10)
        return StringCommand(
            f"LC_ALL=C timeout {seconds} bash -c {shlex.quote(CONNECT)} bash {shlex.join(targets)}"
            " 2>/dev/null; echo end"
        )

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        errors: dict[str, str] = {}
        for line in output[:-1]:
            target, _, error = line.partition(" ")
            if error == "accepted":
                del errors[target]
            else:
                errors[target] = error.rpartition(": ")[2]
        return errors


class InterfaceOf(Fact[str | None]):
    """Return the interface that has an IPv4 address; "" if none has it."""

    @override
    def command(self, address: str) -> StringCommand:
        return StringCommand("ip -o -4 address show to", QuoteString(address), "&& echo end")

    @override
    def process(self, output: list[str]) -> str:
        return next((line.split()[1] for line in output if line != "end"), "")


# Identifies the server that a client reaches.
SERVER = "select 'answer', host(inet_server_addr()), inet_server_port(), pg_is_in_recovery()"
# A transaction that writes to WAL and changes no data.
# It needs no table in the user's database, and a replica refuses it.
# With strict durability and no replica, it would wait, and so close the port to new connections.
WRITE = (
    "select case when current_setting('synchronous_standby_names') like '%*%'"
    " and not exists (select from pg_stat_get_wal_senders()) then 'commits wait for a replica'"
    " when pg_logical_emit_message(true, 'pgha', 'check') is not null then 'written' end"
)


class Session(TypedDict):
    """One connection attempt; without a connection, `address` is "". `error` is psql's message."""

    address: str
    in_recovery: bool
    written: bool
    error: str


class RoutedSessions(Fact[list[Session] | None]):
    """Connect `times` times, and return the server that each session reached.

    The password comes over stdin.
    """

    @override
    def command(
        self,
        psql: str,
        address: str,
        port: int,
        role: str,
        database: str,
        times: int,
        ca_file: str = CA_FILE,
        sslmode: str = "verify-full",
    ) -> StringCommand:
        return StringCommand(
            f"read -r PGPASSWORD; export PGPASSWORD PGCONNECT_TIMEOUT=5 PGSSLMODE={sslmode}"
            f" PGSSLROOTCERT={ca_file};",
            f"for attempt in $(seq {times}); do echo try; timeout 15",
            QuoteString(psql), "-XAtq -v VERBOSITY=terse -h", QuoteString(address),
            "-p", QuoteString(str(port)), "-U", QuoteString(role), "-d", QuoteString(database),
            "-c", shlex.quote(SERVER), "-c", shlex.quote(WRITE), "2>&1; done; echo end",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[Session]:
        sessions: list[Session] = []
        for line in output:
            first, *rest = line.split("|")
            if line == "try":
                sessions.append(Session(address="", in_recovery=False, written=False, error=""))
            elif first == "answer":
                address, _, in_recovery, *_ = rest
                sessions[-1] |= {"address": address, "in_recovery": in_recovery == "t"}
            elif first == "written":
                sessions[-1]["written"] = True
            elif line != "end" and not sessions[-1]["error"]:
                sessions[-1]["error"] = line.strip()
        return sessions
