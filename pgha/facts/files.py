"""The state of files and systemd units, read in one command."""

import re
import shlex
import stat
from collections.abc import Sequence
from typing import TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.model.deploy.record import FILE

# The host masks secrets before their text can reach a log: values whose key names a secret, and all
# lines of a private key. In JSON, a private key is one line and is masked up to its end.
_NAMES = "password|passphrase|secret|cipher-pass|s3-key|azure-key"
_BEGIN, _END = "-----BEGIN [A-Z ]*KEY-----", "^-----END [A-Z ]*KEY-----"
MASKED = "*MASKED*"
REDACT = (
    f"/{_BEGIN}/,/{_END}/s/.*/{MASKED}/;"
    rf"s/(({_NAMES})[\"']?[[:space:]]*[:=]).*/\1 {MASKED}/I"
)
_AFTER_NAME = re.compile(rf"((?:{_NAMES})[\"']?[ \t]*[:=]).*", re.IGNORECASE)


def redacted(text: str) -> list[str]:
    """Return the lines of a text with secrets masked, exactly as a host masks those of a file."""
    lines, is_key = list[str](), False
    for line in text.splitlines():
        begins = not is_key and re.search(_BEGIN, line)
        lines.append(MASKED if is_key or begins else _AFTER_NAME.sub(rf"\1 {MASKED}", line))
        is_key = bool(begins) or (is_key and not re.search(_END, line))
    return lines


# As few processes as possible: in a deploy that changes nothing, this is most of a host's work.
READ = """
stat -L -c 'path %f %U %G %Y %n' "$@" 2>/dev/null
sha256sum "$@" 2>/dev/null
"""
SHOW = f"""
for path; do
  if [ -f "$path" ]; then
    echo "show $path"; sed -E -e {shlex.quote(REDACT)} -e 's/^/| /' -e '$a\\' "$path"
  fi
done
"""
SCRIPT = """
read={read}
set --; user=''; theirs=''
# Paths below directories of service users are read together. None of them contains a space.
read_theirs() {{ [ -z "$theirs" ] || become "$user" sh -c "$read" sh $theirs; theirs=''; }}
for path in {paths}; do
  owner_of "$path"
  if [ "$owner" = root ]; then set -- "$@" "$path"; continue; fi
  [ "$owner" = "$user" ] || read_theirs
  user=$owner theirs="$theirs $path"
done
read_theirs
if [ $# -gt 0 ]; then sh -c "$read" sh "$@"; fi
read_units() {{
  if [ $# = 0 ]; then return; fi
  echo "units $*"
  # Prints the properties of one unit after the other, with an empty line between them.
  properties=$(systemctl show -p LoadState -p ActiveState -p UnitFileState -p MainPID "$@")
  echo "$properties" | sed 's/^/property /'
  pids=$(echo "$properties" | sed -n 's/^MainPID=\\([1-9]\\)/\\1/p' | paste -s -d , -)
  if [ -n "$pids" ]; then ps -o pid=,ppid=,etimes= -p "$pids" --ppid "$pids"; fi
}}
read_units {units}
echo "now $(date +%s)"
echo end
"""
CHECKSUM = re.compile(r"([0-9a-f]{64})  (.+)")
PROCESS = re.compile(r" *(\d+) +(\d+) +(\d+)")  # its ID, that of its parent, and its age
# HAProxy starts new workers at each reload. Other services start children at any time, such as
# psql, so a new child does not mean that they have read their files again.
WITH_WORKERS = "haproxy.service"


class PathState(TypedDict):
    """One file or directory; `lines` is its text with secrets masked, if requested."""

    mode: str
    user: str
    group: str
    mtime: int
    sum: str
    lines: list[str]


class UnitState(TypedDict):
    """One systemd unit.

    + started: when the main process started, or HAProxy's youngest worker, in seconds since the
      epoch. If the unit does not run, the current time.
    """

    load: str
    active: str
    enabled: str
    started: int


class ComponentState(TypedDict):
    """The state of paths and units; missing paths are left out, missing units are "not-found"."""

    paths: dict[str, PathState]
    units: dict[str, UnitState]


