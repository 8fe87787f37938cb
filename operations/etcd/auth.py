"""etcd users and their passwords: root for administration, and Patroni for its own keys.

Write access to Patroni's keys amounts to a shell on every database host, since it can set
archive_command. So etcd requires a password besides the client certificate.

A password can change without locking any host out. The name of a user contains a hash of its
password (root-d99ba5bf), so a new password means a new user, and the old one stays valid. Each
host switches to the new users when etcd has them. `delete_old_users` deletes the old ones when
every host has switched.
"""

import re
import shlex
from dataclasses import replace

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.etcd import EtcdAuthEnabled, EtcdUserNames, EtcdUsers
from pgha.model.cluster import ETCDCTL, Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets
from pgha.model.tasks import option
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import Commands, operation, run
from pgha.operations.util import files
from pgha.operations.util.errors import refuse_or_skip
from pgha.operations.util.files import File
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import say
from pgha.operations.util.wait import retry

# What Secrets.etcd_root_user and Secrets.etcd_patroni_user look like, for any password.
GENERATED_NAME = re.compile(r"(root|patroni)-[0-9a-f]{8}")
# Up to seven members create two users each at the same time, and a conflict costs one retry.
TRIES = 15


@operation("Update etcd credentials")
def update_credentials(node: Node, secrets: Secrets, may_wait: bool = False) -> Commands:
    """Create etcd's users for the current passwords, then write this host's pgha-etcdctl.

    + may_wait: if etcd does not answer, leave this to the next call instead of failing

    pgha-etcdctl has the administrator's login and names both users. It is written last. So if it is
    up to date, the users exist (or `enable` creates them), and etcd need not be queried.
    """
    script = _etcdctl_script(node, secrets)
    current = files.read([script])
    is_new = ETCDCTL not in current["paths"]
    if not is_new:
        # Never replace a password that etcd accepts with one that it rejects: root on this host
        # could not create the missing users any more. So the new script has to pass a query first.
        query = f"--endpoints {node.cluster.etcd_endpoints} user list >/dev/null 2>&1"
        script = replace(script, check=f"{{}} --command-timeout=5s {query}")
    changed = files.differing([script], current)
    if not changed:
        host.noop("credentials are up to date")
        return
    # This fact logs in with the script that is there, and so with the old password.
    users = None if is_new else read(EtcdUsers, endpoints=node.cluster.etcd_endpoints)
    if users is None and not is_new:
        if state.is_executing and not may_wait:
            raise ClusterError(
                f"etcd does not answer {host.name}, or rejects its password",
                f"Look at `{ETCDCTL} endpoint health` there.",
                hosts=[host.name],
            )
        host.noop("etcd does not answer yet, so the old password stays")
        return
    if users and "root" in users:  # otherwise `enable` has yet to create the first users
        for user, role, password in _users(secrets):
            if role not in users.get(user, []):
                yield _create_user(node.cluster, user, role, password)
    yield from files.write(changed)


def refuse_missing_user(node: Node, secrets: Secrets) -> None:
    """Refuse a run that would give Patroni a login that etcd does not have (ClusterError).

    Only the phase etcd creates it, on an etcd host. After an interrupted change of the passwords,
    Patroni would lose etcd otherwise, and the primary would step down.
    """
    members, active = node.cluster.etcd_members, run.active_hosts()
    if run.includes_phase("etcd") and any(member.name in active for member in members):
        return
    for member in members:
        users = read_if_up(EtcdUserNames, member.name, endpoints=node.cluster.etcd_endpoints)
        if users and secrets.etcd_patroni_user not in users:
            raise ClusterError(
                "etcd does not have Patroni's new password yet",
                f"Include the phase etcd and an etcd host, or deploy without {option('phases')} and"
                " --limit.",
            )


