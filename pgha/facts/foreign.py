"""Software on a host that this project has not installed, and would get in the way of."""

import shlex
from collections.abc import Sequence
from typing import TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact

# Every file that this project writes contains this.
HEADER = "Managed by pgha"
# Python searches these before the directories of packages. No packaged Patroni uses 3.9 or older.
PIP_PATRONI = [
    f"{root}/lib*/python3.??/*-packages/patroni" for root in ("/usr/local", "~postgres/.local")
]
SCRIPT = """
# Sets unit to the last service in the path of a control group.
find_unit() {{
  unit=${{1%.service*}}
  if [ "$unit" = "$1" ]; then unit=; else unit=${{unit##*/}}.service; fi
}}
# --cgroup names the unit of a socket. Older kernels and releases of ss only know its process.
{{ ss -Hlntp --cgroup || ss -Hlntp; }} 2>/dev/null | while read -r _ _ _ address _ user; do
  port=${{address##*:}}; case ' {ports} ' in *" $port "*) ;; *) continue ;; esac
  pid=${{user#*pid=}}; pid=${{pid%%,*}}
  find_unit "$user"; [ -n "$unit" ] || find_unit "$(cat "/proc/$pid/cgroup" 2>/dev/null)"
  echo "port $port $unit"
done
is_unmodified() {{
  if command -v dpkg-query >/dev/null; then
    set -- "$1" "$(md5sum <"$1" | cut -d ' ' -f 1)"
    dpkg-query -W -f '${{Conffiles}}\\n' | grep -qF " $1 $2"
  else
    rpm -qf "$1" >/dev/null && ! rpm -Vf --nodeps --noscripts "$1" | grep -q "^..5.* $1\\$"
  fi
}}
for file in {files}; do
  if [ ! -s "$file" ] || grep -q '{header}' "$file" || is_unmodified "$file"; then continue; fi
  echo "file $file"
done
for path in {overrides}; do [ ! -e "$path" ] || echo "override $path"; done
getent passwd postgres | cut -d : -f 6,7 | sed 's/^/postgres /'
echo end
"""


class Foreign(TypedDict):
    """What a host has that may not be this project's.

    + listeners: by port, the unit that listens there, "" for a program that is no unit
    + files: configuration files that are neither this project's nor unmodified ones of a package
    + overrides: the paths that match these patterns, whatever they contain
    + postgres: home directory and shell of the user postgres, "" if there is none
    """

    listeners: dict[int, str]
    files: list[str]
    overrides: list[str]
    postgres: str


class ForeignSoftware(Fact[Foreign | None]):
    """Return who uses ports and configuration files that this project needs."""

    @override
    def command(
        self, ports: Sequence[int], files: Sequence[str], overrides: Sequence[str] = ()
    ) -> StringCommand:
        script = SCRIPT.format(
            ports=" ".join(map(str, ports)),
            files=" ".join(map(shlex.quote, files)),
            header=HEADER,
            overrides=" ".join(overrides),
        )
        return StringCommand(script.strip())

    @override
    def process(self, output: list[str]) -> Foreign:
        foreign = Foreign(listeners={}, files=[], overrides=[], postgres="")
        for line in output:
            kind, _, rest = line.partition(" ")
            if kind == "port":
                port, _, user = rest.partition(" ")
                foreign["listeners"][int(port)] = user
            elif kind == "file":
                foreign["files"].append(rest)
            elif kind == "override":
                foreign["overrides"].append(rest)
            elif kind == "postgres":
                foreign["postgres"] = rest
        return foreign
