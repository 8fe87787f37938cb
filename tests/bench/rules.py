"""What 100 and 1,000 access rules cost, in each shape: `make bench-rules`."""

import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from itertools import pairwise
from pathlib import Path
from typing import Any

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.support import many_rules
from tests.testbed import control

RELOADS = 3


def write_inventory(folder: Path, settings: Mapping[str, Any]) -> Path:
    """Return a copy of the testbed's inventory, with settings that no command line can hold."""
    shutil.copytree(bed.ROOT / "inventories", folder, dirs_exist_ok=True)
    with (folder / "group_data" / "docker.py").open("a") as file:
        file.writelines(f"{name} = {value!r}\n" for name, value in settings.items())
    return folder / "docker.py"


def seconds_of(inventory: Path, *arguments: str) -> float:
    began = time.monotonic()
    command = [sys.executable, "-m", "pgha", "-c", str(inventory), *arguments]
    done = subprocess.run(
        command, cwd=control.product(), capture_output=True, text=True, timeout=deadlines.DEPLOY
    )
    assert done.returncode == 0, f"{done.stdout[-4000:]}{done.stderr[-4000:]}"
    return time.monotonic() - began


def longest_loop(node: str) -> float:
    """Reload Patroni, and return the longest time between the ends of two loops around that."""
    journal = f"journalctl -u patroni -o short-unix --since @{time.time():.0f}"

    def loops(text: str) -> list[float]:
        return [*map(float, re.findall(r"^([\d.]+) .* no action\. I am", text, re.MULTILINE))]

    def has_continued() -> bool:
        return bool(loops(bed.on(node, journal).partition("Reloading PostgreSQL")[2]))

    bed.wait_until("a loop", lambda: loops(bed.on(node, journal)))
    bed.on(node, "systemctl reload patroni")
    bed.wait_until("a loop after the reload", has_continued, deadlines.REJOIN)
    return max(later - earlier for earlier, later in pairwise(loops(bed.on(node, journal))))


def report(name: str, inventory: Path) -> None:
    commands = (["plan"], ["deploy", "-y"], ["drift"])
    times = ", ".join(f"{each[0]} {seconds_of(inventory, *each):.1f} s" for each in commands)
    primary = bed.primary()
    text = bed.on(primary, "cat /data/pgdata/pg_hba.conf")
    size = f"{len(text.splitlines())} lines, {len(text)} bytes"
    loop = max(longest_loop(primary) for _ in range(RELOADS))
    print(f"{name}: {size}, a loop with a reload {loop:.2f} s, {times}")


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        report("the default rule", write_inventory(Path(folder), {}))
        for count in (100, 1000):
            for shape in many_rules.SHAPES:
                inventory = write_inventory(Path(folder), many_rules.settings(shape, count))
                report(f"{count} rules, {shape}", inventory)


if __name__ == "__main__":
    states.enter(states.DEPLOYED)
    main()
    bed.testbed("down")
