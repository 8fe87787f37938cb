"""A host's system and its data directory, read before anything changes."""

import json
import re
import shlex
from collections.abc import Sequence
from typing import Any, TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.agents.early_failover.hangs import Cause
from pgha.agents.early_failover.status import HANGS, METRICS
from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.model.systems.sizing import Hardware

# A service that has stopped leaves its last metrics.
READ_HANGS = f"find {METRICS} -mmin -0.5 -exec grep ^{HANGS} {{}} + 2>/dev/null"
TIME_SERVICES = "systemd-timesyncd ntpsec ntp ntpd openntpd ptp4l phc2sys"


def hangs_in(output: str) -> dict[str, str]:
    """Return the causes by member, except for a full disk: commands are needed to free it."""
    causes = re.findall(r'member="(.+)",cause="(.+)"', output)
    return {name: cause for name, cause in causes if cause != Cause.DISK_FULL.value}


class HostInfo(TypedDict):
    """The system that a host runs.

    + container: the kind of container, "" for a machine
    + sudo: "yes" if it works without a password, "missing" if it is not installed, or else ""
    + keeps_time: whether a time service other than chrony runs
    + ssh_port: the host's port that this connection uses, 0 if it does not use SSH
    + postgres_uid: of the user postgres, 0 if there is none yet
    + postgres_home: "" unless this user owns its home directory
    + addresses: its IPv4 addresses except for loopback, empty if `ip` is not installed
    + cores: 1 if unknown
    + clock: in seconds since the epoch
    + hanging: the causes by member, of this one and of the primary
    """

    os_release: dict[str, str]
    hanging: dict[str, str]
    container: str
    sudo: str
    keeps_time: bool
    ssh_port: int
    postgres_uid: int
    postgres_home: str
    addresses: list[str]
    cores: int
    clock: int