class StateFact(Fact[ComponentState | None]):
    """Mode, owner, age and SHA-256 of paths, and the state of units.

    .. code:: python

        {"paths": {"/etc/haproxy": {"mode": "755", "user": "root", ..., "sum": "directory"}},
         "units": {"haproxy.service": {"load": "loaded", "active": "active", ...}}}
    """

    @override
    def process(self, output: list[str]) -> ComponentState:
        paths, lines = dict[str, PathState](), list[str]()
        names, properties, processes, now = list[str](), [dict[str, str]()], list[list[int]](), 0
        for line in output:
            kind, _, rest = line.partition(" ")
            if kind == "|":
                lines.append(rest)
            elif (checksum := CHECKSUM.fullmatch(line)) and checksum[2] in paths:
                paths[checksum[2]]["sum"] = checksum[1]
            elif kind == "path":
                path, path_state = _path(rest)
                paths[path] = path_state
            elif kind == "show":
                lines = paths[rest]["lines"]
            elif kind == "units":
                names = rest.split()
            elif kind == "property" and not rest:  # the next unit
                properties.append({})
            elif kind == "property":
                name, _, value = rest.partition("=")
                properties[-1][name] = value
            elif process := PROCESS.fullmatch(line):
                processes.append([int(number) for number in process.groups()])
            elif kind == "now":
                now = int(rest)
                for each in paths.values():
                    each["mtime"] = int(in_past(each["mtime"], now))
        properties += [{} for _ in names]  # without systemd, nothing is known about any unit
        units = {
            unit: _unit(unit, values, processes, now)
            for unit, values in zip(names, properties, strict=False)
        }
        return ComponentState(paths=paths, units=units)


class FilesAndUnits(StateFact):
    """Return the state of paths and units.

    + show: also return the text of files, with secrets masked (for `--diff`)
    """

    @override
    def command(self, paths: list[str], units: list[str], show: bool = False) -> StringCommand:
        return _command(shlex.join(paths), shlex.join(units), show)


class KnownFilesAndUnits(StateFact):
    """Return the state of the paths and units that this host's record lists."""

    @override
    def command(self, show: bool = False) -> StringCommand:
        paths, units = (
            f"""$(sed -n 's/.*"{name}": "\\([^"]*\\)".*/\\1/p' {FILE} 2>/dev/null)"""
            for name in ("read_paths", "read_units")
        )
        return _command(paths, units, show)


def in_past(mtime: float, now: float) -> float:
    """Return the time of a file, or 0 if it was written before the clock was set back.

    Otherwise, it would be newer than each reload and restart until the clock has caught up.
    """
    return mtime if mtime <= now else 0


def _command(paths: str, units: str, show: bool) -> StringCommand:
    read = shlex.quote(READ + SHOW if show else READ)
    return StringCommand(AS_OWNER + SCRIPT.format(read=read, paths=paths, units=units).strip())


def _path(line: str) -> tuple[str, PathState]:
    mode, user, group, mtime, path = line.split(" ", 4)
    bits = int(mode, 16)
    return path, PathState(
        mode=f"{bits & 0o7777:o}",
        user=user,
        group=group,
        mtime=int(mtime),
        sum="directory" if stat.S_ISDIR(bits) else "",
        lines=[],
    )


def _unit(
    name: str, properties: dict[str, str], processes: Sequence[list[int]], now: int
) -> UnitState:
    """Return the state of a unit.

    + processes: the ID, the parent's ID and the age in seconds of each
    + now: read after the ages, so that no unit looks older than it is
    """
    main = int(properties.get("MainPID") or 0)
    ages = [age for pid, _, age in processes if pid == main]
    if name == WITH_WORKERS:
        ages += [age for _, parent, age in processes if parent == main]
    return UnitState(
        load=properties.get("LoadState", ""),
        active=properties.get("ActiveState", ""),
        enabled=properties.get("UnitFileState", ""),
        started=now - min(ages, default=0),
    )
