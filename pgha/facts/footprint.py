"""What deploys have brought to a host, and what of it is still there."""

import json
import re
import shlex
from collections.abc import Sequence
from typing import TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.foreign import HEADER
from pgha.facts.packages import Family
from pgha.model.deploy.footprint import ACCOUNTS, FILE, KEPT_USER, Footprint

# The command with which deploys install packages (operations/packages/apt.py), in apt's log.
INSTALL = "^Commandline: apt-get -q -o DPkg::Lock::Timeout=600 .* --no-install-recommends "
FIRST_PERSON = 1000  # lower IDs are those of system users
# Prints the name, the ID, and of a user also the comment.
SCRIPT = f"""
sed 's/^/footprint /' {FILE} 2>/dev/null
getent group {" ".join(ACCOUNTS)} | cut -d : -f 1,3 | sed 's/^/account /; s/$/:/'
getent passwd {" ".join(ACCOUNTS)} | cut -d : -f 1,3,5 | sed 's/^/account /'
zcat -f /var/log/apt/history.log* 2>/dev/null | sed -n 's/{INSTALL}/logged /p'
for unit; do if systemctl -q is-enabled "$unit" 2>/dev/null; then echo "enabled $unit"; fi; done
echo end
"""


class Account(TypedDict):
    """A user, or a group without a user. `is_kept`: see KEPT_USER."""

    is_system: bool
    is_kept: bool


class Origins(TypedDict):
    """What shows where the software of a host comes from.

    + footprint: None if no deploy has written one
    + accounts: those of ACCOUNTS that exist
    + logged: the packages that deploys have installed, according to apt's log
    + enabled: units
    """

    footprint: Footprint | None
    accounts: dict[str, Account]
    logged: list[str]
    enabled: list[str]


class HostOrigins(Fact[Origins | None]):
    """Return this host's footprint, and what is needed to write one.

    + units: to look for among the enabled ones
    """

    @override
    def command(self, units: Sequence[str] = ()) -> StringCommand:
        return StringCommand(f"set -- {shlex.join(units)}{SCRIPT}".strip())

    @override
    def process(self, output: list[str]) -> Origins:
        origins = Origins(footprint=None, accounts={}, logged=[], enabled=[])
        for line in output:
            kind, _, rest = line.partition(" ")
            if kind == "footprint":
                origins["footprint"] = Footprint(**json.loads(rest))
            elif kind == "account":
                name, number, comment = rest.split(":")
                origins["accounts"][name] = Account(
                    is_system=int(number) < FIRST_PERSON, is_kept=comment == KEPT_USER
                )
            elif kind == "logged":
                origins["logged"] += [word for word in rest.split() if word[0] != "-"]
            elif kind == "enabled":
                origins["enabled"].append(rest)
        return origins


class MatchingPaths(Fact[list[str] | None]):
    """Return the paths that match shell patterns.

    + patterns: a path that exists matches, also a link whose target is gone
    + managed: only a file with this project's header matches
    """

    @override
    def command(self, patterns: Sequence[str] = (), managed: Sequence[str] = ()) -> StringCommand:
        found = '"$path" >/dev/null 2>&1 && echo "$path"; done;'
        return StringCommand(
            f"{AS_OWNER}for path in {' '.join(patterns)}; do as_owner stat {found}",
            f"for path in {' '.join(managed)}; do as_owner grep -qs '{HEADER}' {found} echo end",
        )

    @override
    def process(self, output: list[str]) -> list[str] | None:
        return [*dict.fromkeys(output[:-1])] if output[-1] == "end" else None


class AllPackages(Fact[list[str] | None]):
    """Return the names of all installed packages."""

    @override
    def command(self, family: Family) -> StringCommand:
        if family == "debian":
            query = "dpkg-query -W -f '${db:Status-Status} ${Package}\\n'"
            return StringCommand(query, "| awk '$1 != \"not-installed\" { print $2 }'")
        return StringCommand("rpm -qa --qf '%{NAME}\\n'")

    @override
    def process(self, output: list[str]) -> list[str]:
        return output


class UnneededPackages(Fact[list[str] | None]):
    """Return the packages that were installed as dependencies, and that no other one needs.

    + kept: packages that apt takes for needed, with their dependencies
    + is_strict: for apt, a package that is only recommended is unneeded
    """

    @override
    def command(
        self, family: Family, kept: Sequence[str] = (), is_strict: bool = False
    ) -> StringCommand:
        if family == "debian":
            names = re.sub(r"([.+])", r"[\1]", "|".join(kept))
            return StringCommand(
                "LC_ALL=C apt-get -s -o APT::AutoRemove::SuggestsImportant=false",
                f"-o APT::AutoRemove::RecommendsImportant={str(not is_strict).lower()}",
                f"-o 'APT::NeverAutoRemove::=^({names})$' autoremove && echo end",
            )
        return StringCommand(
            "dnf -q --disablerepo='*' repoquery --unneeded --qf 'Remv %{name}\\n' && echo end"
        )

    @override
    def process(self, output: list[str]) -> list[str]:
        return [line.split()[1] for line in output if line.startswith("Remv ")]


class MentionsPort(Fact[bool]):
    """Return whether a file of firewalld names a port, not counting this project's policy."""

    default = bool

    @override
    def command(self, port: int) -> StringCommand:
        return StringCommand(f"grep -rls --exclude='pgha.xml*' 'port=\"{port}\"' /etc/firewalld; :")

    @override
    def process(self, output: list[str]) -> bool:
        return bool(output)
