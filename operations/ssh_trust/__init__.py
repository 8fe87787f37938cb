"""SSH trust between the repository host and the database hosts, for the user postgres.

Each host creates its own key, and the private key never leaves it. Public keys and host keys are
read over pyinfra's connection, which is trusted already, and pinned. So no key is accepted from the
network unverified. Each line ends with a marker that tells it from lines of others.

A key can run pgBackRest only, from one address (templates/pgbackrest/pgha-ssh-filter.j2). A pinned
host key is replaced only for hosts in `--data replaced_hosts=`. The logins are tried at once, since
sshd may have rules of its own.
"""

import base64
import binascii
import hashlib
import re

from pyinfra import host, logger, state
from pyinfra.api import QuoteString, StringCommand
from pyinfra.api.exceptions import ConnectError

from pgha.facts.host import HostIdentity
from pgha.facts.ssh import Keys, SshKeys
from pgha.model.cluster import SSH_PORT, Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.hosts import Host
from pgha.model.systems.platforms import Platform
from pgha.model.tasks import option
from pgha.model.tls import CA_FILE
from pgha.operations import Commands, operation, run
from pgha.operations.ssh_trust import logins
from pgha.operations.util import files, selinux
from pgha.operations.util.errors import readable, report_errors
from pgha.operations.util.files import Directory, File
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say

SSH_FILTER = "/usr/local/sbin/pgha-ssh-filter"
SSH_CONFIG = "/etc/ssh/ssh_config.d/10-pgha.conf"
MARKER = "pgha:"
# ssh-keygen refuses ed25519 if the crypto policy forbids it (FIPS).
CREATE_KEY = (
    'runuser -u postgres -- sh -c \'cd && ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519'
    ' || ssh-keygen -q -t ecdsa -b 384 -N "" -f .ssh/id_ecdsa\' </dev/null'
)


def deploy(node: Node) -> None:
    """Let the repository host and each database host run pgBackRest on one another."""
    if node.cluster.pgbackrest.transport == "tls":
        return
    peers, replaced = list(node.cluster.backup_peers(node.host)), _replaced_hosts(node.cluster)
    create_key(node=node)
    exchange_keys(node=node, peers=peers, replaced=replaced)
    logins.try_all(node=node, peers=peers)
    selinux.label(node.platform, {f"{node.platform.postgres_home}/.ssh": selinux.SSH})


@report_errors()
def _replaced_hosts(cluster: Cluster) -> list[str]:
    """Return the hosts in `--data replaced_hosts=`: new machines with an old name."""
    words = (run.options().replaced_hosts or "").split(",")
    names = [word.strip() for word in words if word.strip()]
    members = [member.name for member in cluster.hosts]
    for name in names:
        if name not in members:
            raise ClusterError(
                f"replaced_hosts names {name}, which is not in the inventory",
                f"Choose from {', '.join(members)}.",
            )
    return names


@operation("Create SSH keys")
def create_key(node: Node) -> Commands:
    """Create postgres's key pair, and the user if no package has created it."""
    home = node.platform.postgres_home
    if _read_keys(node)["public_key"]:
        host.noop("postgres has an SSH key")
        return
    yield StringCommand(
        "getent passwd postgres >/dev/null ||"
        " useradd --system --user-group --create-home --shell /bin/bash --home-dir",
        QuoteString(home), "postgres",
    )  # fmt: skip
    yield from files.write([Directory(f"{home}/.ssh", "postgres", "postgres", "700")])
    yield StringCommand(CREATE_KEY)


