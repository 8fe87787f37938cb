"""Read several facts in one command, since each command costs a round trip."""

import re
from collections.abc import Sequence
from typing import Any

from pyinfra.api import FactBase, QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact

MARK, FAILED = "pgha-fact", "pgha-fact-failed"
# Facts run in three lanes at once. All that log in to PostgreSQL share the first: a server whose
# connections are used up has only a few left for superusers.
LOGS_IN = re.compile(r"psql|pgha-findings")

Request = tuple[type[FactBase[Any]], dict[str, Any]]
"""A fact, and the arguments of its command."""


class Together(Fact[list[Any] | None]):
    """Return the results of several facts, in their order; None for one whose command fails.

    + seconds: if given, a fact that takes longer fails, and so do the later ones of its lane
    """

    facts: Sequence[FactBase[Any]] = ()

    @override
    def command(self, requests: Sequence[Request], seconds: int = 0) -> StringCommand:
        self.facts = [fact() for fact, _ in requests]
        lanes = dict[int, list[str | StringCommand]]()
        for number, (fact, (_, arguments)) in enumerate(zip(self.facts, requests, strict=True)):
            command = StringCommand(fact.command(**arguments))
            lane = 0 if LOGS_IN.search(str(command)) else 1 + number % 2
            if seconds:
                timeout = "" if getattr(fact, "has_own_timeout", False) else f"timeout {seconds} "
                limit = f'[ "${{pgha_late-}}" != 124 ] || exit 124; exec {timeout}sh -c'
                command = StringCommand(limit, QuoteString(command))
            # An output may lack its last newline.
            end = f") || {{ pgha_late=$?; echo; echo {FAILED}; }}; echo; echo {MARK} {number};"
            lanes.setdefault(lane, []).extend(["(", command, end])
        # The parts of a pipeline run at once. Each prints its output after that of the one before.
        words: list[str | StringCommand] = [":"]
        for commands in lanes.values():
            words += ["| { pgha_lane() {", *commands, "}; pgha_output=$(pgha_lane </dev/null);"]
            words.append("""cat; printf '%s\\n' "$pgha_output"; }""")
        return StringCommand(*words)

    @override
    def process(self, output: list[str]) -> list[Any]:
        results: list[Any] = [None for _ in self.facts]
        lines, numbers = list[str](), {f"{MARK} {n}": n for n in range(len(self.facts))}
        if numbers.keys() - {*output}:  # a shell was killed, so two outputs may have merged
            return results
        for line in output:
            if line not in numbers:
                lines.append(line)
                continue
            if FAILED not in lines:
                own = lines if lines[-1] else lines[:-1]
                results[numbers[line]] = self.facts[numbers[line]].process(own)
            lines = []
        return results
