"""Installed packages and held versions."""

import re
import shlex
from collections.abc import Sequence
from typing import Literal, NamedTuple

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.procedures.upgrade.minor import Update

Family = Literal["debian", "el"]


class InstalledPackages(Fact[dict[str, str]]):
    """Return the versions of those packages among `names` that are installed."""

    default = dict

    @override
    def command(self, family: Family, names: list[str]) -> StringCommand:
        quoted = [QuoteString(name) for name in names]
        if family == "debian":
            dpkg_format = "${db:Status-Abbrev} ${Package} ${Version}\\n"
            return StringCommand(
                "dpkg-query -W -f", QuoteString(dpkg_format), *quoted, "2>/dev/null || true"
            )
        rpm_format = "ii  %{NAME} %{VERSION}-%{RELEASE}\\n"
        return StringCommand("rpm -q --qf", QuoteString(rpm_format), *quoted, "|| true")

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        rows = [words for words in map(str.split, output) if len(words) == 3]
        # "hi" is a package that is installed and held.
        return {name: version for status, name, version in rows if status in ("ii", "hi")}


class AvailablePackages(Fact[dict[str, str]]):
    """Return the versions that would be installed of those packages that a repository has."""

    default = dict

    @override
    def command(self, family: Family, names: list[str]) -> StringCommand:
        quoted = [QuoteString(name) for name in names]
        if family == "debian":
            # "patroni:", and below it "  Candidate: 4.1.5-2"
            pairs = "| awk '/^[^ ]/ { name = $1 } $1 == \"Candidate:\" { print name, $2 }'"
            return StringCommand("LC_ALL=C apt-cache policy", *quoted, pairs)
        query = QuoteString("%{name}: %{version}\\n")
        return StringCommand("dnf -q repoquery --latest-limit=1 --qf", query, *quoted, "|| true")

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        pairs = (line.split(": ") for line in output if ": " in line)
        return {name: version for name, version in pairs if version != "(none)"}


class Transaction(NamedTuple):
    """The names of the packages that an installation changes."""

    added: list[str]
    upgraded: list[str]
    removed: list[str]
    # Packages that no repository has. Only a preview that has reached all repositories lists any.
    unknown: list[str]
    versions: dict[str, str]  # of the added and upgraded ones


# Downloads the package lists to a temporary directory, so the host stays as it is. It may lack
# PGDG's key, and nothing is installed from these lists. All calls share one cache, which some
# images disable, and none needs the lists of source packages.
APT_PREVIEW = """
own=$(mktemp -d) && trap 'rm -rf "$own"' EXIT && chmod 755 "$own" && cd "$own" || exit
cp -a /var/lib/apt/lists /etc/apt/sources.list .
[ -z "$pgdg" ] || grep -qsE "^[^#]*[[:space:]]${pgdg##* }" sources.list \\
    /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources ||
  printf '\\ndeb [trusted=yes] %s main\\n' "$pgdg" >>sources.list
echo "Dir::State::Lists $own/lists; Dir::Etc::SourceList $own/sources.list; Dir::Cache $own;
Dir::Cache::pkgcache pkgcache.bin;
#clear Acquire::IndexTargets::deb-src;
#clear APT::Update;" >apt.conf
options="-c $own/apt.conf"
apt-get $options -qq -o Acquire::Languages=none -o Acquire::Retries=0 -eany update >/dev/null &&
  known=$(apt-cache $options policy "$@" | awk '/^[^ ]/ {n = $1} /Candidate: [0-9]/ {print n}') &&
  for name; do echo "$known" | grep -qxF "$name:" || echo unknown "$name"; done
"""
# Lines such as "   libpq5 (17.6-1 => 18.6-3)" below headings. With --print-uris, apt installs
# nothing, and takes a third of the time of --simulate. A "*" marks a package that is purged.
APT_EFFECTS = """
apt-get $options --print-uris -V -o quiet=1 -o APT::Get::Show-Upgraded=1 -o APT::Output-Version=0 \\
    install --no-install-recommends "$@" | awk '/^[^ ]/ { kind = "" }
  /NEW packages/ { kind = "added" } /will be (upgraded|DOWNGRADED):/ { kind = "upgraded" }
  /will be REMOVED/ { kind = "removed" } kind && /^ / { gsub(/[()*]/, ""); print kind, $1, $NF }'
"""
# A table with headings such as "Upgrading:". With strict=0, unknown packages are left out.
DNF_EFFECTS = """
dnf --assumeno --setopt=strict=0 install "$@" | awk '/^[^ ]/ { kind = "" }
  /^Installing/ { kind = "added" } /^(Up|Down)grading/ { kind = "upgraded" }
  /^Removing/ { kind = "removed" } kind && /^ [^ ]/ { print kind, $1, $3 }
  $1 == "replacing" { sub(/[.][^.]*$/, "", $2); print "removed", $2 }'
"""


class _Effects(Fact[Transaction]):
    """Return what an installation would do; nothing if it would fail."""

    @staticmethod
    @override
    def default() -> Transaction:
        return Transaction([], [], [], [], {})

    @override
    def process(self, output: list[str]) -> Transaction:
        found = self.default()
        for kind, name, *rest in map(str.split, output):
            getattr(found, kind).append(name)
            if rest and kind != "removed":
                found.versions[name] = rest[0]
        return found


