"""Find the sections of the manual for some words, or for a message that a program has printed."""

import re
import sqlite3
from contextlib import closing
from dataclasses import dataclass
from itertools import pairwise

from pgha.model.errors import ClusterError
from pgha.operations.util import manual

MOST_SECTIONS, MOST_WORDS = 5, 200
# Its rows lead from messages to the sections that explain them.
INDEX = "troubleshooting#find-the-entry-for-a-message"
REFERENCE = re.compile(r'"([^"]+)" in (?:docs/|`pgha docs )([\w-]+)')


@dataclass
class Section:
    """The text below a heading. `messages` are the rows of INDEX that lead here."""

    heading: str
    text: str
    messages: str = ""


def lookup(first: str, rest: str) -> str:
    """Return a page or its section; if these words name neither, search for them (ClusterError)."""
    try:
        return manual.text(first, rest)
    except ClusterError:
        is_link = not rest and re.fullmatch(r"\S*(/|#|\.md)\S*", first)
        if is_link or not (links := search(f"{first} {rest}")):
            raise
    best, *others = links
    lines = [f"From `pgha docs {best}`:", "", manual.text(best).rstrip()]
    if others:
        lines += ["", "Other sections with these words:", *(f"  pgha docs {o}" for o in others)]
    return "\n".join(lines)


def search(text: str) -> list[str]:
    """Return links such as "etcd#etcd-has-lost-its-quorum", the best one first."""
    sections = _sections()
    named = (_link(page, heading) for heading, page in REFERENCE.findall(" ".join(text.split())))
    # Names of hosts, such as shop-node1, would only find the examples that use them.
    words = re.findall(r"\w+", re.sub(r"\b(\w+-)?node\d+", "", text))[:MOST_WORDS]
    # A message has other names that the manual lacks, too, so no word is required.
    phrases = [*words, *map(" ".join, pairwise(words)), " ".join(words)]
    with closing(sqlite3.connect(":memory:")) as index:
        index.execute(
            "CREATE VIRTUAL TABLE manual"
            " USING fts5(link UNINDEXED, heading, messages, text, tokenize=porter)"
        )
        rows = ((link, each.heading, each.messages, each.text) for link, each in sections.items())
        index.executemany("INSERT INTO manual VALUES (?, ?, ?, ?)", rows)
        found = index.execute(
            "SELECT link FROM manual(?) ORDER BY bm25(manual, 0, 10, 10, 1)",
            [" OR ".join(f'"{phrase}"' for phrase in phrases)],
        )
        links = [*(link for link in named if link in sections), *(link for (link,) in found)]
    return [*dict.fromkeys(links)][:MOST_SECTIONS]


def _sections() -> dict[str, Section]:
    sections = {}
    for page in (name for name in manual.pages() if "/" not in name and name != "changelog"):
        top, *parts = re.split(r"\n##+ (.+)", manual.text(page))
        sections[page] = Section(manual.title(page), top)
        for heading, text in zip(parts[::2], parts[1::2], strict=True):
            sections[_link(page, heading)] = Section(heading, text)
    rows = re.findall(r"(?m)^\|(.+?)\|.*?]\((.+?)\)", sections.pop(INDEX).text)
    for messages, target in rows:
        link = re.sub("^#", "troubleshooting#", target.replace(".md", ""))
        sections[link].messages += messages
    return sections


def _link(page: str, heading: str) -> str:
    return f"{page}#" + re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