@operation("Exchange SSH keys")
def exchange_keys(node: Node, peers: list[Host], replaced: list[str]) -> Commands:
    """Pin the peers' host keys, authorize their postgres users, and remove former peers.

    A peer that cannot be reached, such as one outside of this run, keeps its present lines.

    + replaced: names of hosts whose host key may differ from the pinned one
    """
    own = _read_keys(node)
    authorized, known_hosts = _unmarked(own["authorized_keys"]), _unmarked(own["known_hosts"])
    ports = {}
    for peer in peers:
        marker = f" {MARKER}{peer.name}"
        pinned = [line for line in own["known_hosts"] if line.endswith(marker)]
        keys = _keys_of(peer, node.platform, pinned, replaced)
        if keys is None:
            authorized += [line for line in own["authorized_keys"] if line.endswith(marker)]
            known_hosts += pinned
            ports[peer.address] = _pinned_port(pinned)
            continue
        if _unfiltered(own["authorized_keys"], keys) and run.task().name != "adopt":
            say(
                f"Warning: postgres of {peer.name} is not limited to pgBackRest here. Delete the"
                f" line with its key and without {MARKER} in ~postgres/.ssh/authorized_keys"
            )
        # The port that sshd listens on; this machine may connect to a forwarded one.
        info = read(HostIdentity, on=peer.name, _sudo=False)
        port = ports[peer.address] = (info["ssh_port"] if info else 0) or SSH_PORT
        address = peer.address if port == SSH_PORT else f"[{peer.address}]:{port}"
        authorized.append(f"{_restrictions(node.cluster, peer)} {keys['public_key']}{marker}")
        known_hosts += [f"{address} {key}{marker}" for key in keys["host_keys"]]
    desired = _files(node, ports, authorized, known_hosts)
    current = files.read(desired, also=[CA_FILE])
    changed = files.differing(desired, current)
    # The next phase writes the CA file. So without it, no run has got beyond `logins.try_all`.
    if changed or CA_FILE not in current["paths"]:
        logins.require(node.name)
    if not changed:
        host.noop("the SSH keys are exchanged")
    yield from files.write(changed)


@operation("Revoke SSH trust")
def revoke(node: Node) -> Commands:
    """Remove what `exchange_keys` wrote, but not postgres's own key or lines of others."""
    own = _read_keys(node)
    shortened = [
        _key_file(node.platform, name, _unmarked(lines))
        for name, lines in (
            ("authorized_keys", own["authorized_keys"]),
            ("known_hosts", own["known_hosts"]),
        )
        if lines != _unmarked(lines)
    ]
    paths = (SSH_CONFIG, SSH_FILTER)
    present = files.read([], also=paths)["paths"]
    obsolete = [path for path in paths if path in present]
    yield from files.write(shortened)
    if obsolete:
        yield StringCommand("rm -f", *map(QuoteString, obsolete))
    if not (shortened or obsolete):
        host.noop("there is no SSH trust to revoke")


@operation("Remove other lines for the same SSH keys")
def remove_unfiltered(node: Node) -> Commands:
    """Leave the peers only their filtered logins. Old backups have needed the others until now."""
    lines = _read_keys(node)["authorized_keys"]
    peers = (
        read_keys_of(each.name, node.platform) for each in node.cluster.backup_peers(node.host)
    )
    unfiltered = [line for keys in peers if keys for line in _unfiltered(lines, keys)]
    if not unfiltered:
        host.noop("the peers have no other logins")
        return
    kept = [line for line in lines if line not in unfiltered]
    yield from files.write([_key_file(node.platform, "authorized_keys", kept)])


def _unfiltered(authorized: list[str], peer: Keys) -> list[str]:
    """Return the lines of others for a peer's keys. sshd uses the first line that matches."""
    keys = {key.split()[-1] for key in (peer["public_key"], peer.get("rsa_key")) if key}
    active = (line for line in _unmarked(authorized) if not line.lstrip().startswith("#"))
    return [line for line in active if keys.intersection(line.split())]


def read_keys_of(name: str, platform: Platform) -> Keys | None:
    """Return the keys of a host, whose postgres may have another home directory (ConnectError)."""
    info = read(HostIdentity, on=name, _sudo=False)
    return read(SshKeys, on=name, home=(info and info["postgres_home"]) or platform.default_home)