class AptEffects(_Effects):
    """Return what an installation with apt would do.

    + is_preview: apt's package lists may be outdated, and must stay so
    + pgdg: for such a preview, the URL and suite of a repository that the host is going to get
    """

    @override
    def command(self, names: list[str], is_preview: bool = False, pgdg: str = "") -> StringCommand:
        script = APT_PREVIEW + APT_EFFECTS if is_preview else APT_EFFECTS
        return StringCommand(
            f"exec 2>/dev/null; export LC_ALL=C; options=; pgdg={shlex.quote(pgdg)};"
            f" set -- {shlex.join(names)}{script.rstrip()}"
        )


class DnfEffects(_Effects):
    """Return what an installation with dnf would do.

    + options: more arguments, as words of the shell
    """

    @override
    def command(self, names: list[str], options: str = "") -> StringCommand:
        return StringCommand(
            f"exec 2>/dev/null; export LC_ALL=C; set -- {options} {shlex.join(names)}"
            + DNF_EFFECTS.rstrip()
        )


class PackageUpdates(Fact[list[Update] | None]):
    """Return the installed packages that have a newer version, or None if that is unknown.

    + refresh: the command that downloads the package lists first
    + only_for: the list may be empty if none of these packages has an update
    """

    @override
    def command(
        self, family: Family, refresh: str = "true", only_for: Sequence[str] = ()
    ) -> StringCommand:
        if family == "debian":
            # "libpq5/stable,stable-security 17.7-0+deb13u1 amd64 [upgradable from: 17.6-0+deb13u1]"
            listing = (
                "apt list --upgradable 2>/dev/null | sed -En"
                r" 's|^([^/]+)/(\S+) (\S+) .*from: (.*)]$|\1 \4 \3 \2|p';"
                # An installation that was interrupted has to be completed.
                " dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version} ${Version} -\\n'"
                " | sed -n 's/^.[UFWt]. //p'"
            )
            if only_for:  # `apt list` takes ten times as long
                is_current = (
                    f"apt-cache policy {shlex.join(only_for)} | awk '/Installed:/ {{ old = $2 }}"
                    """ /Candidate:/ && old != "(none)" && old "" != $2 { exit 1 }'"""
                )
                listing = f"{is_current} || {listing}"
        else:
            query = "dnf -q -C --disableplugin=versionlock repoquery --upgrades --latest-limit=1"
            listing = (
                f"security=$({query} --security --qf '%{{name}}\\n');"
                f" {query} --qf '%{{name}} %{{version}}-%{{release}}\\n' | grep . | sort -u"
                " | while read -r name new; do"
                " old=$(rpm -q --qf '%{VERSION}-%{RELEASE}\\n' $name | tail -n 1);"
                ' kind=$(echo "$security" | grep -qxF $name && echo -security || echo -);'
                " echo $name $old $new $kind; done"
            )
        return StringCommand(
            f"export LC_ALL=C; if ({refresh}) >/dev/null; then {listing}; echo end; fi"
        )

    @override
    def process(self, output: list[str]) -> list[Update] | None:
        if output[-1] != "end":
            return None
        rows = map(str.split, output[:-1])
        return [Update(name, old, new, "-security" in origin) for name, old, new, origin in rows]


class AptSources(Fact[list[str]]):
    """Return the files that name a package repository for apt.

    This does not ask apt, which lists only repositories whose index it has downloaded.

    + suite: such as "trixie-pgdg"
    """

    default = list

    @override
    def command(self, suite: str) -> StringCommand:
        entry = QuoteString(f"^[^#]*[[:space:]]{suite}([[:space:]]|$)")
        return StringCommand(
            "grep -rlsE --include='*.list' --include='*.sources'", entry,
            "/etc/apt/sources.list /etc/apt/sources.list.d || true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> list[str]:
        return output


class HeldPackages(Fact[set[str]]):
    """Return the names of packages that are excluded from upgrades."""

    default = set

    @override
    def command(self, family: Family) -> StringCommand:
        if family == "debian":
            return StringCommand("apt-mark showhold")
        # The file behind `dnf versionlock list`, which exists only with its plugin.
        return StringCommand("cat /etc/dnf/plugins/versionlock.list 2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> set[str]:
        # On Enterprise Linux: haproxy-0:3.2.8-1PGDG.rhel8.*; a leading ! excludes that version.
        names = (re.sub(r"-\d+:[^-]+-[^-]+$", "", line) for line in output)
        return {name for name in names if name and not name.startswith(("#", "!"))}


class DivertedFiles(Fact[set[str]]):
    """Return the files that Debian's packages install under another name."""

    default = set

    @override
    def command(self) -> StringCommand:
        return StringCommand("LC_ALL=C dpkg-divert --list '/etc/*'")

    @override
    def process(self, output: list[str]) -> set[str]:
        # local diversion of /etc/haproxy/haproxy.cfg to /etc/haproxy/haproxy.cfg.distrib
        return {line.partition("diversion of ")[2].partition(" to ")[0] for line in output}
