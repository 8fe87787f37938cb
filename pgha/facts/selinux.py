"""SELinux: its mode, booleans, file labels and denials, read with the tools of the base policy."""

import re
from typing import TypedDict

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER


class SelinuxMode(Fact[str]):
    """Return "enforcing", "permissive" or "disabled"; a host without SELinux counts as disabled."""

    @override
    def command(self) -> StringCommand:
        return StringCommand("getenforce 2>/dev/null || echo Disabled")

    @override
    def process(self, output: list[str]) -> str:
        return output[0].strip().lower()


class SelinuxBooleans(Fact[dict[str, bool]]):
    """Return the state of those booleans among `names` that the policy has."""

    default = dict

    @override
    def command(self, names: list[str]) -> StringCommand:
        loop = StringCommand("for name in", *map(QuoteString, names))
        return StringCommand(loop, '; do getsebool "$name" 2>/dev/null; done; true')

    @override
    def process(self, output: list[str]) -> dict[str, bool]:
        rows = [words for words in map(str.split, output) if len(words) == 3]
        return {name: value == "on" for name, _, value in rows}


class Labels(TypedDict):
    """SELinux types: `rules` by the pattern of each local rule, `files` by each existing path."""

    rules: dict[str, str]
    files: dict[str, str]


class SelinuxLabels(Fact[Labels]):
    """Return the local labeling rules, and the current types of `paths`."""

    @override
    def command(self, paths: list[str]) -> StringCommand:
        return StringCommand(
            f"{AS_OWNER}cat /etc/selinux/*/contexts/files/file_contexts.local 2>/dev/null;"
            " for path in", *map(QuoteString, paths),
            "; do as_owner stat -c 'label %C %n' \"$path\" 2>/dev/null; done; true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Labels:
        labels = Labels(rules={}, files={})
        for line in output:
            if match := re.match(r"label \S+?:\S+?:(\w+)\S* (/.*)", line):
                labels["files"][match[2]] = match[1]
            elif match := re.match(r"(/\S+)\s+(?:--?\S?\s+)?\S+?:\S+?:(\w+)", line):
                labels["rules"][match[1]] = match[2]
        return labels


class SelinuxDenials(Fact[list[str] | None]):
    """Return the kinds of denials since `path` was written; None if auditd does not run."""

    @override
    def command(self, path: str) -> StringCommand:
        return StringCommand(
            "if pidof auditd >/dev/null 2>&1; then"
            " echo since=$(stat -c %Y", QuoteString(path), "2>/dev/null || echo 0);"
            " cat /var/log/audit/audit.log | grep 'avc: *denied' | tail -n 1000; fi; true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[str] | None:
        if not output:
            return None
        since, denials = int(output[0].partition("=")[2]), []
        for line in output[1:]:
            time = re.search(r"audit\((\d+)", line)
            if time and int(time[1]) >= since:
                parts = (r'comm="([^"]+)"', r"\{ (.+?) \}", r"tclass=(\w+)")
                matches = (re.search(part, line) for part in parts)
                denials.append(" ".join(match[1] for match in matches if match))
        return list(dict.fromkeys(denials))
