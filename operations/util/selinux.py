"""SELinux: set the booleans and file labels that the cluster needs; the mode stays as it is.

The policy confines HAProxy and keepalived, and limits which files sshd can read as the SSH keys of
postgres. Patroni, PostgreSQL, etcd, PgBouncer and pgBackRest run unconfined. Their data still gets
a database's label, so that confined tools can work with it.
"""

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.as_owner import AS_OWNER
from pgha.facts.selinux import SelinuxBooleans, SelinuxLabels, SelinuxMode
from pgha.model.errors import ClusterError
from pgha.model.systems.platforms import Platform
from pgha.operations import Commands, operation
from pgha.operations.util.reading import read

DATABASE, SSH = "postgresql_db_t", "ssh_home_t"
# By default, HAProxy and keepalived's check script may only connect to web ports.
HAPROXY_BOOLEANS = ["haproxy_connect_any", "keepalived_connect_any"]
# A minimal installation does not include semanage.
SEMANAGE_PACKAGE = "policycoreutils-python-utils"
SEMANAGE = (
    f"command -v semanage >/dev/null || dnf -y -q install {SEMANAGE_PACKAGE}"
    " || { echo 'HINT: Install the package that contains semanage.' >&2; exit 1; }"
)


def is_on(platform: Platform) -> bool:
    """Return whether SELinux is enforcing or permissive; Debian hosts are not checked."""
    return not platform.is_debian and read(SelinuxMode) in ("enforcing", "permissive")


def label(platform: Platform, paths: dict[str, str]) -> None:
    """Label paths and everything below them, with rules that survive a relabel."""
    if is_on(platform):
        label_paths(paths=paths)


@operation("Set SELinux booleans for HAProxy")
def set_booleans(booleans: list[str]) -> Commands:
    """Turn on SELinux booleans persistently, except for those that this host's policy lacks."""
    current = read(SelinuxBooleans, names=booleans)
    if not current:
        raise ClusterError(
            f"could not read the SELinux booleans {', '.join(booleans)} on {host.name}",
            "Run `getsebool -a` there.",
            hosts=[host.name],
        )
    off = [name for name, is_set in current.items() if not is_set]
    if not off:
        host.noop("already on")
        return
    yield StringCommand("setsebool -P", *(QuoteString(f"{name}=on") for name in off))


@operation("Label files for SELinux")
def label_paths(paths: dict[str, str]) -> Commands:
    """Set the SELinux type of paths and everything below them.

    + paths: the type for each absolute path; a path need not exist yet
    """
    current = read(SelinuxLabels, paths=list(paths))
    if current is None:
        raise ClusterError(
            f"could not read the SELinux labels of {', '.join(paths)} on {host.name}",
            "Run `ls -dZ` there.",
            hosts=[host.name],
        )
    missing = [
        path for path, type_ in paths.items() if current["rules"].get(_pattern(path)) != type_
    ]
    if missing:
        yield StringCommand(SEMANAGE)
    for path in missing:
        rule = StringCommand("-t", QuoteString(paths[path]), QuoteString(_pattern(path)))
        # Adding fails if there is a rule with this pattern. Then modify that rule.
        yield StringCommand(
            "semanage fcontext -a", rule, "2>/dev/null || semanage fcontext -m", rule
        )
    mislabeled = [
        path for path, type_ in paths.items() if current["files"].get(path, type_) != type_
    ]
    if mislabeled:
        restore = '; do as_owner restorecon -R "$path/" || exit 1; done'
        yield StringCommand(f"{AS_OWNER}for path in", *map(QuoteString, mislabeled), restore)
    if not (missing or mislabeled):
        host.noop("already labeled")


def _pattern(path: str) -> str:
    """Return the file context pattern for a path and everything below it."""
    return path.replace(".", r"\.") + "(/.*)?"