def _read_keys(node: Node) -> Keys:
    keys = read(SshKeys, home=node.platform.postgres_home)
    return readable(keys, "the SSH keys of postgres")


def _key_file(platform: Platform, name: str, lines: list[str]) -> File:
    content = "".join(f"{line}\n" for line in lines)
    return File(f"{platform.postgres_home}/.ssh/{name}", content, "postgres", "postgres", "600")


def _unmarked(lines: list[str]) -> list[str]:
    """Return the lines that this package has not written."""
    return [line for line in lines if not line.rpartition(" ")[2].startswith(MARKER)]


def _restrictions(cluster: Cluster, peer: Host) -> str:
    """Return the options of a peer's key in authorized_keys: what it can run, and from where."""
    role = "repository" if peer in cluster.backup_hosts else "database"
    return f'restrict,command="{SSH_FILTER} {role}",from="{peer.address}"'


def _files(
    node: Node, ports: dict[str, int], authorized: list[str], known: list[str]
) -> list[File | Directory]:
    """Return the files of the trust; the forced command is written before the keys it restricts.

    + ports: where the peers' sshd listens, by address
    """
    script = files.render(
        "pgbackrest/pgha-ssh-filter.j2", stanza=node.cluster.stanza, reader_config="",
        views=node.cluster.pgbackrest.view_folders,
    )  # fmt: skip
    config = files.render("pgbackrest/ssh.conf.j2", ports=ports, known_hosts="~/.ssh/known_hosts")
    return [
        File(SSH_FILTER, script, mode="755"),
        File(SSH_CONFIG, config, check="ssh -G -F {} localhost >/dev/null"),
        _key_file(node.platform, "known_hosts", known),
        _key_file(node.platform, "authorized_keys", authorized),
    ]


def _keys_of(peer: Host, platform: Platform, pinned: list[str], replaced: list[str]) -> Keys | None:
    """Return a peer's keys; None if it cannot be reached, or creates its key later in this run."""
    try:
        keys = read_keys_of(peer.name, platform)
    except ConnectError:
        logger.warning(
            "%scould not connect to %s: its SSH keys are left unchanged",
            host.print_prefix, peer.name,
        )  # fmt: skip
        return None
    if keys and peer.name not in replaced:
        _require_pinned_key(peer, pinned, keys["host_keys"])
    if keys is None or not (keys["public_key"] and keys["host_keys"]):
        if not state.is_executing:
            return None
        raise ClusterError(
            f"postgres on {peer.name} has no SSH key yet", f"Deploy once to {peer.name} as well."
        )
    return keys


def _pinned_port(pinned: list[str]) -> int:
    """Return the port in a host's lines of known_hosts."""
    ports = [match[1] for line in pinned if (match := re.match(r"\[.+\]:(\d+) ", line))]
    return int(ports[0]) if ports else SSH_PORT


def _require_pinned_key(peer: Host, pinned: list[str], present: list[str]) -> None:
    """Refuse a host whose keys differ from the pinned ones; types may be added or removed."""
    old = dict(line.split()[1:3] for line in pinned)
    new = dict(key.split()[:2] for key in present)
    common = old.keys() & new.keys()
    if not old or not new or (common and all(old[kind] == new[kind] for kind in common)):
        return
    raise ClusterError(
        f"{peer.name} ({peer.address}) presents another SSH host key than the one pinned on"
        f" {host.name}",
        f"Its key is now {_fingerprint(next(iter(new.values())))}. If the host was"
        " reinstalled and its own console shows the same fingerprint, add"
        f" {option('replaced_hosts', peer.name)}."
        ' See "A host presents another SSH host key" in'
        " docs/troubleshooting.md.",
    )


def _fingerprint(key: str) -> str:
    """Return a public key's fingerprint as ssh-keygen prints it."""
    try:
        digest = hashlib.sha256(base64.b64decode(key, validate=True)).digest()
    except binascii.Error:
        return "(damaged)"
    return "SHA256:" + base64.b64encode(digest).decode().rstrip("=")
