"""What the acceptance test reads from the hosts itself, over ssh."""

import subprocess
from contextlib import suppress

import gevent
from pyinfra import inventory

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.systems.versions import Program
from pgha.operations import sessions
from pgha.operations.util import screen

SECONDS, LOG_LINES, MARK = 120, 60, "pgha-output:"
# Prints what the test could destroy, or would run beside.
DATA = """for each in "$@"; do
    [ -z "$(ls -A "$each" 2>/dev/null | grep -vx lost+found)" ] || echo "$each"
done
find /var/lib/postgresql/ /var/lib/pgsql/ -maxdepth 3 -name PG_VERSION -printf '%h\\n' 2>/dev/null
cat /proc/[0-9]*/comm 2>/dev/null | grep -Ex 'postgres|postmaster|etcd' | sort -u |
    sed 's/^/a running /'
"""
SYSTEM = """. /etc/os-release
echo "$PRETTY_NAME, Linux $(uname -rm), virtualization: $(systemd-detect-virt),"
echo "$(nproc) cores, $(awk '/MemTotal/ { printf "%.1f", $2 / 1048576 }' /proc/meminfo) GiB,"
echo "SELinux: $(getenforce 2>/dev/null || echo none)"
"""
VERSIONS = """{ dpkg-query -W -f '${Package} ${Version}\\n' "$@"
    rpm -q --qf '%{NAME} %{VERSION}-%{RELEASE}\\n' "$@"; } 2>/dev/null | awk 'NF == 2'
"""
ROUTINE = (
    "INFO: (no action|Lock owner|establishing)|IDENTIFY_SYSTEM|system is starting up|]:   "
    "|left-over process|unclean termination|remains running after"  # for each process of PostgreSQL
)
LOGS = f"""systemctl --failed --plain --no-legend
journalctl -q --no-hostname -o short-iso --since "-$1 s" -u patroni -u etcd -u haproxy \\
    -u pgbouncer -u keepalived -u 'pgha-*' -u 'pgbackrest*' |
    grep -vE '{ROUTINE}' | tail -n {LOG_LINES}
"""


def read(name: str, script: str, *arguments: str) -> list[str]:
    """Return the lines that a script of root prints; raises ClusterError without an answer."""
    words = ["sh", "-c", f"echo {MARK}\n{script}", "sh", *arguments]
    with sessions.start(name, words, "root", stdout=subprocess.PIPE) as process:
        with suppress(subprocess.TimeoutExpired):
            # A login may print a banner first.
            _, mark, text = process.communicate(timeout=SECONDS)[0].partition(MARK.encode())
            if mark and process.returncode == 0:
                return text.decode(errors="replace").strip().splitlines()
        process.kill()
    raise ClusterError(
        f"could not run a command as root on {name}",
        "Try ssh and sudo there. If sudo needs a password, set PGHA_SUDO_PASSWORD.",
    )


def confirm_keys() -> None:
    """Log in to all hosts at once, so that one question shows their unknown keys."""
    gevent.joinall([gevent.spawn(host.connect) for host in inventory], raise_error=True)
    for host in inventory:
        host.disconnect()
    if terminal := screen.current():
        terminal.close()


def require_empty(cluster: Cluster) -> None:
    """Refuse (ClusterError) hosts with data, and settings that reach another site."""
    if cluster.other:
        raise ClusterError("cannot test a cluster with two sites", "Leave out the other site.")
    paths = ["/etc/pgha", cluster.etcd.data_dir, cluster.pgbackrest.repository_path]
    for host in cluster.hosts:
        if data := read(host.name, DATA, *paths, *cluster.postgresql.directories.values()):
            raise ClusterError(
                f"cannot test on {host.name}, which has data: {', '.join(data)}",
                "Use newly installed hosts. If an earlier test has left this, run"
                " `pgha destroy --delete-backups` with the same inventory.",
            )


def system(name: str) -> str:
    return " ".join(read(name, SYSTEM))


def versions(cluster: Cluster, name: str) -> list[str]:
    packages = {package for program in Program for package in (program.debian, program.el)}
    return read(name, VERSIONS, *sorted(p.format(cluster.postgresql.version) for p in packages))


def logs(name: str, seconds: float) -> str:
    """Return the failed units of a host, and what its services have logged lately."""
    try:
        return "\n".join(read(name, LOGS, f"{seconds:.0f}"))
    except ClusterError:
        return "The host did not answer."


def names(name: str) -> set[str]:
    """Return all names under which messages could mention a host."""
    own = read(name, "uname -n; hostname -f 2>/dev/null || true")
    return {name, *own, str(inventory.get_host(name).data.get("ssh_hostname") or name)}
