"""Re-create a replica whose pg_rewind was interrupted, which leaves its data inconsistent."""

import subprocess
from pathlib import Path

from ..common import origin
from .member import SECONDS, Member
from .model import Settings

SOURCES = ("primary", "standby_leader")


def repair(settings: Settings) -> None:
    if not origin.is_half_rewound(Path(settings.data_dir)):
        return
    member = Member(settings)
    if member.status.get("pause") or member.status.get("state") == "creating replica":
        return
    # Keep the data while there may be no other. Patroni also calls a mere candidate "leader".
    others = (each["host"] for each in member.members if each["name"] != member.name)
    if not any(member.api("/patroni", each).get("role") in SOURCES for each in others):
        return
    print("re-creating this replica: its last pg_rewind was interrupted")
    config, scope = member.expected["patroni_config"], member.gate["patroni"]["scope"]
    command = ["patronictl", "-c", config, "reinit", "--force", scope, member.name]
    output = subprocess.check_output(command, text=True, timeout=2 * SECONDS, cwd="/")
    if "Success: " not in output:  # patronictl exits with 0 even if Patroni refuses
        raise RuntimeError(output.strip().rpartition("\n")[2])
