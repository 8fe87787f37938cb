"""Write what the manual's commands print into its pages, with the names of the examples."""

import os
import re
from datetime import UTC, datetime, timedelta
from textwrap import indent

from tests.e2e.support import excerpts
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import (
    ACCIDENT,
    OUTPUT,
    OUTPUT_MARK,
    adapted,
    paragraph_with,
    printed,
)
from tests.e2e.support.folder import Folder
from tests.testbed.hosts import SUBNETS

TIMES = {
    r"20\d\d-\d\d-\d\d \d\d:\d\d:\d\d": "%Y-%m-%d %H:%M:%S",
    r"20\d\d-\d\d-\d\d \d\d:\d\d(?!:)": "%Y-%m-%d %H:%M",
    r"20\d\d-\d\d-\d\d(?! \d\d:)": "%Y-%m-%d",
    **{rf"20\d{{6}}{each}\d{{6}}": f"%Y%m%d{each}%H%M%S" for each in "-_T"},
    r"(?<!\d )(?<![\d:])\d\d:\d\d:\d\d": "%H:%M:%S",
}


def follow(
    folder: Folder, page: str, text: str, answer: str = "", own: dict[str, str] | None = None
) -> str:
    """Run a command of a page. With `make outputs`, write its output there.

    + answer: the options that answer its questions
    + own: what this test has instead of the names in the examples
    """
    command, own = printed(page, text).strip(), own or {}
    for example, actual in own.items():
        command = command.replace(example, actual)
    output = folder.run(adapted(f"{command} {answer}"))
    if os.environ.get("PGHA_WRITE"):
        names = {actual: example for example, actual in own.items() if example != ACCIDENT}
        names |= {f"{folder.path}/state": "~/.local/state", str(folder.path.parent): "~"}
        now = datetime.fromisoformat(own[ACCIDENT]) if ACCIDENT in own else datetime.now(UTC)
        shift = datetime.fromisoformat(ACCIDENT) - now.replace(microsecond=0)
        write(page, text, as_example(output, shift, names))
    return output


def as_example(output: str, shift: timedelta, names: dict[str, str]) -> str:
    # In a table, the shorter address must keep the width of its column.
    output = re.sub(rf"( {SUBNETS[bed.NAME]}\.\d+)(?= [ |])", r"\1  ", output)
    for actual, example in (names | {f"{SUBNETS[bed.NAME]}.": "192.0.2."}).items():
        output = output.replace(actual, example)
    for pattern, form in TIMES.items():
        parts = re.split(f"({pattern})", output)
        parts[1::2] = [f"{datetime.strptime(each, form) + shift:{form}}" for each in parts[1::2]]
        output = "".join(parts)
    return output


def write(page: str, text: str, output: str) -> None:
    """Put an excerpt below the command with a text. If only numbers differ, the page stays."""
    path, command = bed.ROOT / "docs" / f"{page}.md", paragraph_with(page, text).rstrip()
    before, _, after = path.read_text().partition(f"\n\n{command}\n")
    excerpt = excerpts.of(page, text, output)
    block = f"\nFor example: {OUTPUT_MARK}\n\n```text\n{excerpt}\n```\n" if excerpt else ""
    block = indent(block, "    " if command.startswith("    ```") else "")
    old = match[0] if (match := OUTPUT.match(after)) else ""
    if _shape(old) != _shape(block):
        path.write_text(f"{before}\n\n{command}\n{block}{after.removeprefix(old)}")


def _shape(text: str) -> list[str]:
    return sorted(re.sub(r"[\dA-F ]", "", text).splitlines())
