"""Run the documentation's commands as printed, except for what readers replace."""

import os
import re
import subprocess
from pathlib import Path
from textwrap import dedent

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed.hosts import SUBNETS

ACCIDENT = "2026-03-01 14:29:00+01:00"
EXAMPLES = {
    "192.0.2.": f"{SUBNETS[bed.NAME]}.",  # hosts have the same last number as in the examples
}
OUTPUT_MARK = "<!-- written by `make outputs` -->"
OUTPUT = re.compile(rf"\n.*{OUTPUT_MARK}\n\n *```text\n(?s:.*?)```\n")


def paragraph_with(page: str, text: str) -> str:
    """Return the first paragraph of code that contains a text. Prose in a list is indented."""
    content, margin = OUTPUT.sub("", (bed.ROOT / "docs" / f"{page}.md").read_text()), ""
    for paragraph in content.split("\n\n"):
        if not paragraph.startswith(" "):
            margin = "    " if re.match(r"\d+\. |- ", paragraph) else ""
        is_code = paragraph.startswith(f"{margin}    ") or "```" in paragraph
        if is_code and text in f"{paragraph}\n":
            return paragraph
    raise LookupError(f"{page}.md has no code with {text!r}")


def printed(page: str, text: str) -> str:
    """Return the first commands on a page that contain a text."""
    return dedent(re.sub(r" *```.*\n?", "", paragraph_with(page, text)))


def keepalives() -> str:
    """Return the options of libpq with which a client notices a lost HAProxy host."""
    return printed("connecting", "keepalives_idle=10 keepalives").strip()


def adapted(commands: str) -> str:
    for example, actual in EXAMPLES.items():
        commands = commands.replace(example, actual)
    return commands


def run(commands: str, folder: Path = bed.ROOT, **environment: str) -> str:
    """Run commands on this machine, and return their output."""
    process = subprocess.run(
        ["bash", "-euc", adapted(commands)], cwd=folder, env={**os.environ, **environment},
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=deadlines.DEPLOY,
    )  # fmt: skip
    assert process.returncode == 0, f"{commands}\n{process.stdout}{process.stderr[-4000:]}"
    return process.stdout
