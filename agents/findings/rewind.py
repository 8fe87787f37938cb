"""Re-create a replica whose host stopped during pg_rewind, which leaves its data inconsistent."""

import subprocess
from pathlib import Path

from .member import SECONDS, Member
from .model import REWINDING, REWINDING_SINCE_BOOT, Settings


def repair(settings: Settings) -> None:
    if not Path(REWINDING).exists() or Path(REWINDING_SINCE_BOOT).exists():
        return
    member = Member(settings)
    leaders = (each for each in member.members if each["role"].endswith("leader"))
    running = [each["name"] for each in leaders if each["state"] in ("running", "streaming")]
    if not running or member.status.get("pause"):  # keep the data while there may be no other
        return
    # If this member is the primary, a restore has replaced the half-rewound data.
    if member.name not in running:
        print("re-creating this replica: its host has stopped during pg_rewind")
        config, scope = member.expected["patroni_config"], member.gate["patroni"]["scope"]
        command = ["patronictl", "-c", config, "reinit", "--force", scope, member.name]
        output = subprocess.check_output(command, text=True, timeout=2 * SECONDS, cwd="/")
        if "Success: " not in output:  # patronictl exits with 0 even if Patroni refuses
            raise RuntimeError(output.strip().rpartition("\n")[2])
    Path(REWINDING).unlink()
