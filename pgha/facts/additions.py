"""What a person has added to a data directory."""

import re
from typing import NamedTuple

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact

# The files of PostgreSQL, Patroni, pgBackRest and pgha.
OWN = re.compile(
    r"base|global|PG_VERSION|current_logfiles|postmaster\.(opts|pid)|\w+\.signal|lost\+found"
    r"|pg_(commit_ts|dynshmem|logical|multixact|notify|replslot|serial|snapshots|stat|stat_tmp"
    r"|subtrans|tblspc|twophase|wal|xact)|(backup_label|tablespace_map)(\.old)?|backup_manifest"
    r"|(postgresql(\.auto|\.base)?|pg_hba|pg_ident)\.conf(\.backup)?|patroni\.dynamic\.json"
    r"|autoprewarm\.blocks|pgha[-_].*"
)
OWN_PARAMETERS = re.compile(
    r"restore_command|recovery_target.*|primary_\w+|archive_timeout|synchronized_standby_slots"
)
# A value may be a secret, so only its checksum leaves the host. pg_tblspc has PostgreSQL's links.
SCRIPT = r"""
test -e "$1" || exec echo end
cd "$1" || exit
find . -mindepth 1 -maxdepth 1 -printf 'entry %P\n'
find . -maxdepth 2 -path ./pg_tblspc -prune -o -type l -printf 'link %P -> %l\n'
sed -En 's/^\s*([[:alnum:]_.]+).*/altered \1/p' postgresql.auto.conf
sed -En 's/^\s*([[:alnum:]_.]+)/\1 /p' postgresql.base.conf |
    while read -r name value; do echo "base $name $(printf %s "$value" | sha256sum)"; done
echo end
"""


class Additions(NamedTuple):
    """What is neither PostgreSQL's own, nor written by the programs around it.

    + paths: files and folders at the top, and links with their targets
    + altered: the parameters that ALTER SYSTEM has set
    + base: the name and a checksum for each line of postgresql.base.conf
    """

    paths: list[str]
    altered: list[str]
    base: list[tuple[str, str]]


class DataAdditions(Fact[Additions | None]):
    """Return what a person has added to a data directory; nothing if there is none."""

    @override
    def command(self, data_dir: str) -> StringCommand:
        return StringCommand(
            "cd / && runuser -u postgres -- sh -c", QuoteString(SCRIPT), "sh",
            QuoteString(data_dir), "2>/dev/null | iconv -cf UTF-8 -t UTF-8 || true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Additions | None:
        if output[-1] != "end":
            return None

        def of(kind: str) -> list[str]:
            return sorted(line[len(kind) + 1 :] for line in output if line.startswith(f"{kind} "))

        links = {link.partition(" -> ")[0]: link for link in of("link")}
        others = [name for name in of("entry") if name not in links and not OWN.fullmatch(name)]
        return Additions(
            [*links.values(), *others],
            [name for name in of("altered") if not OWN_PARAMETERS.fullmatch(name)],
            [line.partition(" ")[::2] for line in of("base")],
        )
