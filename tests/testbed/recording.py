#!/usr/bin/env python3
"""Record the loss of the primary's host as an animated picture: `make demo recording`.

docs/images/demo.svg shows what one real run printed. Each line begins with the time since the start
of the run. The picture shortens long waits, so that all of it takes 20 seconds.
"""

import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from html import escape
from pathlib import Path
from tempfile import TemporaryDirectory

from pgha.chaos import clients, invariants
from pgha.chaos.target import wait_until
from tests.testbed import control
from tests.testbed.engine import docker
from tests.testbed.hosts import selected

PICTURE = control.ROOT / "docs" / "images" / "demo.svg"
SECONDS, END_SECONDS = 15.0, 5.0  # in the picture; the last screen stays for the latter
WRITING_SECONDS, FAILOVER_SECONDS = 3.0, 120.0
COLUMNS, LINE, LETTER = 74, 18, 7.9

Line = tuple[float, str]
"""A line, and the seconds from the start of the run until it was printed."""


def main() -> int:
    """Kill the primary's host under load, and write the picture."""
    lines = list[Line]()
    for text in failover(selected()[0]):
        print(text, flush=True)
        lines.append((time.monotonic(), text))
    since_start = [(at - lines[0][0], text) for at, text in lines]
    PICTURE.write_text(picture(shorten(since_start, SECONDS)))
    print(f"saved {PICTURE}")
    return 0


def failover(testbed: str) -> Iterator[str]:
    """Kill the primary's host while clients write, and count the commits that are left."""
    primary = control.testbed_target(testbed).primary()
    plan = replace(control.load_plan(testbed), read=None, nodes={})
    yield from status()
    try:
        with TemporaryDirectory() as folder, clients.load(plan, Path(folder) / "load") as load:
            yield f"# {plan.writers} clients commit one row after the other, through HAProxy"
            time.sleep(WRITING_SECONDS)
            docker("kill", f"{testbed}-{primary}")
            killed = time.time()
            yield f"$ docker kill {testbed}-{primary}    # the primary's host loses power"
            wait_until("a write", lambda: load.has_write_since(killed), FAILOVER_SECONDS)
            yield f"# commits are acknowledged again after {time.time() - killed:.0f} s"
            yield from status()
    finally:
        docker("start", f"{testbed}-{primary}")
    acknowledged = sum(write.outcome == "acknowledged" for write in load.writes)
    lost = len(invariants.lost_writes(load.writes, load.stored))
    yield f"{acknowledged:,} commits acknowledged, {lost} commits lost"


def status() -> Iterator[str]:
    """Return the command `pgha status`, and its table of members."""
    output = subprocess.run(
        [sys.executable, "-m", "pgha", "--cluster", control.INVENTORY, "status"],
        cwd=control.ROOT, capture_output=True, text=True,
    ).stdout  # fmt: skip
    yield "$ pgha status"
    yield from output[output.index("  Member") :].partition("\n\n")[0].splitlines()
    yield ""


def shorten(lines: Sequence[Line], seconds: float) -> list[tuple[float, str]]:
    """Return the seconds until the next line appears in the picture, and each line with its time.

    + seconds: what all lines take together in the picture
    """
    times = [at for at, _ in lines]
    gaps = [later - earlier for earlier, later in zip(times, [*times[1:], times[-1]], strict=True)]
    limit = max(gaps)
    while sum(min(gap, limit) for gap in gaps) > seconds:
        limit *= 0.98
    return [
        (min(gap, limit), f"{int(at // 60)}:{int(at % 60):02}  {text}" if text else "")
        for gap, (at, text) in zip(gaps, lines, strict=True)
    ]


def picture(lines: Sequence[tuple[float, str]]) -> str:
    """Return an SVG in which the lines appear like in a terminal.

    + lines: the seconds until the next line appears, and the text
    """
    width, height = int(COLUMNS * LETTER) + 24, len(lines) * LINE + 24
    total = sum(seconds for seconds, _ in lines) + END_SECONDS
    at, rows = 0.0, []
    for number, (seconds, text) in enumerate(lines, 1):
        appears = (
            f'<animate attributeName="opacity" calcMode="discrete" values="0;1" dur="{total:.1f}s"'
            f' keyTimes="0;{at / total:.4f}" repeatCount="indefinite"/>'
        )
        position = f'x="12" y="{number * LINE + 7}"{_style(text)}'
        rows.append(f"<text {position}>{escape(text[:COLUMNS])}{appears}</text>")
        at += seconds
    return f"""<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" role="img">
<title>The primary's host loses power, and a replica takes over.</title>
<style>
text {{ font: 13px ui-monospace, Menlo, Consolas, monospace; fill: #c9d1d9; white-space: pre }}
.command {{ fill: #ffffff; font-weight: bold }} .good {{ fill: #56d364; font-weight: bold }}
.comment {{ fill: #e3b341 }}
</style>
<rect width="100%" height="100%" rx="8" fill="#0d1117"/>
{chr(10).join(rows)}
</svg>
"""


def _style(text: str) -> str:
    words = {"  $ ": "command", "  # ": "comment", " 0 commits lost": "good"}
    name = next((name for word, name in words.items() if word in text), "")
    return f' class="{name}"' if name else ""


if __name__ == "__main__":
    sys.exit(main())
