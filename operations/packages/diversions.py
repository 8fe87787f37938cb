"""Keep the cluster's configuration when Debian's packages are upgraded.

With --force-confnew, dpkg replaces a changed configuration file with the package's own. HAProxy
then has no port for clients, and etcd forms a cluster of its own. A diversion makes dpkg write the
package's file next to ours, as FILE.distrib. rpm always keeps changed files.
"""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.packages import DivertedFiles
from pgha.operations import Commands, operation
from pgha.operations.util.reading import read

# By package, the file of its own that a deploy overwrites.
FILES = {
    "etcd-server": "/etc/default/etcd",
    "haproxy": "/etc/haproxy/haproxy.cfg",
    "pgbackrest": "/etc/pgbackrest.conf",
    "pgbouncer": "/etc/pgbouncer/pgbouncer.ini",
    "prometheus": "/etc/prometheus/prometheus.yml",
    "prometheus-alertmanager": "/etc/prometheus/alertmanager.yml",
}


@operation("Keep configuration files in package upgrades")
def divert(names: list[str]) -> Commands:
    """Divert the configuration files of those packages among `names` that have one."""
    diverted = read(DivertedFiles)
    missing = [path for name, path in FILES.items() if name in names and path not in diverted]
    if not missing:
        host.noop("already diverted")
    for path in missing:
        yield StringCommand("dpkg-divert --quiet --local --no-rename --add", QuoteString(path))
