"""The report of an acceptance test. It has no secret, and no name or address of a host."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import Literal, NamedTuple

OUTPUT_LINES = 60
IPV4 = r"(?<![\d.])\d{1,3}(?:\.\d{1,3}){3}(?!\.?\d)"
IPV6 = r"(?<![\w:])[\da-fA-F]*(?::[\da-fA-F]*){2,7}(?![\w:])"


class Result(NamedTuple):
    """How a step has ended.

    + logs: of a failure, by their source
    """

    step: str
    outcome: Literal["passed", "FAILED", "skipped"]
    seconds: float = 0
    note: str = ""
    logs: Mapping[str, str] = {}


@dataclass
class Report:
    """What the test has seen so far.

    + systems, versions: by host
    + aliases: what replaces each name and address
    """

    version: str
    systems: dict[str, str] = field(default_factory=dict)
    versions: dict[str, list[str]] = field(default_factory=dict)
    results: list[Result] = field(default_factory=list)
    aliases: dict[str, str] = field(default_factory=dict)
    secrets: set[str] = field(default_factory=set)

    @property
    def summary(self) -> str:
        outcomes = [result.outcome.lower() for result in self.results]
        return ", ".join(f"{outcomes.count(n)} {n}" for n in ("passed", "failed", "skipped"))

    def __str__(self) -> str:
        return "\n".join(self._lines()) + "\n"

    def _lines(self) -> Iterator[str]:
        yield f"# Acceptance test of pgha {self.version}\n\nSteps: {self.summary}.\n"
        yield "| Step | Result | Seconds | Note |\n|---|---|--:|---|"
        for step, outcome, seconds, note, _ in self.results:
            cell = " ".join(self.hide(note).split()).replace("|", r"\|")
            yield f"| {step} | {outcome} | {seconds:.0f} | {cell} |"
        yield "\n| Host | System | Packages |\n|---|---|---|"
        for name, system in self.systems.items():
            yield f"| {self.hide(name)} | {system} | {', '.join(self.versions.get(name, ()))} |"
        for result in self.results:
            for source, text in result.logs.items():
                yield f"\n## {result.step}: {self.hide(source)}\n"
                yield from (f"    {line}" for line in self.hide(text).splitlines()[-OUTPUT_LINES:])

    def hide(self, text: str) -> str:
        """Replace secrets, known names, the servers in URLs, and all addresses."""
        for secret in sorted(filter(None, self.secrets), key=len, reverse=True):
            text = text.replace(secret, "SECRET")
        names = "|".join(map(re.escape, sorted(filter(None, self.aliases), key=len, reverse=True)))
        if names:
            text = re.sub(rf"(?<![^\W_])(?:{names})(?![^\W_])", lambda m: self.aliases[m[0]], text)
        text = re.sub(r"(?<=://)(?!HOST\d)[^\s/'\"]+", "SERVER", text)
        return re.sub(f"{IPV4}|{IPV6}", _hide_address, text)


def _hide_address(match: re.Match[str]) -> str:
    try:
        return match[0] if ip_address(match[0]).is_loopback else "ADDRESS"
    except ValueError:  # such as a time
        return match[0]


def texts_in(document: object) -> Iterator[str]:
    """Yield each line of each string in a document."""
    if isinstance(document, str):
        yield from document.splitlines()
    elif isinstance(document, dict | list):
        for value in document.values() if isinstance(document, dict) else document:
            yield from texts_in(value)