class HostIdentity(Fact[HostInfo | None]):
    """Return the system that a host runs; works without root, to detect missing sudo."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            "cat /etc/os-release;"
            ' echo "pgha_container=$(systemd-detect-virt --container 2>/dev/null)";'
            f" time=$(systemctl is-active {TIME_SERVICES} 2>/dev/null | grep -xm1 active);"
            ' echo "pgha_time=$time";'
            ' echo "pgha_ssh_port=${SSH_CONNECTION##* }";'
            ' echo "pgha_cores=$(nproc 2>/dev/null)";'
            ' echo "pgha_clock=$(date +%s)";'
            ' echo "pgha_postgres_uid=$(id -u postgres 2>/dev/null)";'
            ' echo "pgha_postgres_home=$(find -H ~postgres -prune -user postgres 2>/dev/null)";'
            # On Enterprise Linux, `ip` is in /usr/sbin, which a user's PATH may lack.
            ' echo "pgha_addresses=$(PATH="$PATH:/usr/sbin" ip -4 -o addr show 2>/dev/null'
            ' | awk \'{ sub("/.*", "", $4); printf "%s,", $4 }\')";'
            f" {READ_HANGS};"
            " if ! command -v sudo >/dev/null; then echo pgha_sudo=missing;"
            " elif sudo -n true 2>/dev/null; then echo pgha_sudo=yes; fi"
        )

    @override
    def process(self, output: list[str]) -> HostInfo:
        pairs = (line.partition("=") for line in output if "=" in line and HANGS not in line)
        values = {key: (shlex.split(value) or [""])[0] for key, _, value in pairs}
        addresses = values.pop("pgha_addresses", "").split(",")
        container = values.pop("pgha_container", "none")
        return HostInfo(
            sudo=values.pop("pgha_sudo", ""),
            keeps_time=values.pop("pgha_time", "") != "",
            ssh_port=int(values.pop("pgha_ssh_port", "") or 0),
            postgres_uid=int(values.pop("pgha_postgres_uid", "") or 0),
            postgres_home=values.pop("pgha_postgres_home", "").rstrip("/"),
            container="" if container == "none" else container,
            cores=int(values.pop("pgha_cores", "") or 1),
            clock=int(values.pop("pgha_clock", "") or 0),
            addresses=[ip for ip in addresses if ip and not ip.startswith("127.")],
            os_release=values,
            hanging=hangs_in("\n".join(output)),
        )


# The memory in kB, or the limit of the control group (versions 2 and 1, in bytes) if that is lower.
MEMORY = (
    "{ awk '/^MemTotal/ { print $2 }' /proc/meminfo; awk '$1 ~ /^[0-9]+$/ { print $1 / 1024 }'"
    " /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; }"
    " | sort -g | head -n 1"
)


class HostHardware(Fact[Hardware | None]):
    """Return a host's hardware.

    + path: on the disk that counts; missing directories are created there later
    """

    @override
    def command(self, path: str) -> StringCommand:
        return StringCommand(
            f"{MEMORY}; nproc; dir={shlex.quote(path)};"
            " while ! test -d $dir; do dir=$(dirname $dir); done; df -Pk $dir"
            " | awk 'NR == 2 { print $2 }'"
        )

    @override
    def process(self, output: list[str]) -> Hardware:
        memory, cores, disk = (int(float(line)) for line in output)
        return Hardware(memory >> 10, cores, disk >> 10)


class FreeSpace(Fact[dict[str, int] | None]):
    """Return how much of each disk and of its inodes is free, in percent, by mount point.

    + paths: directories on these disks; for a data directory, WAL and tablespaces count, too
    """

    @override
    def command(self, paths: Sequence[str]) -> StringCommand:
        df = """'for of in k i; do df -P$of "$0" "$0"pg_wal "$0"pg_tblspc/*; done 2>/dev/null'"""
        directories = shlex.join(f"{path}/" for path in paths)
        return StringCommand(
            f"{AS_OWNER}export LC_ALL=C; for path in {directories};"
            f' do as_owner sh -c {df} "$path"; done; echo end'
        )

    @override
    def process(self, output: list[str]) -> dict[str, int]:
        disks, suffix = {}, ""
        for line in output:
            if line.startswith("Filesystem"):
                suffix = " (inodes)" if "Inodes" in line else ""
            elif "%" in line:  # some file systems do not count inodes
                _, _, used, free, _, mount = line.split(None, 5)
                disks[mount + suffix] = 100 * int(free) // max(int(used) + int(free), 1)
        return disks


class DataDirectoryState(TypedDict):
    """The contents of a data directory, and what Patroni's configuration says about it.

    + data: "absent", "empty", "cluster" (it has a PG_VERSION) or "other"; an empty directory that
      does not belong to postgres counts as absent, since it may be a mount point without its disk
    + version: of the PostgreSQL cluster, "" if there is none
    + free_mib: free space on its file system
    + managed: whether Patroni's configuration names this directory
    + dynamic: the dynamic configuration that Patroni has applied here, {} if there is none
    """

    data: str
    version: str
    free_mib: int
    managed: bool
    dynamic: dict[str, Any]


# Prints nothing if this user may not list the directory.
CONTENT = """
if [ ! -d "$0" ]; then echo data=absent
elif [ -e "$0/PG_VERSION" ]; then echo data=cluster
elif files=$(ls -A "$0"); then
  if [ -n "$files" ]; then echo data=other
  elif [ "$(stat -c %U "$0")" = postgres ]; then echo data=empty
  else echo data=absent; fi
fi
echo version=$(cat "$0/PG_VERSION" 2>/dev/null)
""".strip()


class DataDirectory(Fact[DataDirectoryState | None]):
    """Return the state of a data directory."""

    @override
    def command(self, path: str, patroni_config: str) -> StringCommand:
        data, config = shlex.quote(path), shlex.quote(patroni_config)
        return StringCommand(
            f"{AS_OWNER}dir={data}; as_owner sh -c {shlex.quote(CONTENT)} $dir/;"
            " while ! as_owner test -d $dir; do dir=$(dirname $dir); done;"
            " echo free=$(df -Pk $dir | awk 'NR == 2 { print int($4 / 1024) }');"
            f" echo managed=$(grep -c '^ *data_dir:.*'{data}'\"*$' {config} 2>/dev/null);"
            f" printf 'dynamic=%s\\n' \"$(as_owner cat {data}/patroni.dynamic.json 2>/dev/null)\""
        )

    @override
    def process(self, output: list[str]) -> DataDirectoryState | None:
        values = dict(line.split("=", 1) for line in output)
        if "data" not in values:
            return None
        return DataDirectoryState(
            data=values["data"],
            version=values["version"],
            free_mib=int(values["free"]),
            managed=values["managed"] not in ("", "0"),
            dynamic=json.loads(values["dynamic"] or "{}"),
        )
