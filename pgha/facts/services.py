"""What systemd knows about a host's services: their logs, their last run, and their programs."""

import shlex
from typing import TypedDict

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.systems.logs import BAD_WAL, PROMOTED, Cause, last_cause

LOG_SECONDS = 15


class LastError(Fact[Cause]):
    """Return the last error that a systemd unit has logged within the last seconds.

    While PostgreSQL starts, it refuses dozens of health checks per second. Their messages would
    push the cause out of the lines that are kept.
    """

    default = Cause

    @override
    def command(self, unit: str, seconds: int = LOG_SECONDS) -> StringCommand:
        return StringCommand(
            "journalctl --no-pager -o cat --since", QuoteString(f"-{seconds}s"), "-u",
            QuoteString(unit), "2>/dev/null | grep -avF 'FATAL:  the database system is '"
            f" | grep -aE 'PANIC|FATAL|CRITICAL|ERROR|HINT|{PROMOTED}|{BAD_WAL}"
            "|\"level\":\"(fatal|panic)\"' | tail -n 2000 || true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Cause:
        return last_cause(output)


class RecentLog(Fact[list[str]]):
    """Return what a unit has logged in the last minute."""

    default = list

    @override
    def command(self, unit: str) -> StringCommand:
        return StringCommand(
            "journalctl --sync; journalctl -q -o cat -S -1min -u",
            QuoteString(unit),
            "| tail -n 200",
        )

    @override
    def process(self, output: list[str]) -> list[str]:
        return output


class UnitRun(TypedDict):
    """The last run of a unit; `log` has its last lines if it has failed."""

    running: bool
    failed: bool
    log: list[str]


class LastRun(Fact[UnitRun | None]):
    @override
    def command(self, unit: str) -> StringCommand:
        name = shlex.quote(unit)
        return StringCommand(
            f"echo $(systemctl show -p ActiveState -p Job {name});"
            f" if systemctl -q is-failed {name}; then journalctl --sync;"
            f" run=$(systemctl show -p InvocationID --value {name});"
            " journalctl -q --no-pager -o cat -n 40 _SYSTEMD_INVOCATION_ID=$run; fi"
        )

    @override
    def process(self, output: list[str]) -> UnitRun:
        properties = dict(pair.partition("=")[::2] for pair in output[0].split())
        is_queued = properties.get("Job", "0") not in ("", "0")  # it is about to start
        state = properties["ActiveState"]
        return UnitRun(
            running=is_queued or state not in ("inactive", "failed"),
            failed=state == "failed",
            log=output[1:],
        )


REBOOT_REQUIRED = "/run/reboot-required"
# After a reload, HAProxy's old workers only finish their sessions. Python keeps no file of Patroni
# open, and the kernel none of its own, so for them the time of the installation counts.
_OUTDATED = f"""
main() {{ systemctl show -p MainPID --value "$1"; }}
newer() {{ age=$(ps -o etimes= -p "$1") && shift && find "$@" -newerct "$age sec ago"; }}
cd /proc && {{
for maps in $(grep -ls ' /usr/.* (deleted)$' [0-9]*/maps); do
  unit=$(sed -n 's|.*/\\([^/]*\\)[.]service.*|\\1|p' ${{maps%maps}}cgroup | head -n 1)
  [ "$unit" != haproxy ] || [ "${{maps%/maps}}" = "$(main haproxy)" ] || continue
  echo "$unit $(sed -n 's|.* \\(/usr/.*\\) (deleted)$|\\1|p' $maps | head -n 1)"
done
newer "$(main patroni)" /usr/bin/patroni | sed 's/^/patroni /'
{{ ls {REBOOT_REQUIRED}; newer 1 /boot/vmlinuz-*; }} | sed 's/^/reboot /'
}} 2>/dev/null | sort -u -k 1,1; echo end
""".strip()


class OutdatedServices(Fact[dict[str, str] | None]):
    """Return the services that use a file which an update has replaced, and one such file.

    For an update that needs a reboot, the service is "reboot".
    """

    @override
    def command(self) -> StringCommand:
        return StringCommand(_OUTDATED)

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        return dict(line.split(" ", 1) for line in output[:-1] if not line.startswith(" "))


class StartingUnits(Fact[list[str]]):
    """Return the units of one-time work, such as backups, that match a pattern and are running."""

    default = list

    @override
    def command(self, pattern: str) -> StringCommand:
        return StringCommand(
            "systemctl list-units --plain --no-legend --state=activating", QuoteString(pattern)
        )

    @override
    def process(self, output: list[str]) -> list[str]:
        return [line.split()[0] for line in output]
