"""The pages of the manual, for users who have the package and no checkout."""

import re
from difflib import get_close_matches
from functools import cache
from pathlib import Path

from pgha import PACKAGE, PROJECT
from pgha.model.errors import ClusterError

FOLDER = PROJECT / "docs"
IS_INSTALLED = PACKAGE.resolve() == PROJECT
# Front matter, and comments for the programs that write parts of a page.
HIDDEN = re.compile(r"\A---\n.*?\n---\n+|(?<=\n)<!--.*?-->\n+| <!--.*?-->", re.DOTALL)


@cache
def pages() -> dict[str, Path]:
    """Return the files by name, such as "restore" or "figures/others"."""
    paths = sorted(FOLDER.rglob("*.md"))
    named = {path.relative_to(FOLDER).with_suffix("").as_posix(): path for path in paths}
    return named | {"changelog": PROJECT / "CHANGELOG.md"}


def with_commands(message: str) -> str:
    """Return a message that names the command for a page, if this user has no such file."""
    if not IS_INSTALLED:
        return message
    return re.sub(rf"(?<=\s)docs/({'|'.join(pages())})\.md\b", r"`pgha docs \1`", message)


def text(page: str, heading: str = "") -> str:
    """Return a page, or its section with these words in the heading (ClusterError).

    + page: its name, or a link as pages and alerts have them
    """
    name, _, anchor = page.partition("#")
    link, wanted = Path(name.lower()), heading or anchor
    path = pages().get(f"{link.parent.name}/{link.stem}") or pages().get(link.stem)
    if path is None:
        similar = get_close_matches(link.stem, pages(), n=1)
        hint = f"Did you mean {similar[0]}?" if similar else "`pgha docs` lists the pages."
        raise ClusterError(f"the manual has no page {name!r}", hint)
    content = HIDDEN.sub("", path.read_text(encoding="utf-8"))
    if not wanted:
        return content
    headings = re.finditer(r"^(##+) (.+)", content, re.MULTILINE)
    matching = [each for each in headings if _letters(wanted) in _letters(each[2])]
    if not matching:
        hint = f"`pgha docs {name}` shows the whole page."
        raise ClusterError(f"this page has no heading {wanted!r}", hint)
    best = min(matching, key=lambda each: len(each[2]))
    return re.split(rf"\n#{{2,{len(best[1])}}} ", content[best.start() :])[0]


def title(page: str) -> str:
    return text(page).partition("\n")[0].removeprefix("# ")


def _letters(heading: str) -> str:
    return re.sub(r"\W", "", heading.lower())