@operation("Enable etcd authentication")
def enable(node: Node, secrets: Secrets) -> Commands:
    """Create the users, restrict Patroni to its own keys, then require a password from all clients.

    If a run is interrupted before the last command, etcd still accepts clients without a password,
    and the next run repeats every step.
    """
    cluster = node.cluster
    is_enabled = read(EtcdAuthEnabled, endpoints=cluster.etcd_endpoints, member=node.name)
    if is_enabled is None:
        hint = "etcd may have no quorum. Look at `journalctl -u etcd` there."
        refuse_or_skip("could not determine whether etcd requires passwords", hint)
        return
    if is_enabled:
        host.noop("already enabled")
        return
    namespace, ctl = QuoteString(cluster.patroni.namespace), etcdctl(cluster)
    yield StringCommand(
        "{", ctl, "role get patroni >/dev/null 2>&1 ||", ctl, "role add patroni; } &&",
        ctl, "role grant-permission patroni --prefix=true readwrite", namespace,
    )  # fmt: skip
    for user, role, password in _users(secrets):
        yield _create_user(cluster, user, role, password)
    yield StringCommand(
        # etcd requires a user with the name root. It has no password, and gets no certificate.
        "{", ctl, "user get root >/dev/null 2>&1 ||", ctl, "user add root --no-password; } &&",
        ctl, "user grant-role root root &&", ctl, "auth enable",
    )  # fmt: skip


@operation("Delete old etcd users")
def delete_old_users(node: Node, secrets: Secrets) -> Commands:
    """Delete the users of old passwords, if this run includes every host that logs in to etcd."""
    cluster = node.cluster
    active = run.active_hosts()
    clients = cluster.etcd_members + cluster.postgres_members
    missing = [member.name for member in clients if member.name not in active]
    if not _old_users(cluster, secrets):
        host.noop("no old users")
        return
    if missing:
        say(f"keeping old etcd users until a run includes {', '.join(missing)}")
        host.noop("other hosts may still use the old passwords")
        return
    for name in _old_users(cluster, secrets, fresh=True):
        yield StringCommand(etcdctl(cluster), "user delete", QuoteString(name))


def _old_users(cluster: Cluster, secrets: Secrets, fresh: bool = False) -> list[str]:
    """Return the users of old passwords; none as long as a current one is missing."""
    users = {*(read(EtcdUserNames, fresh=fresh, endpoints=cluster.etcd_endpoints) or [])}
    current = {user for user, *_ in _users(secrets)}
    return sorted(filter(GENERATED_NAME.fullmatch, users - current)) if current <= users else []


def etcdctl(cluster: Cluster) -> StringCommand:
    """Return etcdctl with the endpoints of all members, since this host's own may be down."""
    return StringCommand(ETCDCTL, "--endpoints", QuoteString(cluster.etcd_endpoints))


def _etcdctl_script(node: Node, secrets: Secrets) -> File:
    content = files.render(
        "etcd/pgha-etcdctl.j2",
        user=secrets.etcd_root_user,
        password=shlex.quote(secrets.etcd_root),
        patroni_user=secrets.etcd_patroni_user,
        identity=ServiceIdentity("etcd", node.name),
        ca_file=CA_FILE,
        port=node.cluster.etcd.client_port,
    )
    return File(ETCDCTL, content, mode="700")


def _users(secrets: Secrets) -> tuple[tuple[str, str, str], ...]:
    """Return name, role and password of each user."""
    return (
        (secrets.etcd_root_user, "root", secrets.etcd_root),
        (secrets.etcd_patroni_user, "patroni", secrets.etcd_patroni),
    )


def _create_user(cluster: Cluster, user: str, role: str, password: str) -> StringCommand:
    """Return the command that creates a user if necessary, and grants it a role.

    All members run this at the same time. etcd rejects a request if another client has changed any
    user since the login, hence the retries.
    """
    name, ctl = QuoteString(user), etcdctl(cluster)
    create = StringCommand(
        "{", ctl, "user get", name, ">/dev/null 2>&1 ||",
        # printf is a shell builtin, so the password is in no process's arguments.
        'printf "%s\\n" "$password" |', ctl, "user add", name, "--interactive=false; } &&",
        ctl, "user grant-role", name, role,
    )  # fmt: skip
    return StringCommand("read -r password;", retry(create, TRIES), _stdin=f"{password}\n")
